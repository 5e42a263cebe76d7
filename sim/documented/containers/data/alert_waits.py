"""Shortens the waits of a running stack's alerts for an exercise, and restores them. The thresholds stay."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial

import yaml

from sim.documented.containers.stack import DocumentedStack
from sim.engine.container.stopped_files import edit_file
from sim.stacks.saved import state
from sim.support.marked_yaml import dump_yaml
from sim.support.quantities import parse_duration_s

_INTERVAL_S, _FOR_S, _RANGE_S = 5, 10, 20
_LONGEST_RANGE_S = 900
"""A longer one is not about the present, as in a rule that misses a daily backup."""
DECLARED = (
    f"The alerts have production's thresholds, but shorter waits: scrapes every {_INTERVAL_S} s, rates over"
    f" {_RANGE_S} s, and at most {_FOR_S} s until one fires."
)
_MARKER = "short-alert-waits"


def shorten(stack: DocumentedStack) -> None:
    """For a stack that is lent. It gets its own back with its data. Raises SimError."""
    (state.borrowed_folder(stack.id) / _MARKER).touch()
    _rewrite(stack, with_short_waits)


def restore(stack: DocumentedStack) -> None:
    if (marker := state.borrowed_folder(stack.id) / _MARKER).exists():
        _rewrite(stack, lambda planned: planned)
        marker.unlink()


def with_short_waits(text: str) -> str:
    """A file of Prometheus: its configuration, or its rules."""
    document = yaml.safe_load(text)
    if "global" in document:
        document["global"] |= dict.fromkeys(("scrape_interval", "evaluation_interval"), f"{_INTERVAL_S}s")
    for job in document.get("scrape_configs", ()):
        job["scrape_interval"] = _at_most(job["scrape_interval"], _INTERVAL_S)
    for rule in (rule for group in document.get("groups", ()) for rule in group["rules"]):
        rule["for"] = _at_most(rule["for"], _FOR_S)
        rule["expr"] = re.sub(r"(?<=\[)\d+[sm](?=\])", _shorter_range, rule["expr"])
    return dump_yaml(document)


def _shorter_range(duration: re.Match[str]) -> str:
    return _at_most(duration[0], _RANGE_S) if parse_duration_s(duration[0]) <= _LONGEST_RANGE_S else duration[0]


def _at_most(duration: str, limit_s: int) -> str:
    return duration if parse_duration_s(duration) <= limit_s else f"{limit_s}s"


def _rewrite(stack: DocumentedStack, change: Callable[[str], str]) -> None:
    def content(text: str, _present: bytes) -> bytes:
        return text.encode()

    for prometheus in stack.plan.of_kind("prometheus"):
        for file in prometheus.files:
            edit_file(stack.engine.client, stack.id, prometheus.name, file.path, partial(content, change(file.content)))
        if stack.engine.state(prometheus.name).state == "running":
            stack.engine.execute(prometheus.name, ("sh", "-c", "kill -HUP 1"))
