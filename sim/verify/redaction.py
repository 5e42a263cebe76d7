"""Keeps the user's Secrets out of a report, without making it unreadable."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from sim.facts import Facts
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.result import Result
from sim.servers.kinds import STORES
from sim.support.redaction import MARK, MIN_LENGTH, inside_base64, redact, redact_file, redact_value

_EVERYDAY = (
    "root admin guest user password secret token true false default test local production development staging"
    " value placeholder example"
)
_MIN_SECRET_LINE_LENGTH = 16
_SETTING = re.compile(r"([\w-]+)[ =]+[\w-]+")
_MADE_UP_HOST = re.compile(rf"(?:http://)?(?:[a-z]+\.)?{re.escape(MADE_UP_DOMAIN)}")
_INTRODUCTION = (
    r"""(?:(?i:pass(?:word|wd)?|secret|token|key)["']?\s*[=:]\s*["']?"""
    r"""|pass(?:word)? ["']?|\s-p|\s-a |BY ["']|://[^/:@\s]*:)"""
)
"""What stands before a password."""


@dataclass(frozen=True, slots=True)
class Redactor:
    """Removes secrets from texts, results and files.

    ``unique`` values are removed wherever they stand. ``everyday`` ones, such as a password ``mysql``, are removed only
    where they stand as a password: removing every "mysql" would ruin the report and give the password away.
    """

    unique: frozenset[str]
    everyday: re.Pattern[str] | None

    @classmethod
    def of(cls, inventories: Sequence[Inventory], more: Collection[str] = ()) -> Redactor:
        """The redactor for the secrets of these manifests, and for ``more``."""
        secrets = {secret for inventory in inventories for secret in inventory.secrets} | set(more)
        secrets |= _quotable_lines(secrets)
        everyday = _everyday_words(secrets, inventories)
        unique = secrets - everyday
        encoded = {form for secret in unique for form in inside_base64(secret)}
        return cls(unique=frozenset(unique | encoded), everyday=_as_password(everyday))

    def text(self, text: str) -> str:
        return self._redact_everyday_words(redact(text, self.unique))

    def results(self, results: Sequence[Result]) -> list[Result]:
        """The results without secrets. Subjects, rules and places come from names, and stay."""
        texts = tuple({text for result in results for text in _texts_of(result)})
        clean = dict(zip(texts, map(self._redact_everyday_words, redact_value(texts, self.unique)), strict=True))
        return [
            replace(
                result,
                message=clean[result.message],
                aspect=clean[result.aspect],
                mend=clean[result.mend],
                found=clean[result.found],
                evidence=tuple(clean[line] for line in result.evidence),
                facts=_redacted_facts(result, clean),
            )
            for result in results
        ]

    def clean_folder(self, folder: Path) -> None:
        """Removes the unique secrets from what the steps have written there, such as the history."""
        for path in _files(folder):
            redact_file(path, self.unique)

    def _redact_everyday_words(self, text: str) -> str:
        return self.everyday.sub(rf"\1{MARK}", text) if self.everyday else text


def _redacted_facts(result: Result, clean: Mapping[str, str]) -> Facts:
    """Its facts without secrets. A text that redaction has removed from the message is dropped here too.

    It may be only a part of a secret, such as the host in ``host:port``, which no search for the whole value finds.
    """
    hidden = {text for text in result.facts.texts if text in result.message and text not in clean[result.message]}
    return result.facts.with_texts({text: "" if text in hidden else clean[text] for text in result.facts.texts})


def _texts_of(result: Result) -> tuple[str, ...]:
    return result.message, result.aspect, result.mend, result.found, *result.evidence, *result.facts.texts


def _quotable_lines(secrets: Collection[str]) -> set[str]:
    """The long lines of multi-line secrets. A log or an error may quote one line of a key or a configuration file."""
    lines = (line.strip() for secret in secrets if "\n" in secret for line in secret.splitlines())
    return {line for line in lines if len(line) >= _MIN_SECRET_LINE_LENGTH and not _is_a_quoted_setting(line)}


def _is_a_quoted_setting(line: str) -> bool:
    """Whether the line sets one of the servers' settings that findings quote."""
    setting = _SETTING.fullmatch(line)
    if not setting:
        return False
    return any(setting[1] in store.tuning.names for store in STORES.values() if store.tuning)


def _everyday_words(secrets: set[str], inventories: Sequence[Inventory]) -> set[str]:
    """The secrets that are short, or that a report has anyway: in a common word, a name, an address or an image."""
    public = "\n".join([_EVERYDAY, *STORES, *(name for inventory in inventories for name in _public_names(inventory))])
    short_or_public = {secret for secret in secrets if secret and (len(secret) < MIN_LENGTH or secret in public)}
    parts_of_variable_names = secrets.intersection(_EVERYDAY.upper().split())
    return short_or_public | parts_of_variable_names | set(filter(_MADE_UP_HOST.fullmatch, secrets))


def _public_names(inventory: Inventory) -> set[str]:
    objects = {str(object_id) for object_id in inventory.objects}
    addresses = {f"{service.host}:{port.number}" for service in inventory.services for port in service.ports}
    images = {container.image for workload in inventory.workloads for container in workload.containers}
    return objects | addresses | images | {server.store.title for server in inventory.servers}


def _as_password(words: Collection[str]) -> re.Pattern[str] | None:
    """Matches any of the words where it stands as a password. Its group is what stands before the word."""
    if not words:
        return None
    longest_first = sorted(words, key=len, reverse=True)
    alternatives = "|".join(map(re.escape, longest_first))
    return re.compile(rf"({_INTRODUCTION})(?:{alternatives})(?![\w-])")


def _files(folder: Path) -> Iterable[Path]:
    return [path for path in folder.rglob("*") if path.is_file() and not path.is_symlink()]
