"""The values of Secrets in a snapshot: those that workloads read, except registry logins and TLS keys. Pure."""

from __future__ import annotations

import base64
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.cluster.resources import SECRETS, Object, name_of, namespace_of
from sim.develop.tls_keys import NewKeys, certified_keys, has_certificate, without_tls_keys
from sim.manifests.read.objects import LAST_APPLIED
from sim.support.plain import entries, walk

_Name = tuple[str, str]
"""A Secret's namespace and name."""
_ALL_KEYS = "*"
_REGISTRY_LOGINS = frozenset({".dockerconfigjson", ".dockercfg"})
_TOKEN = "kubernetes.io/service-account-token"  # noqa: S105 - a type
_REQUIRED_KEYS = {
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
    "kubernetes.io/basic-auth": ("username",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/dockercfg": (".dockercfg",),
}
_LEFT_OUT = b"{}"
"""In place of a value whose key has to exist. As the login to a registry, it has to be JSON."""


@dataclass(frozen=True, slots=True)
class SharedSecrets:
    """``read``: the keys that are read of each. ``certified``: see :func:`certified_keys`."""

    read: Mapping[_Name, set[str]]
    certified: set[str]

    @classmethod
    def find(
        cls, pods: Iterable[Object], readers_by_name: Iterable[Object], holders: Sequence[Object]
    ) -> SharedSecrets:
        """``pods``: also the workloads that would start one. ``holders``: all Secrets and ConfigMaps.

        ``readers_by_name`` may read through the API what they name or own, as an operator does for its resource.
        """
        read: dict[_Name, set[str]] = defaultdict(set)
        for pod in pods:
            for name, keys in _references(pod):
                read[_namespace(pod), name].update(keys)
        for reader in readers_by_name:
            for _, text in walk({key: part for key, part in reader.items() if key != "metadata"}):
                if isinstance(text, str):
                    read[_namespace(reader), text].add(_ALL_KEYS)
            for holder in holders:
                owners = ((each["kind"], each["name"]) for each in holder["metadata"].get("ownerReferences", ()))
                if (reader["kind"], name_of(reader)) in owners:
                    read[_namespace(holder), name_of(holder)].add(_ALL_KEYS)
        return cls(dict(read), certified_keys(value for holder in holders for value in _values(holder).values()))

    def manifest(self, secret: Object) -> Object | None:
        """Returns it as the snapshot has it, for a new stack. None if no workload reads it."""
        if (_namespace(secret), name_of(secret)) not in self.read:
            return None
        values = dict.fromkeys(_REQUIRED_KEYS.get(secret.get("type", ""), ()), _LEFT_OUT) | self._shared(secret)
        annotations = {**(secret["metadata"].get("annotations") or {})}
        annotations.pop(LAST_APPLIED, None)
        others = {key: part for key, part in secret.items() if key != "stringData"}
        return others | {"metadata": secret["metadata"] | {"annotations": annotations}, "data": _encoded(values)}

    def logins(self, live: Iterable[Object]) -> list[Object]:
        """Returns the values that the stack's data may depend on. Each cluster keeps its own certificates."""
        secrets = []
        for secret in live:
            values, shared = _values(secret), self._shared(secret)
            own = {key: value for key, value in shared.items() if value == values[key] and not has_certificate(value)}
            if own:
                metadata = {"namespace": namespace_of(secret), "name": name_of(secret)}
                secrets.append({"metadata": metadata, "data": _encoded(own)})
        return secrets

    def _shared(self, secret: Object) -> dict[str, bytes]:
        values, read = _values(secret), self.read.get((_namespace(secret), name_of(secret)), set())
        is_for_tls = secret.get("type") == "kubernetes.io/tls" or any(map(has_certificate, values.values()))
        shared = {}
        for key, value in values.items():
            if read.isdisjoint({key, _ALL_KEYS}) or secret.get("type") == _TOKEN:
                continue
            is_key_store = key.endswith((".jks", ".p12", ".pfx")) or (is_for_tls and not value.isascii())
            if key in _REGISTRY_LOGINS or is_key_store:
                shared[key] = _LEFT_OUT
            else:
                shared[key] = without_tls_keys(value, self.certified, is_beside_a_certificate=is_for_tls)
        return shared


def with_new_tls_keys(objects: Sequence[Object]) -> list[Object]:
    """Returns a snapshot's objects as a new stack gets them."""
    holders = [body for body in objects if body.get("kind") in {SECRETS.kind, "ConfigMap"}]
    keys = NewKeys.for_values([value for holder in holders for value in _values(holder).values()])
    renewed = []
    for body in objects:
        old = _values(body) if body.get("kind") in {SECRETS.kind, "ConfigMap"} else {}
        new = {key: keys.put_into(value) for key, value in old.items()}
        if new == old:
            renewed.append(body)
        elif body["kind"] == SECRETS.kind:
            renewed.append(body | {"data": _encoded(new)})
        else:
            renewed.append(body | {"data": {key: value.decode() for key, value in new.items()}})
    return renewed


def _references(pod: Object) -> Iterator[tuple[str, list[str]]]:
    """Yields the Secrets of its variables and volumes, each with the keys that it reads."""
    for path, reference in walk(pod):
        if path and path[-1] in {"secret", "secretRef", "secretKeyRef"} and isinstance(reference, dict):
            items = [reference] if "key" in reference else entries(reference.get("items"))
            keys = [str(item["key"]) for item in items if isinstance(item, dict) and "key" in item]
            yield str(reference.get("secretName") or reference.get("name")), keys or [_ALL_KEYS]


def _namespace(body: Object) -> str:
    return namespace_of(body) or "default"


def _values(holder: Object) -> dict[str, bytes]:
    data = holder.get("data") or {}
    if holder.get("kind") == "ConfigMap":
        return {key: str(text).encode() for key, text in data.items()}
    values = {key: base64.b64decode(text or "") for key, text in data.items()}
    return values | {key: str(text).encode() for key, text in (holder.get("stringData") or {}).items()}


def _encoded(values: Mapping[str, bytes]) -> dict[str, str]:
    return {key: base64.b64encode(value).decode() for key, value in values.items()}
