"""Marks a FAIL as a known contradiction in the specification."""

from __future__ import annotations

from dataclasses import replace

from sim.topology.model import Topology
from sim.verdict import Status, Verdict


def as_known_contradiction(verdict: Verdict, topology: Topology, contradiction: str) -> Verdict:
    """Returns the FAIL marked with the contradiction's id (such as ``C5``); unchanged if the topology lists no such id.

    The caller must make sure that nothing else went wrong.
    """
    stated = next((c.what for c in topology.contradictions if c.id == contradiction), "")
    if verdict.status is not Status.FAIL or verdict.data_fault or not stated:
        return verdict
    lines = (*verdict.evidence, f"this is contradiction {contradiction} of the document: {stated}")
    return replace(verdict, evidence=lines, contradiction=contradiction)
