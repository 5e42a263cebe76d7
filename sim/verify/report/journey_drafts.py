"""The journeys that sim has drafted, as lines for ``sim.toml``."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict

from sim.history import Observation
from sim.verify.events.journey_drafts import TO_FILL_IN, DraftRequest, JourneyDrafted

DRAFTS_FILE = "journeys.toml"
_BARE_KEY = re.compile(r"[\w-]+", re.ASCII)


def drafts_in(observations: Sequence[Observation]) -> str:
    """Valid TOML, whatever the applications have called their fields. Empty without a draft."""
    blocks = []
    names: list[str] = []
    for drafted in JourneyDrafted.all_in(observations):
        name = drafted.draft.name
        blocks.append("\n".join(_lines(drafted, f"{name}-{len(names) + 1}" if name in names else name)) + "\n")
        names.append(name)
    return "\n".join(blocks)


def _lines(drafted: JourneyDrafted, name: str) -> list[str]:
    draft = drafted.draft
    lines = ["[[journeys]]", f"name = {_value(name)}"]
    if draft.setup:
        lines += _list("setup", draft.setup)
    lines += _list("write", draft.write) if len(draft.write) > 1 else [f"write = {_request(draft.write[0])}"]
    if draft.read:
        lines.append(f"read = {_request(draft.read)}")
    to_do = f"Replace each {TO_FILL_IN}." if any(TO_FILL_IN in line for line in lines) else "Check its values."
    source = _printable(f"{draft.page} of {drafted.target}")
    return [f"# Drafted from {source}; sim has not sent it. {to_do}", *lines]


def _list(key: str, requests: Sequence[DraftRequest]) -> Iterator[str]:
    yield f"{key} = ["
    yield from (f"  {_request(request)}," for request in requests)
    yield "]"


def _request(request: DraftRequest) -> str:
    keys = asdict(request).items()
    return _value({key: value for key, value in keys if value or (key == "form" and request.files)})


def _value(value: object) -> str:
    if isinstance(value, Mapping):
        by_key = {_printable(key): inner for key, inner in value.items()}
        return "{" + ", ".join(f"{_key(key)} = {_value(inner)}" for key, inner in by_key.items()) + "}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_value, value))}]"
    return json.dumps(_printable(value) if isinstance(value, str) else value, ensure_ascii=False)


def _key(key: str) -> str:
    return key if _BARE_KEY.fullmatch(key) else _value(key)


def _printable(text: str) -> str:
    return "".join(filter(str.isprintable, text))
