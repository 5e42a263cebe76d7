"""Writes a verification into its folder for ``sim judge`` and ``--since``, without secrets."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from sim.support.gated_output import write_gated
from sim.support.redaction import GATE
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.verify.report.model import Report
from sim.verify.saved.model import Saved
from sim.verify.stored_keys import with_stored_keys

if TYPE_CHECKING:
    from sim.verify.checks.judge import VerifyEvidence


EVIDENCE_FILE = "evidence.json"
SCHEMA = 1
_SIMS_OWN_WORDS = frozenset(
    {"phase", "of", "id", "whole", "broken", "facts", "drill", "fidelity", "reach", "resolved", "before", "after"}
    | {"option", "kind", "software", "group", "protocol", "source", "parts", "places"}
    | {"change", "run", "closed_as", "kept_because", "drills", "of_this_shard", "not_checked"}
)
"""Keys whose values never come from a Secret. Redacting one, because a password is the same word, would garble it."""


def save(folder: Path, saved: Saved, evidence: VerifyEvidence | None, topology: str) -> None:
    """Writes the files that ``judge_folder`` reads, without secrets."""
    redact = cache(GATE.redact)
    inventory = None
    if evidence is not None:
        from sim.verify.saved.inventory import Places, to_document  # noqa: PLC0415 - only a live step has evidence

        _write_history(folder / HISTORY_FILE, evidence, redact)
        locator = evidence.inventory.locator
        places = locator if isinstance(locator, Places) else Places()
        inventory = _redacted(to_document(evidence.inventory, places), redact)
        if topology:
            (folder / TOPOLOGY_FILE).write_text(topology, encoding="utf-8")
    fields = with_stored_keys(as_builtins(saved))
    document = {"schema": SCHEMA, "has_facts": True, "saved": fields, "inventory": inventory}
    write_gated(folder / EVIDENCE_FILE, json.dumps(document) + "\n")


def as_builtins(value: object) -> Any:
    """The evidence of the old side's results may have a check's DataFault, which is a subclass of str."""
    return msgspec.to_builtins(value, enc_hook=str)


def _write_history(path: Path, evidence: VerifyEvidence, redact: Callable[[str], str]) -> None:
    """Writes the history again, redacted value by value: a Secret's ``8080`` must not be cut out of a time."""
    with path.open("wb") as file:
        for observation in evidence.history:
            detail = _redacted(dict(observation.detail), redact)
            file.write(replace(observation, detail=detail).line() + b"\n")


def save_fixes(folder: Path, report: Report) -> None:
    """Adds what ``--fix`` found to a saved verification. Raises OSError."""
    document = json.loads((folder / EVIDENCE_FILE).read_bytes())
    added = {"fixes": report.fixes, "notes": report.notes, "patch_root": report.patch_root}
    document["saved"]["heading"] |= msgspec.to_builtins(added)
    write_gated(folder / EVIDENCE_FILE, json.dumps(document) + "\n")


def _redacted(value: Any, redact: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {key: item if key in _SIMS_OWN_WORDS else _redacted(item, redact) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_redacted(item, redact) for item in value]
    return redact(value) if isinstance(value, str) else value
