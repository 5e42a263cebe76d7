"""Keeps the values that sim or a chart has generated for a stack: its servers and its data depend on them."""

from __future__ import annotations

import base64
import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import reduce
from operator import getitem
from typing import Any

from sim.cluster.resources import SECRETS, Object
from sim.manifests.read.encrypted import generated_password
from sim.manifests.read.objects import GENERATED, generated_keys
from sim.manifests.read.random_parts import with_earlier_random_parts
from sim.manifests.units.finding import Unit
from sim.stacks.saved import state
from sim.support.generated import GENERATED_VALUES
from sim.support.object_id import ObjectId
from sim.support.plain import at, walk
from sim.support.whole_files import replace_file
from sim.verify.context import Verification
from sim.verify.deployment.reuse import Earlier
from sim.verify.sources import Sources

GENERATED_FILE = "generated.json"
_Path = tuple[str | int, ...]


def load_generated(stack_id: str) -> dict[str, str]:
    """Empty for a stack of release 0.6, and for one that has the Secrets of a snapshot."""
    file = state.folder(stack_id) / GENERATED_FILE
    return dict(json.loads(file.read_bytes())) if file.exists() else {}


def with_kept_values(stack_id: str, sources: Sources, units: Sequence[Unit]) -> Sequence[Unit]:
    """Takes over the stack's passwords and its authority, before sim makes up others. Returns the units with them."""
    GENERATED_VALUES.update(load_generated(stack_id))
    if any(at(body, "metadata", "annotations", GENERATED) for body in units[0].inventory.objects.values()):
        return sources.read()  # its sealed Secrets have had another password
    return units


def settle_values(context: Verification, earlier: Earlier, read_again: Callable[[], Mapping[ObjectId, Object]]) -> None:
    """Changes the objects that are about to be applied."""
    stack_id, written = earlier.file.parent.name, context.units[0].inventory.objects
    saved = load_generated(stack_id)
    has_sims_values = not earlier.objects or (bool(saved) and saved.items() <= GENERATED_VALUES.items())
    if has_sims_values:
        generated_password()  # so that the file is never empty
        replace_file(state.folder(stack_id) / GENERATED_FILE, json.dumps(GENERATED_VALUES).encode(), 0o600)
    for object_id, wanted in earlier.platform.applied.items():
        previous, first = earlier.objects.get(str(object_id), {}), written.get(object_id, {})
        is_secret = object_id.kind == "Secret"
        for path, old, text in list(_changed_texts(previous, wanted)):
            if text != _at(first, path) or path[-1] in generated_keys(first):  # sim has put it there
                kept: str | None = old if is_secret and not has_sims_values else text
            else:
                again = _at(read_again().get(object_id), path)
                kept = _merged(old, text, again, is_encoded=is_secret and path[0] == "data")
            if kept is not None:
                _at(wanted, path[:-1])[path[-1]] = kept
            elif is_secret and earlier.platform.cluster.api.get(SECRETS, object_id.created_in, object_id.name):
                earlier.withheld[object_id] = (
                    f"sim cannot tell the edit of {path[-1]} from the random value in that key."
                    " To get new random values too, delete the Secret with sim cluster kubectl, and repeat."
                )


def _changed_texts(previous: Object, wanted: Object) -> Iterator[tuple[_Path, str, str]]:
    for path, text in walk(wanted):
        old, name = _at(previous, path), (*path[:-1], "name")
        has_moved = path[-1:] == ("value",) and _at(previous, name) != _at(wanted, name)  # in a list of variables
        if isinstance(text, str) and isinstance(old, str) and text != old and not has_moved:
            yield path, old, text


def _merged(old: str, text: str, again: object, *, is_encoded: bool) -> str | None:
    if not isinstance(again, str) or text == again:
        return text
    if not is_encoded:
        return with_earlier_random_parts(old, text, again)
    try:
        merged = with_earlier_random_parts(*(base64.b64decode(each).decode() for each in (old, text, again)))
    except ValueError:  # random bytes
        return old
    return merged and base64.b64encode(merged.encode()).decode()


def _at(body: Any, path: _Path) -> Any:
    with suppress(LookupError, TypeError):
        return reduce(getitem, path, body)
    return None
