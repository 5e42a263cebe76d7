"""Reads what users have accepted, each with a reason, from a file that they commit."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import date
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Annotated

from msgspec import Meta

from sim.errors import BadInput
from sim.manifests.policies.fields import Field
from sim.support.decoding import UndecodableError, decode_text
from sim.support.marked_yaml import read_marked_documents
from sim.support.redaction import MARK
from sim.support.settings.keys import Key, keys_of
from sim.support.settings.project import Project

FILE = "sim-accepted.yaml"
NOT_VERIFIED = "not-verified"
"""As an entry's rule: it accepts that its subject has no evidence."""
_DATE_PATTERN = r"^\d{4}-\d\d-\d\d$"
_Date = Annotated[str, Meta(pattern=_DATE_PATTERN)]
_EXAMPLE = (
    "a list of entries such as '- {rule: data-not-persistent, subject: Deployment shop/redis, reason: only a cache}'"
)


@dataclass(frozen=True, slots=True)
class Acceptance:
    """One entry of the file. ``subject`` and ``aspect`` are shell patterns.

    It names a ``rule``, or the key of a ``cause`` with all its consequences. ``until`` is its last day.
    """

    cause: Annotated[
        str,
        Key(
            str | None,
            "bucket-public/products",
            "The key of a cause, as `sim verify --all` prints it. This accepts all its findings, including consequences"
            " and workloads that appear later. An entry has either `cause` or `rule`.",
        ),
    ] = field(default="", kw_only=True)
    rule: Annotated[
        str,
        Key(
            str | None,
            "data-not-persistent",
            "The name of a rule whose findings are accepted; `sim docs RULE` explains it. An entry has either `cause`"
            " or `rule`.",
        ),
    ]
    subject: Annotated[
        str,
        Key(
            str | None,
            "Deployment shop/sessions",
            "Accepts only the findings about this object, as the report names it. `*` and `?` are wildcards. Default:"
            " all.",
        ),
    ]
    aspect: Annotated[
        str,
        Key(
            str | None,
            "limits",
            "Accepts only one of several findings that a rule has for the same subject; `verify.json` has the"
            " `aspect` of each. `*` and `?` are wildcards. Default: all.",
        ),
    ]
    reason: Annotated[
        str,
        Key(
            str | None,
            "Sessions may be lost.",
            "Required. Why this is acceptable. The report shows it next to each finding.",
        ),
    ]
    until: Annotated[
        date | None,
        Key(
            _Date | None,
            "2030-01-31",
            "The last day on which the entry applies. After that, its findings count again. Default: it never expires.",
        ),
    ]
    where: str

    def matches(self, subject: str, aspect: str = "") -> bool:
        return matches(subject, self.subject) and matches(aspect, self.aspect)

    def expired(self, today: date) -> bool:
        return self.until is not None and self.until < today


def matches(text: str, pattern: str) -> bool:
    """An entry may be copied from a report in which an earlier release has redacted a part of a name."""
    return text == pattern or fnmatchcase(text, pattern.replace(MARK, "?*"))


def line_that_accepts(subject: str) -> str:
    """The entry which accepts that something was not verified. The reader rejects it until it has a reason."""
    return f'- {{rule: {NOT_VERIFIED}, subject: {json.dumps(subject, ensure_ascii=False)}, reason: ""}}'


def acceptances_of(named: Path | None, project: Project) -> tuple[Acceptance, ...]:
    """The accepted findings in the named file, in the current folder's, or in that beside the project's settings."""
    file = named or Path(FILE)
    if not named and not file.is_file() and project.file:
        file = Path(os.path.relpath(project.file.with_name(FILE)))
    if not file.is_file():
        return ()
    try:
        return tuple(parse_acceptances(decode_text(file.read_bytes()), str(file)))
    except OSError as error:
        raise BadInput(f"{file} cannot be read ({error.strerror}).") from error
    except UndecodableError as error:
        raise BadInput(f"{file}:{error.line}: {error.message}.", next_step=error.next_step) from error


def parse_acceptances(text: str, file: str) -> list[Acceptance]:
    """Reads the entries of the file. Raises BadInput with the line of each mistake."""
    acceptances, mistakes = [], []
    for document in read_marked_documents(text, max_values=100_000):
        if document.data is not None and not document.problems:
            acceptances += [_acceptance(entry, file) for entry in Field(document, (), document.data).items()]
        for problem in document.problems:
            key = ".".join(map(str, problem.path[1:]))
            where = f"{file}:{problem.mark.line}: {key}" if key else f"{file}:{problem.mark.line}"
            mistakes.append(f"\n  {where}: {problem.message}")
    if mistakes:
        raise BadInput(f"{file} cannot be read:{''.join(mistakes)}", next_step=_EXAMPLE)
    return acceptances


def _acceptance(entry: Field, file: str) -> Acceptance:
    """Reads one entry, and adds its mistakes to the problems of its document."""
    keys = keys_of(Acceptance)
    entry.mapping(keys)
    texts = {key: (entry.child(key).text() or "").strip() for key in keys if key != "until"}
    if isinstance(entry.data, dict):
        _require_keys(entry, texts)
    until = entry.child("until").text(_date_fault)
    return Acceptance(
        rule=texts["rule"],
        subject=texts["subject"] or "*",
        aspect=texts["aspect"] or "*",
        reason=texts["reason"],
        until=date.fromisoformat(until) if until else None,
        where=f"{file}:{entry.document.position(entry.path).value.line}",
        cause=texts["cause"],
    )


def _require_keys(entry: Field, texts: Mapping[str, str]) -> None:
    if texts["rule"] and texts["cause"]:
        entry.child("rule").refuse("name a rule or a cause, not both")
    elif not texts["rule"] and not texts["cause"]:
        entry.child("rule").refuse("required, or a cause")
    if not texts["reason"]:
        entry.child("reason").refuse("required")


def _date_fault(text: str) -> str | None:
    try:
        date.fromisoformat(text if re.fullmatch(_DATE_PATTERN, text) else "")
    except ValueError:
        return "expected a date such as 2030-01-31"
    return None
