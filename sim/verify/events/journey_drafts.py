"""The event of a journey that sim has drafted for the user, and has not sent."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from sim.verify.events import operations as ops
from sim.verify.events.event import Event, Record

TO_FILL_IN = "CHANGE-ME"
"""Stands for a value that only the user knows."""


@dataclass(frozen=True, kw_only=True)
class DraftRequest(Record):
    """Its fields are the keys of a request in ``sim.toml``. Those that are empty are left out there."""

    url: str
    headers: Mapping[str, str] = field(default_factory=dict)
    json: Any = None
    form: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, Mapping[str, str]] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True)
class JourneyDraft(Record):
    """``page`` is the path of the document or the form that it follows. The last request of ``write`` is the write."""

    name: str
    page: str
    setup: tuple[DraftRequest, ...] = ()
    write: tuple[DraftRequest, ...]
    read: DraftRequest | None = None


@dataclass(frozen=True, kw_only=True)
class JourneyDrafted(Event):
    """A draft for one Service."""

    op = ops.JOURNEY_DRAFT

    draft: JourneyDraft
