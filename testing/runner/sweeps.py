"""Reads testing/sweeps.sh, and makes jobs of its sweeps."""

import dataclasses
import re

from .catalog import ACCEPTANCE
from .job import Job, output_of


@dataclasses.dataclass(frozen=True)
class Sweep:
    name: str
    description: str
    paths: str
    command: str
    # Empty for a sweep that runs only by hand.
    scale_in_queue: str

    @property
    def options(self) -> list[str]:
        """The options that the command makes use of."""
        uses = {"--scale": r"\(scaled ", "--seed": r"[$({](given_)?seed"}
        return [option for option, use in uses.items() if re.search(use, self.command)]

    def __str__(self) -> str:
        notes = [f"[{it}]" for it in self.options] + [f"(needs ${it})" for it in re.findall(r"^needs_variable (\w+)", self.command)]
        notes += [f"(in the queue at scale {self.scale_in_queue})"] if self.scale_in_queue else []
        return " ".join([f"{self.name:<21}", self.description, *notes])

    def job(self, scale: str, seed: int | None) -> Job:
        """The tests run under all their engines."""
        settings = f"export SYNOD_ALL_ENGINES=1; scale={scale} given_seed={'' if seed is None else seed} seed=${{given_seed:-1}}"
        files = [f"{ACCEPTANCE}/{it}" for it in re.findall(r"test_\w+\.py", self.command)]
        return Job(f"sweep {self.name}", f"{settings}; {self.command}", (*self.paths.split(), *files), is_sweep=True)


def read() -> dict[str, Sweep]:
    lines = output_of(r"""sweep() { printf '%s\t%s\t%s\t%s\t%s\n' "$@"; }; source testing/sweeps.sh""").splitlines()
    return {it.name: it for it in (Sweep(*line.split("\t")) for line in lines)}


def in_queue() -> list[Job]:
    return [it.job(it.scale_in_queue, seed=1) for it in read().values() if it.scale_in_queue]
