"""Finds the secrets of Kubernetes objects, and the names that must stay readable, and tells the gate of both."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from sim.manifests.discover.containers import content_of
from sim.manifests.discover.embedded import passwords_in, secrets_inside, secrets_of_setting, without_names
from sim.manifests.discover.model import Server, Service, Workload
from sim.manifests.discover.secret_names import is_secret_field, may_be_secret, names_a_public_setting, only_names
from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.manifests.read.objects import LAST_APPLIED, Objects
from sim.servers.stores import STORES
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, mapping
from sim.support.redaction import GATE
from sim.support.secret_syntax import is_distinctive

_WITH_CONTENT = frozenset({"Secret", "ConfigMap"})
_CONTENT = frozenset({"data", "stringData", "binaryData"})
_NAME_FIELDS = frozenset({"name", "namespace", "kind", "apiVersion"})
_NAME = re.compile(r"[\w.-]+")
_MAY_HAVE_SETTINGS = re.compile(r"[=\s@]|://|\":")
_SERVER_SETTING = re.compile(r"^[ \t]*(([\w-]+)[ =]+[\w-]+)[ \t\r]*$", re.MULTILINE)
_MADE_UP_HOST = re.compile(rf"(?:https?://)?(?:[a-z-]+\.)?{re.escape(MADE_UP_DOMAIN)}")


@dataclass(slots=True)
class SecretFields:
    """What the fields of objects, or of a chart's values, hold. The other fields are those of :class:`.Gate`."""

    secrets: set[str] = field(default_factory=set)
    names: set[str] = field(default_factory=set)
    public: set[str] = field(default_factory=set)

    def add_object(self, object_id: ObjectId, data: Mapping[str, Plain]) -> None:
        self.public.add(str(object_id))
        if object_id.kind == "CustomResourceDefinition":  # large, and only a schema
            return
        if object_id.kind in _WITH_CONTENT:
            for version in (data, _last_applied(data)):
                for key, text in content_of(object_id.kind, version).items():
                    self._add_content(key, text, is_secret=object_id.kind == "Secret")
            data = {key: value for key, value in data.items() if key not in _CONTENT}
        self.add_fields(dict(data))

    def add_fields(self, node: Plain, path: str = ":", name: str = "") -> None:
        """``path`` has the keys that lead to the node, such as ``:spec:env:``, and ``name`` is the last of them."""
        if isinstance(node, dict):
            self.names.update(node)
            self._add_named_value(node.get("name"), node.get("value"))
            for key, child in node.items():
                self.add_fields(child, f"{path}{key}:", str(key))
        elif isinstance(node, list):
            if all(isinstance(word, str | int) for word in node):  # an option and its value may be two entries
                self._add_text(" ".join(map(str, node)))
            for child in node:
                self.add_fields(child, path, name)
        elif isinstance(node, str) or type(node) is int:
            self._add_field(path, name, str(node))

    def tell_gate(self) -> None:
        GATE.learn_names(self.names)
        GATE.learn_public([*self.public, *STORES, *filter(_MADE_UP_HOST.fullmatch, self.secrets)])
        GATE.learn(self.secrets)

    def _add_content(self, key: str, text: str, *, is_secret: bool) -> None:
        self.names.add(key)
        if is_secret or may_be_secret(key, text):
            self.secrets.update((text, text.strip()))
        if is_secret:
            self.secrets |= secrets_inside(text, is_secret=True)
            self.public.update(_quoted_settings(text))
        else:
            self.secrets |= secrets_inside(without_names(text), is_secret=False)
            self.secrets.update(passwords_in(text))

    def _add_named_value(self, name: Plain, value: Plain) -> None:
        """A variable, a probe's header, or a parameter of a chart."""
        if isinstance(name, str) and (isinstance(value, str) or type(value) is int):
            self.secrets |= secrets_of_setting(name, str(value))

    def _add_field(self, path: str, name: str, text: str) -> None:
        if is_secret_field(path, name, text):
            self.secrets |= secrets_of_setting(name, text, is_known=True)
        elif _MAY_HAVE_SETTINGS.search(text):
            self._add_text(text)
        elif name == "image":
            self.public.add(text)
        elif name in _NAME_FIELDS or only_names(path):
            self.names.update(_NAME.findall(text))

    def _add_text(self, text: str) -> None:
        self.secrets |= secrets_inside(without_names(text), is_secret=False)


def learn_objects(objects: Objects) -> set[str]:
    """Tells the gate what Secrets hold, and the passwords that are written elsewhere. Returns them."""
    findings = SecretFields()
    for object_id, data in objects.items():
        findings.add_object(object_id, data)
    findings.tell_gate()
    return findings.secrets - {""}


def learn_deployment(
    objects: Objects, workloads: Sequence[Workload], services: Sequence[Service], servers: Sequence[Server]
) -> frozenset[str]:
    """The same, with what shows only once the objects are put together, such as the variables that a pod gets."""
    passwords = set(_passwords_in_use(workloads, servers)) - {""}
    shown = set(_shown_settings(workloads)) - passwords - set(_named_secrets(objects))
    GATE.learn(passwords)
    GATE.learn_names(shown)
    GATE.learn_public(f"{service.host}:{port.number}" for service in services for port in service.ports)
    GATE.learn_public(server.store.title for server in servers)
    return frozenset((learn_objects(objects) - shown) | passwords)


def _passwords_in_use(workloads: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    for workload in workloads:
        for container in workload.containers:
            for name, variable in container.variables.items():
                if not variable.from_secret or may_be_secret(name, variable.text or ""):
                    yield from secrets_of_setting(name, variable.text or "")
            yield from secrets_inside(" ".join(word.text or "" for word in container.words), is_secret=False)
    for server in servers:
        for password in (server.credentials.password, server.credentials.root_password):
            if password:
                yield password.text or ""


def _shown_settings(workloads: Sequence[Workload]) -> Iterator[str]:
    """The hosts, users and plain words that variables show anyway. A Secret that has them too hides nothing."""
    for workload in workloads:
        for container in workload.containers:
            for name, variable in container.variables.items():
                text = variable.text
                if text and not variable.from_secret and (names_a_public_setting(name) or not is_distinctive(text)):
                    yield text


def _named_secrets(objects: Objects) -> Iterator[str]:
    for object_id, data in objects.items():
        if object_id.kind in _WITH_CONTENT:
            for key, text in content_of(object_id.kind, data).items():
                if may_be_secret(key, text):
                    yield text


def _last_applied(data: Mapping[str, Plain]) -> Mapping[str, Plain]:
    """The copy of the object that kubectl keeps in an annotation. It may have earlier values."""
    try:
        return mapping(json.loads(str(at(data, "metadata", "annotations", LAST_APPLIED) or "{}")))
    except (ValueError, RecursionError):
        return {}


def _quoted_settings(text: str) -> Iterator[str]:
    """The lines that set one of the servers' settings that findings quote."""
    names = {name for store in STORES.values() if store.tuning for name in store.tuning.names}
    if "\n" in text and any(name in text for name in names):
        for line, setting in _SERVER_SETTING.findall(text):
            if setting in names:
                yield line
