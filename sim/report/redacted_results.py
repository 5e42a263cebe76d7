"""Passes what results quote through the gate, before any format cuts or escapes it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from sim.facts import NO_FACTS, Facts
from sim.result import Result
from sim.support.redaction import GATE


def redacted_results(results: Iterable[Result]) -> list[Result]:
    """The results without secrets. Subjects, rules and places come from names, and stay."""
    return [_redacted(result) for result in results]


def _redacted(result: Result) -> Result:
    message = GATE.redact(result.message)
    return replace(
        result,
        message=message,
        aspect=GATE.redact(result.aspect),
        fix=GATE.redact(result.fix),
        found=GATE.redact(result.found),
        evidence=tuple(map(_redacted_line, result.evidence)),
        facts=_redacted_facts(result, message),
    )


def _redacted_line(line: str) -> str:
    """A subclass, such as a data fault, comes from a history that is redacted already. Its ids must stay whole."""
    return GATE.redact(line) if type(line) is str else line


def _redacted_facts(result: Result, redacted_message: str) -> Facts:
    """Its facts without secrets. A text that redaction has removed from the message is dropped here too.

    It may be only a part of a secret, such as the host in ``host:port``, which no search for the whole value finds.
    """
    if result.facts is NO_FACTS:  # as for most results that pass
        return NO_FACTS
    replacements = {}
    for text in result.facts.texts:
        is_hidden = text in result.message and text not in redacted_message
        replacements[text] = "" if is_hidden else GATE.redact(text)
    return result.facts.with_texts(replacements)
