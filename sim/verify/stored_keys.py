"""A result's ``fix`` has the key ``mend`` in a report's files, where users' programs and earlier releases have it."""

from __future__ import annotations

from typing import Any

_STORED_FIX = "mend"


def with_stored_keys(fields: Any) -> Any:
    """The fields of results and their rules, at any depth, as they are written."""
    if isinstance(fields, list | tuple):
        return [with_stored_keys(item) for item in fields]
    if not isinstance(fields, dict):
        return fields
    is_result_or_rule = "severity" in fields and ("status" in fields or "promise" in fields)
    stored = {}
    for key, value in fields.items():
        stored[_STORED_FIX if key == "fix" and is_result_or_rule else key] = with_stored_keys(value)
    return stored


def with_field_names(stored: Any) -> Any:
    """The reverse of :func:`with_stored_keys`."""
    if isinstance(stored, list):
        return [with_field_names(item) for item in stored]
    if not isinstance(stored, dict):
        return stored
    return {"fix" if key == _STORED_FIX else key: with_field_names(value) for key, value in stored.items()}
