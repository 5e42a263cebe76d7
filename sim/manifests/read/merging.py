"""Resolves YAML merge keys: ``<<: *defaults`` adds the keys that the mapping itself does not have."""

from __future__ import annotations

from sim.support.marked_yaml import MarkedDocument, Plain
from sim.support.problems import Path, Problem

KEY = "<<"


def merge_keys(document: MarkedDocument) -> None:
    """Resolve all merge keys. Merged values keep their original positions. Only mappings can be merged."""
    merging = [path for path in document.positions if path and path[-1] == KEY]
    for path in reversed(merging):  # innermost first
        _merge(document, path)


def _merge(document: MarkedDocument, path: Path) -> None:
    target = _at(document.data, path[:-1])
    if not isinstance(target, dict):
        return
    value = target.pop(KEY, None)
    several = isinstance(value, list)
    for number, source in enumerate(value if isinstance(value, list) else [value]):
        if not isinstance(source, dict):
            message = "a merge key takes a mapping, or a list of them"
            document.problems.append(Problem(document.position(path).value, path[:-1], message))
            continue
        where = (*path, number) if several else path
        for key, data in source.items():
            if key not in target:
                target[key] = data
                document.positions[*path[:-1], key] = document.position((*where, key))


def _at(data: Plain, path: Path) -> Plain:
    for part in path:
        if isinstance(data, dict):
            data = data.get(str(part))
        elif isinstance(data, list) and isinstance(part, int):
            data = data[part]
    return data
