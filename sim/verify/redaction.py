"""Keeps the user's Secrets out of a report, without making it unreadable."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.servers.kinds import STORES
from sim.support.redaction import MARK, MIN_LENGTH, inside_base64, redact, redact_file, redact_value

_EVERYDAY = "root admin guest user password secret token true false default test local production development staging"
_SHORTEST_SECRET_LINE = 16
_SETTING = re.compile(r"([\w-]+)[ =]+[\w-]+")
_INTRODUCTION = (
    r"""(?:(?i:pass(?:word|wd)?|secret|token|key)["']?\s*[=:]\s*["']?"""
    r"""|pass(?:word)? ["']?|\s-p|\s-a |BY ["']|://[^/:@\s]*:)"""
)
"""What stands before a password."""


@dataclass(frozen=True, slots=True)
class Redactor:
    """``unique`` values are removed wherever they stand.

    ``everyday`` ones, such as a password ``mysql``, are removed only where they stand as a password: removing every
    "mysql" would ruin the report and give the password away.
    """

    unique: frozenset[str]
    everyday: re.Pattern[str] | None

    @classmethod
    def of(cls, inventories: Sequence[Inventory], more: Collection[str] = ()) -> Redactor:
        secrets = {secret for each in inventories for secret in each.secrets} | set(more)
        # A log or an error message may quote one line of a key or of a configuration file.
        lines = (line.strip() for secret in secrets if "\n" in secret for line in secret.splitlines())
        secrets |= {line for line in lines if len(line) >= _SHORTEST_SECRET_LINE and not _is_a_quoted_setting(line)}
        names = {_EVERYDAY}
        for inventory in inventories:
            names |= {str(known) for known in inventory.objects}
            names |= {f"{each.host}:{port.number}" for each in inventory.services for port in each.ports}
            names |= {each.image for workload in inventory.workloads for each in workload.containers}
        public = "\n".join(names)
        everyday = {each for each in secrets if each and (len(each) < MIN_LENGTH or each in public)}
        everyday |= secrets.intersection(_EVERYDAY.upper().split())  # parts of variables' names
        words = "|".join(map(re.escape, sorted(everyday, key=len, reverse=True)))
        pattern = re.compile(rf"({_INTRODUCTION})(?:{words})(?![\w-])") if everyday else None
        unique = secrets - everyday
        return cls(frozenset(unique.union(*map(inside_base64, unique))), pattern)

    def text(self, text: str) -> str:
        return self._in_context(redact(text, self.unique))

    def results(self, results: Sequence[Result]) -> list[Result]:
        """The results without secrets. Subjects, rules and places come from names, and stay."""
        texts = tuple({text for result in results for text in _texts_of(result)})
        clean = dict(zip(texts, map(self._in_context, redact_value(texts, self.unique)), strict=True))
        return [
            replace(
                result,
                message=clean[result.message],
                aspect=clean[result.aspect],
                mend=clean[result.mend],
                found=clean[result.found],
                evidence=tuple(clean[line] for line in result.evidence),
                facts=result.facts.with_texts(clean),
            )
            for result in results
        ]

    def clean_folder(self, folder: Path) -> None:
        """Rewrites what the steps have written there, such as the history."""
        for path in _files(folder):
            redact_file(path, self.unique)

    def _in_context(self, text: str) -> str:
        return self.everyday.sub(rf"\1{MARK}", text) if self.everyday else text


def _texts_of(result: Result) -> tuple[str, ...]:
    return result.message, result.aspect, result.mend, result.found, *result.evidence, *result.facts.texts


def _is_a_quoted_setting(line: str) -> bool:
    found = _SETTING.fullmatch(line)
    return bool(found and any(found[1] in each.tuning.names for each in STORES.values() if each.tuning))


def _files(folder: Path) -> Iterable[Path]:
    return [path for path in folder.rglob("*") if path.is_file() and not path.is_symlink()]
