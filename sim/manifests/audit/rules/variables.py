"""Finds values of Secrets and ConfigMaps that cannot become environment variables. No remark quotes a value."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.read.base64_values import is_base64
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.placeholders import MADE_UP
from sim.manifests.read.values import mapping
from sim.servers.discovered.container import Container
from sim.support.object_id import ObjectId

_WHOLE = {"secretRef": "Secret", "configMapRef": "ConfigMap"}
_ONE_KEY = {"secretKeyRef": "Secret", "configMapKeyRef": "ConfigMap"}
_HAS_NUL, _NOT_UTF8, _IN_BINARY_DATA = "has a NUL byte", "is not valid UTF-8", "is in binaryData"
_TO_BE_REPLACED = re.compile(r"(?i:change|replace|redacted|placeholder|example|xxxx)|TODO")
_VARIABLE_NAME = re.compile(r"[A-Z_][A-Z0-9_]*")
_MOVE_TO_DATA = "Move the key from binaryData to data, as text, or mount the ConfigMap as a volume."


@dataclass(frozen=True, slots=True)
class _Flaw:
    """``is_placeholder``: the value is a word such as REDACTED, which happens to be base64."""

    words: str
    is_placeholder: bool = False


@dataclass(frozen=True, slots=True)
class _Use:
    """A key that a container takes as a variable. ``is_required``: the kubelet looks for this very key."""

    source: ObjectId
    key: str
    path: FieldPath
    is_required: bool = False


_Flaws = Mapping[ObjectId, Mapping[str, _Flaw | None]]
"""Each key of each Secret and ConfigMap."""


def _flaws_of(kind: str, data: Data) -> dict[str, _Flaw | None]:
    flaws: dict[str, _Flaw | None] = {}
    if kind == "Secret":
        flaws.update((key, _flaw_of_encoded(value)) for key, value in mapping(data.get("data")).items())
    else:
        flaws.update(dict.fromkeys(mapping(data.get("binaryData")), _Flaw(_IN_BINARY_DATA)))
    for key, text in mapping(data.get("stringData" if kind == "Secret" else "data")).items():
        flaws[key] = _Flaw(_HAS_NUL) if isinstance(text, str) and "\0" in text else None
    return flaws


def _flaw_of_encoded(value: object) -> _Flaw | None:
    if not isinstance(value, str) or not is_base64(value) or MADE_UP.search(value):
        return None
    try:
        decoded = base64.b64decode(value)
    except ValueError:  # wrong padding, which is another rule's
        return None
    is_placeholder = bool(_TO_BE_REPLACED.search(value))
    if b"\0" in decoded:
        return _Flaw(_HAS_NUL, is_placeholder)
    try:
        decoded.decode()
    except UnicodeDecodeError:
        return _Flaw(_NOT_UTF8, is_placeholder)
    return None


def _uses(namespace: str, container: Container, flaws: _Flaws) -> dict[str, _Use]:
    """By variable. As in the kubelet, a later source replaces an earlier one, and ``env`` replaces them all."""
    uses: dict[str, _Use] = {}
    for path, entry in members(container.spec, container.path, "envFrom"):
        for field, kind in _WHOLE.items():
            source = ObjectId(namespace, kind, str(mapping(entry.get(field)).get("name")))
            for key, flaw in flaws.get(source, {}).items():
                variable, use = f"{entry.get('prefix') or ''}{key}", _Use(source, key, (*path, field))
                if flaw is None or flaw.words != _IN_BINARY_DATA:
                    uses[variable] = use
                elif _VARIABLE_NAME.fullmatch(key):  # any other is meant to be a file
                    uses.setdefault(variable, use)
    for path, entry in members(container.spec, container.path, "env"):
        variable = str(entry.get("name"))
        uses.pop(variable, None)
        for field, kind in _ONE_KEY.items():
            if reference := mapping(mapping(entry.get("valueFrom")).get(field)):
                source = ObjectId(namespace, kind, str(reference.get("name")))
                is_required = reference.get("optional") is not True
                uses[variable] = _Use(source, str(reference.get("key")), (*path, "valueFrom", field), is_required)
    return uses


def _not_text(audited: Audited) -> Iterator[Remark]:
    flaws: _Flaws = {
        ObjectId(known.created_in, known.kind, known.name): _flaws_of(known.kind, data)
        for known, data in audited.of("Secret", "ConfigMap")
        if not known.group
    }
    if not any(any(keys.values()) for keys in flaws.values()):
        return
    for workload, container in audited.containers():
        for variable, use in _uses(workload.namespace, container, flaws).items():
            if flaw := flaws.get(use.source, {}).get(use.key):
                yield _remark(workload.id, container, variable, use, flaw)


def _remark(workload: ObjectId, container: Container, variable: str, use: _Use, flaw: _Flaw) -> Remark:
    source = f"{use.source.kind} {use.source.name}"
    is_only_unset = flaw.words == _IN_BINARY_DATA and not use.is_required
    effect = f"{variable} is not set" if is_only_unset else f"container {container.name} cannot start"
    return Remark(
        workload,
        f"key {use.key} of {source} {flaw.words}, so {effect}",
        use.path,
        doubtful=is_only_unset or flaw.is_placeholder,
        facts=Facts(container=container.name, variable=variable, referenced=source, values=(use.key,)),
        fix=_MOVE_TO_DATA if flaw.words == _IN_BINARY_DATA else "",
    )


RULES = (
    AuditRule(
        "variable-not-text",
        Severity.ERROR,
        "A variable gets a value that is not text",
        finds="`envFrom` or `valueFrom` takes a key whose value has a NUL byte or is not valid UTF-8, or a key in a "
        "ConfigMap's `binaryData`. It is a warning if the kubelet only leaves the variable unset, or if the value "
        "looks like a placeholder.",
        reason="No container starts with a NUL byte in a variable. Kubernetes 1.34 began to reject invalid UTF-8, "
        "so a node upgrade can stop pods that ran before. The kubelet makes no variables of `binaryData`.",
        fix="Store the value as text: in stringData, or as hex if it is a random key. Or mount it as a file, from a "
        "Secret that envFrom does not read.",
        check=_not_text,
    ),
)
