"""Compares the costs on a small and a large network with the targets."""

import re

from .run import Cost, Crowd

MAX_RATIO, MAX_SLOWDOWN, MAX_EXTRA_MB = 2, 10, 100
# A single measurement varies by about this much, whatever the network.
NOISE_S = 0.002
# These read all coins or all of a wallet's blocks, however short their response is.
WHOLE = r"node /v1/outputs/(stats|scan)|rpc (gettxoutsetinfo|scantxoutset|rescanblockchain)"


def is_whole(title: str, small: Cost, large: Cost) -> bool:
    return bool(re.match(WHOLE, title)) or large.size > 10 * small.size


def ratio(small_s: float, large_s: float, small: Cost, large: Cost) -> float:
    """A longer response may cost more in proportion."""
    return large_s / small_s / max(large.size / max(small.size, 1), 1)


def misses(title: str, small: Cost, large: Cost, lookup: Cost, indexing_s: float) -> list[str]:
    found = ["memory"] if large.peak_mb > MAX_EXTRA_MB else []
    if large.status >= 400 > small.status:
        return found + (["refusal"] if large.again_s > MAX_RATIO * lookup.again_s + NOISE_S else [])
    if is_whole(title, small, large):
        return found + (["time"] if large.first_s > indexing_s else [])
    calls = {
        "first": (small.first_s, large.first_s),
        "changed": (small.changed_s, large.changed_s),
        "again": (small.again_s, large.again_s),
    }
    return found + [name for name, (first, second) in calls.items() if ratio(first, second - NOISE_S, small, large) > MAX_RATIO]


def cost_table(small: dict[str, Cost], large: dict[str, Cost], indexing_s: float) -> str:
    """Returns a Markdown table with a row for each read, the worst ratio first."""
    lines = [f"Indexing the large network took {indexing_s:.1f} s of CPU time. Cells have ms on the small and the large network.", ""]
    lines += ["| read | status | bytes | first | changed | again | ratio | MB | misses |", "|---|--:|--:|--:|--:|--:|--:|--:|---|"]
    ratios = {title: ratio(it.changed_s, large[title].changed_s, it, large[title]) for title, it in small.items()}
    for title in sorted(ratios, key=ratios.__getitem__, reverse=True):
        pair = small[title], large[title]
        times = [" → ".join(f"{getattr(it, name) * 1000:.1f}" for it in pair) for name in ("first_s", "changed_s", "again_s")]
        missed = misses(title, *pair, large[f"{title.split()[0]} lookup"], indexing_s)
        cells = [f"`{title}`", f"{pair[1].status}", f"{pair[0].size} → {pair[1].size}", *times, f"{ratios[title]:.1f}"]
        lines.append(f"| {' | '.join(cells)} | {pair[1].peak_mb:.0f} | {', '.join(missed)} |")
    return "\n".join(lines) + "\n"


def crowd_table(idle: dict[str, Crowd], crowded: dict[str, Crowd]) -> str:
    lines = ["| beside the callers of | a lookup, ms | ratio to idle | a block, ms | misses |", "|---|--:|--:|--:|---|"]
    for title, it in crowded.items():
        slowdown = it.lookup_s / idle[title.split()[0]].lookup_s
        missed = "lookup" if slowdown > MAX_SLOWDOWN else ""
        lines.append(f"| `{title}` | {it.lookup_s * 1000:.1f} | {slowdown:.1f} | {it.block_s * 1000:.0f} | {missed} |")
    return "\n".join(lines) + "\n"
