"""Passes the values that a comparison quotes through the gate, before any format cuts or escapes them."""

from __future__ import annotations

import re
from dataclasses import replace

from sim.manifests.diff.changes import ManifestChanges, ObjectChange
from sim.manifests.discover.secret_names import is_secret_field, may_be_secret
from sim.support.marked_yaml import Plain
from sim.support.redaction import GATE, MARK

_NAME_IN_PATH = re.compile(r"[A-Za-z_][\w-]*")


def redacted_changes(changes: ManifestChanges) -> ManifestChanges:
    """The changes without secrets. The names of objects and the paths of fields stay."""
    return replace(
        changes,
        objects=tuple(map(_redacted_object, changes.objects)),
        refused=tuple(replace(refusal, message=GATE.redact(refusal.message)) for refusal in changes.refused),
        notes=tuple(map(GATE.redact, changes.notes)),
    )


def _redacted_object(change: ObjectChange) -> ObjectChange:
    fields = []
    for field in change.fields:
        name = _name_at_end(field.path)
        fields.append(replace(field, old=_redacted(field.old, name), new=_redacted(field.new, name)))
    return replace(change, fields=tuple(fields))


def _name_at_end(path: str) -> str:
    """The field's name, or that of the variable in ``env[DB_PASSWORD].value``."""
    names = _NAME_IN_PATH.findall(path.removesuffix(".value"))
    return str(names[-1]) if names else ""


def _redacted(value: Plain, name: str) -> Plain:
    if isinstance(value, dict):
        names = {"value": str(value.get("name", name))}
        return {key: _redacted(item, names.get(key, key)) for key, item in value.items()}
    if isinstance(value, list):
        return [_redacted(item, name) for item in value]
    # The gate leaves a password such as "admin" alone, unless the text says what it is. Here the field's name does.
    if _holds_a_password(name, str(value)) and GATE.knows(str(value)):
        return MARK
    return GATE.redact(value) if isinstance(value, str) else value


def _holds_a_password(name: str, text: str) -> bool:
    if name in {"args", "command"}:
        return True
    is_a_variable = name.isupper()
    return may_be_secret(name, text) if is_a_variable else is_secret_field(f":{name}:", name, text)
