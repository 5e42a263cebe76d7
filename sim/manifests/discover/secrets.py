"""The secret values in manifests, which no report may contain."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.manifests.discover.containers import content_of
from sim.manifests.discover.embedded import names_a_secret, passwords_in, secrets_inside
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import Objects

__all__ = ["names_a_secret", "passwords_in", "secret_values", "secrets_in_text"]

_ASSIGNMENT = re.compile(r"(?<![\w.-])([\w.-]+)(?:: +|=)(\S.*)")
_KEY = re.compile(r"""([\s#{\[-]*)["']?(\w[\w./-]*)["']?:(?:\s|$)""")
# The fields that only name something. Elsewhere, as in a chart's values, `key` and `secretKey` may hold a secret.
_ONLY_NAMES = re.compile(
    r"""(?: [a-z](?:Name|Namespace|Refs?|File|Path|Class) | :existing\w*Secret\w* | [pP]ullSecrets? | :topologyKey
        | \.io/[\w-]*secret | :(?:labels|matchLabels|nodeSelector|selector):[^:]+
        | :(?:tolerations|taints|\w*[eE]xpressions|matchFields|\w+Refs?|extract|existing\w*Secret):key
        | :(?:secret|configMap):items:key
        | ^:spec(?!.*:values).*:(?:data:secretKey|(?:username|password|credentials|\w+Secret):key)
    ):$""",
    re.VERBOSE,
)
_LITERALS = re.compile(r"literal sources \[(.*?)\]: ")  # as kustomize lists those of a generator


def secret_values(objects: Objects, workloads: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    """What Secrets hold, unless the manifests show it anyway; and passwords that are written elsewhere."""
    shown = set(_plain_values(workloads))
    for known, data in objects.items():
        if known.kind in {"Secret", "ConfigMap"}:
            for key, text in content_of(known.kind, data).items():
                if names_a_secret(key) or (known.kind == "Secret" and text not in shown):
                    yield from (text, text.strip())
                searched = text if known.kind == "Secret" else _without_names(text)
                yield from secrets_inside(searched, is_secret=known.kind == "Secret") - shown | set(passwords_in(text))
    for container in (container for workload in workloads for container in workload.containers):
        for name, value in container.variables.items():
            yield from [value.text or ""] if names_a_secret(name) else ()
            yield from () if value.from_secret else secrets_inside(value.text or "", is_secret=False)
        yield from passwords_in(" ".join(word.text or "" for word in container.words))
    for server in servers:
        yield from (
            password.text or ""
            for password in (server.credentials.password, server.credentials.root_password)
            if password
        )


def secrets_in_text(text: str) -> Iterator[str]:
    """What looks like a secret in a file that did not parse or build, or in the message that says so and quotes it."""
    yield from passwords_in(text)
    for listed in _LITERALS.findall(text):
        yield from (word.partition("=")[2] or word for word in listed.split())
    for document in re.split(r"^---", text, flags=re.MULTILINE):
        kinds = set(re.findall(r"""^kind: *["']?(\w+)""", document, re.MULTILINE))
        is_config_map = kinds == {"ConfigMap"}
        if is_config_map:
            yield from secrets_inside(_without_names(document), is_secret=False)
        for path, line in _lines_with_paths(document):
            is_data = path.startswith((":data:", ":stringData:")) and not is_config_map
            for name, value in _ASSIGNMENT.findall(line):
                if is_data or (names_a_secret(name) and not _ONLY_NAMES.search(path)):
                    yield from (value.strip("\"'"), value.strip("\"'*!&").partition(" ")[0].removesuffix(":"))


def _without_names(text: str) -> str:
    lines = _lines_with_paths(text)
    return "\n".join(re.sub(r": +\S+$", ":", line) if _ONLY_NAMES.search(path) else line for path, line in lines)


def _lines_with_paths(document: str) -> Iterator[tuple[str, str]]:
    """Each line after the keys that lead to it, such as ``:spec:tolerations:key:``. The YAML may be broken."""
    keys: dict[int, str] = {}
    for line in document.splitlines():
        if key := _KEY.match(line):
            keys = {column: name for column, name in keys.items() if column < key.end(1)} | {key.end(1): key[2]}
        path = f":{':'.join(keys.values())}:"
        yield (path if key else f"{path}:"), line  # a line without a key is no part of a name above it


def _plain_values(workloads: Sequence[Workload]) -> Iterator[str]:
    for workload in workloads:
        for container in workload.containers:
            for name, variable in container.variables.items():
                if variable.text is not None and not variable.from_secret and not names_a_secret(name):
                    yield variable.text
