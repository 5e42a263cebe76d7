"""The trend of memory and disk space over the rounds of a game day. It is reported, and changes no verdict."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import linear_regression

from sim.checks.findings import Findings
from sim.history import Observation

_MIB = 2**20
_FEWEST_ROUNDS = 3
_WARM_UP_SHARE = 0.25
"""Caches and buffer pools fill during the first rounds, which therefore do not count."""
_NAMED_KINDS = 3


def note_trend(summaries: Sequence[Observation], findings: Findings) -> None:
    """Each figure after the last round, and its growth per hour by least squares."""
    warm = summaries[int(len(summaries) * _WARM_UP_SHARE) :]
    if len(warm) < _FEWEST_ROUNDS:
        findings.notes.append(f"no trend of memory and disk space: that takes {_FEWEST_ROUNDS} rounds")
        return
    for name, words in (("sim_memory", "memory of sim"), ("history", "the history")):
        sizes = [(o.t_s, o.detail[f"{name}_bytes"]) for o in warm]
        _note(findings, name, words, sizes[-1][1] / _MIB, _mib_per_hour(sizes))
    for name, words in (("memory", "memory of the servers"), ("data", "data directories of the servers")):
        by_kind: dict[str, list[tuple[float, int]]] = {}
        for o in warm:
            for kind, size_bytes in o.detail[f"{name}_bytes"].items():
                by_kind.setdefault(kind, []).append((o.t_s, size_bytes))
        growth = {kind: _mib_per_hour(sizes) for kind, sizes in by_kind.items() if len(sizes) >= _FEWEST_ROUNDS}
        if growth:
            fastest = sorted(growth, key=lambda kind: -growth[kind])[:_NAMED_KINDS]
            most = ", ".join(f"{kind} {growth[kind]:+.1f}" for kind in fastest)
            last_mib = sum(by_kind[kind][-1][1] for kind in growth) / _MIB
            _note(findings, f"servers_{name}", f"{words} (most: {most})", last_mib, sum(growth.values()))


def _note(findings: Findings, name: str, words: str, last_mib: float, mib_per_hour: float) -> None:
    findings.numbers[f"{name}_mib"] = round(last_mib, 1)
    findings.numbers[f"{name}_mib_per_hour"] = round(mib_per_hour, 2)
    findings.notes.append(f"{last_mib:.1f} MiB at the end, {mib_per_hour:+.1f} MiB per hour: {words}")


def _mib_per_hour(sizes: Sequence[tuple[float, int]]) -> float:
    return linear_regression([t_s / 3600 for t_s, _ in sizes], [size / _MIB for _, size in sizes]).slope
