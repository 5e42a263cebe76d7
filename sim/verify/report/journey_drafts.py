"""The journeys that sim has drafted, as lines for ``sim.toml``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict

from sim.history import Observation
from sim.support.settings.toml_text import printable_text, toml_value
from sim.verify.events.journey_drafts import TO_FILL_IN, DraftRequest, JourneyDrafted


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
    lines = ["[[journeys]]", f"name = {toml_value(name)}"]
    if draft.setup:
        lines += _list("setup", draft.setup)
    lines += _list("write", draft.write) if len(draft.write) > 1 else [f"write = {_request(draft.write[0])}"]
    if draft.read:
        lines.append(f"read = {_request(draft.read)}")
    to_do = f"Replace each {TO_FILL_IN}." if any(TO_FILL_IN in line for line in lines) else "Check its values."
    source = printable_text(f"{draft.page} of {drafted.target}")
    return [f"# Drafted from {source}; sim has not sent it. {to_do}", *lines]


def _list(key: str, requests: Sequence[DraftRequest]) -> Iterator[str]:
    yield f"{key} = ["
    yield from (f"  {_request(request)}," for request in requests)
    yield "]"


def _request(request: DraftRequest) -> str:
    keys = asdict(request).items()
    return toml_value({key: value for key, value in keys if value or (key == "form" and request.files)})
