"""The secrets among a chart's values. A template may put one anywhere, also under a name that says nothing."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache

from sim.manifests.discover.containers import content_of
from sim.manifests.discover.secret_names import names_a_public_setting, only_names
from sim.manifests.discover.secrets import SecretFields
from sim.manifests.read.chart_values import document_in
from sim.manifests.read.objects import Objects
from sim.support.marked_yaml import Plain
from sim.support.redaction import GATE
from sim.support.secret_syntax import is_distinctive
from sim.support.text_search import TextSearch

_NEXT_SETTING = re.compile(r"(?<!\\),(?=[\w.\[\]\\/-]+=)")
_CACHED_FILES = 256


@lru_cache(_CACHED_FILES)
def values_of_file(text: str) -> Plain:
    return document_in(text).data


def values_of_setting(flag: str, setting: str) -> Plain:
    """The values that helm reads from ``--set a.b=1,c=2`` or ``--set-json``, each under its last two keys."""
    values: list[Plain] = []
    for assignment in [setting] if flag == "--set-json" else _NEXT_SETTING.split(setting):
        name, _, text = assignment.partition("=")
        forms: list[Plain] = [text, re.sub(r"\\(.)", r"\1", text)]
        if flag == "--set-json":
            with suppress(ValueError, RecursionError):
                forms = [json.loads(text)]
        *parents, key = re.sub(r"\[\d+\]", "", name).split(".")
        values.append({parents[-1] if parents else "": {key: forms}})
    return values


def learn_named_values(values: Iterable[Plain]) -> None:
    """Tells the gate of those whose key says that they are secret, and of the passwords inside the others."""
    findings = SecretFields()
    findings.add_fields(list(values))
    GATE.learn(findings.secrets)


def learn_values_in_secrets(values: Iterable[Plain], rendered: Objects) -> None:
    """Tells the gate of those that the chart has put into a Secret, except for its hosts, users and plain words."""
    search = TextSearch()
    value_by_spelling = {}
    for value in _unexplained_texts(list(values), ":", ""):
        for spelling in (value, base64.b64encode(value.encode(errors="replace")).decode()):
            value_by_spelling[spelling] = value
            search.add(spelling)
    for text in _texts_of_secrets(rendered):
        GATE.learn(value_by_spelling[text[start:end]] for start, end in search.occurrences(text))


def _unexplained_texts(node: Plain, path: str, name: str) -> Iterator[str]:
    if isinstance(node, dict):
        for key, child in node.items():
            yield from _unexplained_texts(child, f"{path}{key}:", str(key))
    elif isinstance(node, list):
        for child in node:
            yield from _unexplained_texts(child, path, name)
    elif isinstance(node, str) and is_distinctive(node) and not names_a_public_setting(name) and not only_names(path):
        yield node


def _texts_of_secrets(objects: Objects) -> Sequence[str]:
    texts: list[str] = []
    for object_id, data in objects.items():
        if object_id.kind == "Secret":
            texts += content_of("Secret", data).values()
    return texts
