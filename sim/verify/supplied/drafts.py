"""The Secrets and ConfigMaps whose values only the user's cluster has, while sim fills them in."""

from __future__ import annotations

import base64
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from sim.cluster.operators.external_secrets import target_secret
from sim.errors import BadInput
from sim.manifests.audit.absent import AbsentObject
from sim.manifests.audit.audited import members
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import at, content_of
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.encrypted import generated_password
from sim.manifests.read.objects import GENERATED, Objects, generated_keys
from sim.manifests.read.values import mapping
from sim.servers.discovered.container import Container, Value, text_of
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.verify.supplied.given import Given
from sim.verify.supplied.made_up import made_up_value
from sim.verify.supplied.synced_secrets import synced_keys

HOLDERS = ("Secret", "ConfigMap")
_TO_FILL_IN = re.compile(
    r"|<.*>|x{3,}|\.\.\.|todo|.*(?:(?:change|replace)[_ -]?(?:me|this)|your[_ -]).*", re.IGNORECASE
)
_ENV_FROM = {"secretRef": "Secret", "configMapRef": "ConfigMap"}


@dataclass(slots=True, repr=False, eq=False)
class SecretDraft:
    """``made_up``: the keys whose values nobody has given. ``open``: those of them that may still be replaced.

    ``written`` is a Secret of the manifests whose values are encrypted, and ``is_external`` that of an ExternalSecret.
    Such a one is supplied only if it ``is_changed``. ``is_incomplete``: pods read all its keys, and none is known.
    """

    id: ObjectId
    values: dict[str, str] = field(default_factory=dict)
    made_up: set[str] = field(default_factory=set)
    open: set[str] = field(default_factory=set)
    written: Mapping[str, Plain] = field(default_factory=dict)
    is_external: bool = False
    is_changed: bool = True
    is_incomplete: bool = False
    local: set[str] = field(default_factory=set)
    """The keys with the team's values for local work, whose addresses are not yet the cluster's."""
    binary: dict[str, bytes] = field(default_factory=dict)
    """The keys that are no text, such as a key store."""

    @property
    def is_absent(self) -> bool:
        return not self.written and not self.is_external

    @property
    def unfilled(self) -> set[str]:
        """The keys that an example has left for people to fill in. Production has other values there."""
        return {key for key in self.local if _TO_FILL_IN.fullmatch(self.values[key].strip())}

    def make_up(self, key: str, value: str) -> None:
        if key not in self.values:
            self.values[key] = value
            self.made_up.add(key)
            self.open.add(key)

    def settle(self, key: str, value: str) -> None:
        self.is_changed |= self.values.get(key) != value
        self.values[key] = value
        self.open.discard(key)

    def give(self, key: str, value: str) -> None:
        self.settle(key, value)
        self.made_up.discard(key)
        self.local.discard(key)

    def give_local(self, key: str, value: str) -> None:
        self.give(key, value)
        self.local.add(key)

    def give_file(self, key: str, content: bytes) -> None:
        try:
            self.give_local(key, content.decode())
        except UnicodeDecodeError:
            self.give(key, "")
            del self.values[key]
            self.binary[key] = content

    def as_object(self) -> dict[str, Plain]:
        named: dict[str, Plain] = {"name": self.id.name, "namespace": self.id.created_in}
        values: dict[str, Plain] = dict(self.values)
        binary: dict[str, Plain] = {key: base64.b64encode(content).decode() for key, content in self.binary.items()}
        if self.id.kind == "ConfigMap":
            of_files = {"binaryData": binary} if binary else {}
            return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": named, "data": values, **of_files}
        metadata = {**named, **mapping(self.written.get("metadata"))}
        annotations = {key: text for key, text in mapping(metadata.get("annotations")).items() if key != GENERATED}
        return {
            "apiVersion": "v1",
            "kind": "Secret",
            **self.written,
            "metadata": {**metadata, "annotations": annotations},
            "data": {key: text for key, text in mapping(self.written.get("data")).items() if key not in values}
            | binary,
            "stringData": {
                key: text for key, text in mapping(self.written.get("stringData")).items() if key not in binary
            }
            | values,
        }


class Drafts:
    """All drafts of one deployment, each with the keys that its pods are seen to read."""

    def __init__(self, inventory: Inventory, absent: list[AbsentObject], given: Given) -> None:
        self._given = given
        drafts = [
            *(SecretDraft(each.id, _written_values(each.id, inventory)) for each in absent if each.id.kind in HOLDERS),
            *_of_external_secrets(inventory),
            *_of_encrypted_secrets(inventory),
        ]
        self._by_id = {_key_of(draft.id): draft for draft in drafts}
        for workload in inventory.workloads:
            self._add_keys_of(workload)
        for secret, keys in synced_keys(inventory).items():
            for key in keys:
                if draft := self._by_id.get(_key_of(secret)):
                    self._add_key(draft, key)
        for draft in self:
            for key, content in given.source_of(draft.id).files.items():
                draft.give_file(key, content)
                draft.is_incomplete = False
            for key, value in given.table_of(draft.id).items():
                draft.give(key, value)
                draft.is_incomplete = False

    def __iter__(self) -> Iterator[SecretDraft]:
        return iter(self._by_id.values())

    def of(self, value: Value) -> SecretDraft | None:
        """The draft that has exactly this value. A text that is only composed of it has the same source."""
        draft = self.by_source(value)
        return draft if draft and draft.values.get(value.key) == value.text else None

    def has_source(self, draft: SecretDraft) -> bool:
        """Whether its variables come from an entry of ``supply.sources``, and not only from the env file for all."""
        return bool(self._given.source_of(draft.id).variables)

    def by_source(self, value: Value) -> SecretDraft | None:
        return self._by_id.get(_key_of(value.source)) if value.source else None

    def is_open(self, value: Value) -> bool:
        draft = self.of(value)
        return draft is not None and value.key in draft.open

    def used_by(self, workload: Workload) -> list[SecretDraft]:
        keys = dict.fromkeys((workload.namespace, each.kind, each.name) for each in required_by(workload))
        return [self._by_id[key] for key in keys if key in self._by_id]

    def read_whole(self, workload: Workload, container: Container) -> Iterator[SecretDraft]:
        """Those of unknown keys that the container takes as its environment."""
        for _, source in members(container.spec, (), "envFrom"):
            for reference, kind in _ENV_FROM.items():
                draft = self._by_id.get((workload.namespace, kind, str(at(source, reference, "name"))))
                if draft and draft.is_absent and not source.get("prefix"):
                    yield draft

    def as_objects(self) -> Objects:
        return {draft.id: draft.as_object() for draft in self}

    def _add_keys_of(self, workload: Workload) -> None:
        for container in workload.containers:
            for variable, value in container.variables.items():
                if value.source and (draft := self._by_id.get(_key_of(value.source))):
                    self._add_key(draft, value.key, variable)
            for draft, key in self._mounted_keys(workload, container):
                self._add_key(draft, key)
            for draft in self.read_whole(workload, container):
                variables = self._given.variables_for(draft.id)
                draft.is_incomplete = not variables
                for key in variables.keys() - container.variables.keys():  # the manifests' own values stay
                    draft.give_local(key, variables[key])
        for reference in required_by(workload):
            if reference.key and (draft := self._by_id.get((workload.namespace, reference.kind, reference.name))):
                self._add_key(draft, reference.key)

    def _add_key(self, draft: SecretDraft, key: str, variable: str = "") -> None:
        """A key that an object in the manifests lacks is a mistake, and is not added."""
        if draft.is_absent:
            draft.make_up(key, made_up_value(key, variable))
        variables = self._given.variables_for(draft.id)
        given = variables.get(key, variables.get(variable))
        if given is not None and key in draft.made_up:
            draft.give_local(key, given)

    def _mounted_keys(self, workload: Workload, container: Container) -> Iterator[tuple[SecretDraft, str]]:
        """The keys of whole volumes that the container names as files, or those of a certificate."""
        volumes = {str(volume.get("name")): volume for _, volume in members(workload.spec, (), "volumes")}
        named = [word for value in (*container.variables.values(), *container.words) for word in _paths_in(value)]
        for mount in container.mounts:
            source = mapping(volumes.get(mount.volume, {}).get(mount.kind))
            kind = {"secret": "Secret", "configMap": "ConfigMap"}.get(mount.kind, "")
            draft = self._by_id.get((workload.namespace, kind, str(source.get("secretName") or source.get("name"))))
            if draft is None or not draft.is_absent or source.get("items"):
                continue
            keys = [path.name for path in named if str(path.parent) == mount.path]
            if mount.sub_path:
                keys = [mount.sub_path] if "/" not in mount.sub_path and "$" not in mount.sub_path else []
            elif any(word in f"{draft.id.name} {mount.path}" for word in ("tls", "ssl", "cert")):
                keys += ("tls.crt", "tls.key", "ca.crt")
            draft.is_incomplete |= not keys
            yield from ((draft, key) for key in keys)


def _written_values(object_id: ObjectId, inventory: Inventory) -> dict[str, str]:
    """Those of an object to which a controller adds the rest."""
    content = content_of(object_id.kind, inventory.objects.get(object_id, {}))
    return {key: text for key, text in content.items() if text}


def _paths_in(value: Value) -> list[PurePosixPath]:
    return [PurePosixPath(path) for path in re.findall(r"(?<![\w.:/-])(?:/[\w.-]+){2,}", text_of(value), re.ASCII)]


def _key_of(object_id: ObjectId) -> tuple[str, str, str]:
    return object_id.created_in, object_id.kind, object_id.name


def _of_encrypted_secrets(inventory: Inventory) -> Iterator[SecretDraft]:
    for object_id, secret in inventory.of("Secret"):
        content = content_of("Secret", secret)
        draft = SecretDraft(object_id, written=secret, is_changed=False)
        for key in content.keys() & generated_keys(secret):
            draft.make_up(key, content[key])
        if draft.values:
            yield draft


def _of_external_secrets(inventory: Inventory) -> Iterator[SecretDraft]:
    """One whose keys or templates sim cannot work out is like a Secret that is absent."""
    written = {_key_of(object_id) for object_id, _ in inventory.of("Secret")}
    for object_id, external in inventory.of("ExternalSecret"):
        name = str(at(external, "spec", "target", "name") or object_id.name)
        draft = SecretDraft(ObjectId(object_id.namespace, "Secret", name))
        if _key_of(draft.id) in written:
            continue
        for key, value in _rendered(external).items():
            draft.is_external, draft.is_changed = True, False
            if value == generated_password():
                draft.make_up(key, value)
            draft.values[key] = value
        yield draft


def _rendered(external: Mapping[str, Plain]) -> Mapping[str, str]:
    """The values of its Secret if the store had one password for everything; empty if they cannot be known."""
    if at(external, "spec", "dataFrom"):
        return {}
    store: Mapping[str, Mapping[str, str]] = defaultdict(lambda: defaultdict(generated_password))
    try:
        return content_of("Secret", target_secret(dict(external), store))
    except (BadInput, LookupError, TypeError, AttributeError):  # no API server has checked its form
        return {}
