"""A container as the kubelet would set it up: its variables, command and mounted files, as far as manifests tell."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterable, Iterator, Mapping
from posixpath import join

from sim.manifests.read.objects import Objects, generated_keys
from sim.manifests.read.values import amount, entries, mapping, texts
from sim.servers.discovered.container import Container, FieldPath, Mount, Value
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at as at  # noqa: PLC0414 - exported

_REFERENCE = re.compile(r"\$\$|\$\(([\w.-]+)\)")


def requested_bytes(claim: Plain) -> int | None:
    size = amount(at(claim, "spec", "resources", "requests", "storage"))
    return int(size) if size else None


def content_of(kind: str, data: Mapping[str, Plain]) -> dict[str, str]:
    """The keys of a Secret or a ConfigMap with their text."""
    found = {key: _text(value) for key, value in mapping(data.get("data")).items()}
    if kind == "Secret":
        found = {key: _decode_base64(text) for key, text in found.items()}
        found |= {key: _text(value) for key, value in mapping(data.get("stringData")).items()}
    return found


class ReferencedObjects:
    """The Secrets, ConfigMaps and claims that pods refer to."""

    def __init__(self, objects: Objects) -> None:
        self._contents: dict[tuple[str, str, str], dict[str, Value]] = {}
        self._sizes: dict[tuple[str, str], int | None] = {}
        self._with_more_keys: set[tuple[str, str, str]] = set()
        for known, data in objects.items():
            if known.kind in {"Secret", "ConfigMap"}:
                written = content_of(known.kind, data)
                unknown = generated_keys(data)
                content = {key: Value(None if key in unknown else text, known, key) for key, text in written.items()}
                self._contents[known.created_in, known.kind, known.name] = content
                self._with_more_keys.discard((known.created_in, known.kind, known.name))
            elif known.kind == "PersistentVolumeClaim":
                self._sizes[known.created_in, known.name] = requested_bytes(data)
            elif known.kind == "ExternalSecret":
                made = ObjectId(known.namespace, "Secret", str(at(data, "spec", "target", "name") or known.name))
                keys = [str(at(entry, "secretKey")) for entry in entries(at(data, "spec", "data"))]
                keys += mapping(at(data, "spec", "target", "template", "data"))
                promised = {key: Value(None, made, key) for key in keys}
                place = known.created_in, "Secret", made.name
                if self._contents.setdefault(place, promised) is promised and at(data, "spec", "dataFrom"):
                    self._with_more_keys.add(place)

    def knows_all_keys(self, namespace: str, kind: str, name: Plain) -> bool:
        place = namespace, kind, str(name)
        return place in self._contents and place not in self._with_more_keys

    def content(self, namespace: str, kind: str, name: Plain) -> Mapping[str, Value]:
        return self._contents.get((namespace, kind, str(name)), {})

    def value(self, namespace: str, kind: str, name: Plain, key: Plain) -> Value:
        absent = Value(None, ObjectId(namespace, kind, str(name)), str(key))
        return self.content(namespace, kind, name).get(str(key), absent)

    def claim_bytes(self, namespace: str, name: str) -> int | None:
        return self._sizes.get((namespace, name))


def read_containers(
    namespace: str, pod: Mapping[str, Plain], pod_path: FieldPath, claim_templates: Plain, sources: ReferencedObjects
) -> Iterator[Container]:
    """The containers of a pod, then its init containers."""
    volumes = {str(at(volume, "name")): mapping(volume) for volume in entries(pod.get("volumes"))}
    templates = {
        str(at(template, "metadata", "name")): requested_bytes(template) for template in entries(claim_templates)
    }
    for key in ("containers", "initContainers"):
        for index, spec in enumerate(map(mapping, entries(pod.get(key)))):
            variables = _variables(namespace, spec, sources)
            mounts, files = [], {}
            for mount in map(mapping, entries(spec.get("volumeMounts"))):
                name = str(mount.get("name"))
                path = str(mount.get("mountPath")).rstrip("/") or "/"
                volume = volumes.get(name, {})
                sub_path = _text(mount.get("subPath") or mount.get("subPathExpr"))
                if name in templates:
                    mounts.append(
                        Mount(
                            path=path,
                            volume=name,
                            kind="persistentVolumeClaim",
                            claim=name,
                            size_bytes=templates[name],
                            sub_path=sub_path,
                        )
                    )
                    continue
                claim = _text(at(volume, "persistentVolumeClaim", "claimName"))
                kind = next((source for source in volume if source != "name"), "emptyDir" if volume else "")
                mounts.append(
                    Mount(
                        path=path,
                        volume=name,
                        kind=kind,
                        claim=claim,
                        size_bytes=sources.claim_bytes(namespace, claim),
                        sub_path=sub_path,
                    )
                )
                for file, value in _files(namespace, volume, sources).items():
                    if mount.get("subPath") in (None, "", file):
                        files[path if mount.get("subPath") else join(path, file)] = value
            ports = ((at(port, "containerPort"), _text(at(port, "name"))) for port in entries(spec.get("ports")))
            yield Container(
                name=_text(spec.get("name")),
                image=_text(spec.get("image")),
                ports={number: name for number, name in ports if isinstance(number, int)},
                variables=variables,
                words=tuple(_words((*texts(spec.get("command")), *texts(spec.get("args"))), variables)),
                files=files,
                mounts=tuple(mounts),
                spec=spec,
                path=(*pod_path, key, index),
                init=key == "initContainers" and spec.get("restartPolicy") != "Always",
                has_unread_variables=_has_unread_variables(namespace, spec, sources),
            )


def _has_unread_variables(namespace: str, spec: Mapping[str, Plain], sources: ReferencedObjects) -> bool:
    for entry in entries(spec.get("envFrom")):
        for field, kind in (("configMapRef", "ConfigMap"), ("secretRef", "Secret")):
            name = at(entry, field, "name")
            if name and not sources.knows_all_keys(namespace, kind, name):
                return True
    return False


def _variables(namespace: str, spec: Mapping[str, Plain], sources: ReferencedObjects) -> dict[str, Value]:
    found: dict[str, Value] = {}
    for entry in map(mapping, entries(spec.get("envFrom"))):
        for field, kind in (("configMapRef", "ConfigMap"), ("secretRef", "Secret")):
            content = sources.content(namespace, kind, at(entry, field, "name"))
            found |= {_text(entry.get("prefix")) + key: value for key, value in content.items()}
    for declared in map(mapping, entries(spec.get("env"))):
        value = Value(None) if declared.get("valueFrom") else _expand_variables(_text(declared.get("value")), found)
        for field, kind in (("configMapKeyRef", "ConfigMap"), ("secretKeyRef", "Secret")):
            if reference := mapping(at(declared, "valueFrom", field)):
                value = sources.value(namespace, kind, reference.get("name"), reference.get("key"))
        found[_text(declared.get("name"))] = value
    return found


def _words(written: Iterable[str], variables: Mapping[str, Value]) -> Iterator[Value]:
    """An option whose value is not known is still given, so it becomes two words."""
    for text in written:
        word = _expand_variables(text, variables)
        if word.text is None and (option := re.search(r"(?:^|\s)(--[\w-]+)[= ]+[\"']?\$\(", text)):
            yield Value(option[1])
        yield word


def _expand_variables(text: str, variables: Mapping[str, Value]) -> Value:
    """A text that contains a Secret's value counts as coming from that Secret."""
    used = [variables[name] for name in _REFERENCE.findall(text) if name in variables]
    if not used:
        return Value(text)
    origin = next((value for value in used if value.from_secret), used[0])
    if any(value.text is None for value in used):
        return Value(None, origin.source, origin.key)

    def replaced(found: re.Match[str]) -> str:
        return "$" if found[0] == "$$" else variables.get(found[1], Value(found[0])).text or ""

    return Value(_REFERENCE.sub(replaced, text)[:_LONGEST_VALUE], origin.source, origin.key)


_LONGEST_VALUE = 128 * 1024
"""Linux starts no program with a longer one. Without a limit, variables that repeat each other grow exponentially."""


def _files(namespace: str, volume: Mapping[str, Plain], sources: ReferencedObjects) -> dict[str, Value]:
    found: dict[str, Value] = {}
    for part in (volume, *map(mapping, entries(at(volume, "projected", "sources")))):
        for field, kind in (("configMap", "ConfigMap"), ("secret", "Secret")):
            source = mapping(part.get(field))
            content = sources.content(namespace, kind, source.get("secretName") or source.get("name"))
            paths = {str(at(item, "key")): str(at(item, "path")) for item in entries(source.get("items"))}
            found |= {paths.get(key, key): value for key, value in content.items() if key in paths or not paths}
    return found


def _text(value: Plain) -> str:
    return "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)


def _decode_base64(text: str) -> str:
    try:
        return base64.b64decode("".join(text.split()), validate=True).decode("utf-8", "replace")
    except ValueError:
        return text
