"""Finds what looks like a placeholder and is none. It is still sent as it is: a body may have braces of its own."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.load.journeys.confidential import secrets_of
from sim.support.problems import near
from sim.support.settings.journeys import PLACEHOLDER, TIMES, Journey, Request

_IN_BRACES = re.compile(r"\{\{ ?\$?[A-Za-z_][\w.]* ?\}\}|\{\$?[A-Za-z_][\w.:/+%-]*(?:\(\))?\}")
_GRAPHQL = re.compile(r"\b(?:query|mutation)\b[\s\w]*(?:\([^{}]*\)\s*)?\{|^\s*\{\s*\w+\s*[({]")
_KNOWN = ("id", "uuid", *TIMES)
_ALL = "{id}, {uuid}, {now}, {answer.FIELD}, {cookie.NAME} and {secret.NAME/KEY}"


def unknown_placeholders(journey: Journey) -> list[str]:
    """A sentence for each."""
    secrets = secrets_of(journey)
    sentences = []
    for written in _unknown_in(journey):
        is_of_a_password = any(written in secret and written != secret for secret in secrets)
        meant = near(written.strip("{} $()").lower(), _KNOWN)
        hint = f"did you mean {{{meant}}}?" if meant and not is_of_a_password else f"there are {_ALL}"
        what = "a word in braces" if is_of_a_password else written
        sentences.append(f"{what} is no placeholder, and is sent as it is ({hint})")
    return list(dict.fromkeys(sentences))


def _unknown_in(journey: Journey) -> Iterator[str]:
    for step in journey.steps:
        for text in (*step.texts, step.contains) if isinstance(step, Request) else step.words:
            if not _GRAPHQL.search(text):
                yield from (found for found in _IN_BRACES.findall(text) if not PLACEHOLDER.fullmatch(found))
