"""Compares the costs on a young and an old wallet with the targets."""

from .commands import OPENING
from .run import Cost

MAX_RATIO, MAX_EXTRA_MB = 2, 100
# A single measurement varies by about this much, whatever the wallet.
NOISE_S = 0.01
# The time of opening varies by about this share, which remains in a command's time after the subtraction.
OPENING_NOISE = 0.1
SERVE = "serve, until the first balance"
# It derives and stores the state and the event of each deposit and withdrawal, which is more than a sync does.
FIRST_DEPOSITS = "GET /deposits, first read"
# These must read everything, in linear time and without the history in memory.
LINEAR = {"POST /rescan", "GET /transactions", FIRST_DEPOSITS, "sync, full", "sync, deep reorganization"}


def beyond_opening(young: dict[str, Cost], old: dict[str, Cost], title: str) -> tuple[float, float]:
    """Returns the CPU time and memory of an old wallet. A command gets the cost that opening has on the young one."""
    cost = old[title]
    if OPENING not in old or cost.cpu_s < old[OPENING].cpu_s / 4 or title.startswith("serve"):
        return cost.cpu_s, cost.peak_mb
    extra_s, extra_mb = old[OPENING].cpu_s - young[OPENING].cpu_s, old[OPENING].peak_mb - young[OPENING].peak_mb
    return max(cost.cpu_s - extra_s, 0), cost.peak_mb - extra_mb


def is_constant(young: dict[str, Cost], old: dict[str, Cost], title: str) -> bool:
    noise_s = NOISE_S + (OPENING_NOISE * old[OPENING].cpu_s if OPENING in old else 0)
    cpu_s, peak_mb = beyond_opening(young, old, title)
    return cpu_s <= MAX_RATIO * young[title].cpu_s + noise_s and peak_mb - young[title].peak_mb <= MAX_EXTRA_MB


def is_linear(young: dict[str, Cost], old: dict[str, Cost], title: str, growth: float, first_sync_s: float) -> bool:
    """`growth` is the ratio of the histories. A wallet that is loaded again is in memory twice for a moment, without its history."""
    opening = OPENING if OPENING in old else SERVE
    cpu_s, peak_mb = beyond_opening(young, old, title)
    is_bounded = peak_mb - young[title].peak_mb <= MAX_EXTRA_MB + max(old[opening].peak_mb - young[opening].peak_mb, 0)
    return is_bounded and cpu_s <= MAX_RATIO * growth * young[title].cpu_s and (cpu_s <= first_sync_s or title == FIRST_DEPOSITS)


def misses(young: dict[str, Cost], old: dict[str, Cost], growth: float, first_sync_s: float) -> list[str]:
    """Returns the measurements of stake routes, and those in LINEAR, that miss their targets."""
    stake = [title for title in young if " /stake" in title and not is_constant(young, old, title)]
    return stake + [title for title in young if title in LINEAR and not is_linear(young, old, title, growth, first_sync_s)]


def table(young: dict[str, Cost], old: dict[str, Cost]) -> str:
    """Returns a Markdown table with a row for each measurement."""
    lines = ["| | young, ms | old, ms | ratio | more memory, MB | |", "|---|--:|--:|--:|--:|---|"]
    for title, first in young.items():
        cpu_s, peak_mb = beyond_opening(young, old, title)
        verdict = "whole history" if first.is_whole else "" if is_constant(young, old, title) else "misses the target"
        figures = f"{first.cpu_s * 1000:.1f} | {cpu_s * 1000:.1f} | {cpu_s / first.cpu_s:.1f} | {peak_mb - first.peak_mb:.0f}"
        lines.append(f"| `{title}` | {figures} | {verdict} |")
    return "\n".join(lines) + "\n"
