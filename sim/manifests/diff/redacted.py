"""Passes the values that a comparison quotes through the gate, before any format cuts or escapes them."""

from __future__ import annotations

from dataclasses import replace

from sim.manifests.diff.changes import ManifestChanges, ObjectChange
from sim.support.redaction import GATE
from sim.topology.marked_yaml import Plain


def redacted_changes(changes: ManifestChanges) -> ManifestChanges:
    """The changes without secrets. The names of objects and the paths of fields stay."""
    return replace(
        changes,
        objects=tuple(map(_redacted_object, changes.objects)),
        refused=tuple(replace(refusal, message=GATE.redact(refusal.message)) for refusal in changes.refused),
        notes=tuple(map(GATE.redact, changes.notes)),
    )


def _redacted_object(change: ObjectChange) -> ObjectChange:
    fields = [replace(field, old=_redacted(field.old), new=_redacted(field.new)) for field in change.fields]
    return replace(change, fields=tuple(fields))


def _redacted(value: Plain) -> Plain:
    if isinstance(value, dict):
        return {key: _redacted(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_redacted(item) for item in value]
    return GATE.redact(value) if isinstance(value, str) else value
