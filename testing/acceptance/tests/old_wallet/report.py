"""Compares the costs on a young and an old wallet with the targets."""

from .commands import OPENING
from .run import Cost

MAX_RATIO, MAX_EXTRA_MB = 2, 100
# A single measurement varies by about this much, whatever the wallet.
NOISE_S = 0.01
# The time of opening varies by about this share, which remains in a command's time after the subtraction.
OPENING_NOISE = 0.1


def beyond_opening(young: dict[str, Cost], old: dict[str, Cost], title: str) -> tuple[float, float]:
    """Returns the CPU time and memory of an old wallet. A command gets the cost that opening has on the young one."""
    cost = old[title]
    if OPENING not in old or cost.cpu_s < old[OPENING].cpu_s / 4 or title.startswith("serve"):
        return cost.cpu_s, cost.peak_mb
    extra_s, extra_mb = old[OPENING].cpu_s - young[OPENING].cpu_s, old[OPENING].peak_mb - young[OPENING].peak_mb
    return max(cost.cpu_s - extra_s, 0), cost.peak_mb - extra_mb


def table(young: dict[str, Cost], old: dict[str, Cost]) -> str:
    """Returns a Markdown table with a row for each measurement."""
    lines = ["| | young, ms | old, ms | ratio | more memory, MB | |", "|---|--:|--:|--:|--:|---|"]
    noise_s = NOISE_S + (OPENING_NOISE * old[OPENING].cpu_s if OPENING in old else 0)
    for title, first in young.items():
        cpu_s, peak_mb = beyond_opening(young, old, title)
        is_met = cpu_s <= MAX_RATIO * first.cpu_s + noise_s and peak_mb - first.peak_mb <= MAX_EXTRA_MB
        verdict = "whole history" if first.is_whole else "" if is_met else "misses the target"
        figures = f"{first.cpu_s * 1000:.1f} | {cpu_s * 1000:.1f} | {cpu_s / first.cpu_s:.1f} | {peak_mb - first.peak_mb:.0f}"
        lines.append(f"| `{title}` | {figures} | {verdict} |")
    return "\n".join(lines) + "\n"
