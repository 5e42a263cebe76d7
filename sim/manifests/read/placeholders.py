"""``${NAME}`` in manifests: replaced where its value is known, and else by a made-up value that no finding is about."""

from __future__ import annotations

import re
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import replace

from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import Beyond, FieldPath, Manifest, ManifestSet, Unread, UnreadCause
from sim.support.marked_yaml import Plain
from sim.support.plain import at

PLACEHOLDER = re.compile(r"(?<!\$)\$(?:\{([A-Za-z_]\w*)(?::?[-=]([^{}\n]*))?\}|([A-Z][A-Z0-9_]+\b))")
_IN_OTHER_STYLES = re.compile(r"\{\{ ?([A-Za-z_]\w*) ?\}\}|<([A-Za-z][\w -]{0,60})>|\b__([A-Z]\w*?)__|#\{(\w+)\}#")
"""Custom resources have templates of their own, so these count only in Kubernetes' own kinds."""
_OF_SECRETS_TOOLS = re.compile(r"<path:.+>|ref\+\w+://.+|op://.+|\{\{.+\}\}|\$\(.+\)|\(\(.+\)\)")
"""Of the Argo CD Vault Plugin, vals, 1Password, templates, Azure Pipelines and CredHub."""
MADE_UP = re.compile(r"\bunset-[a-z0-9-]+|\b6100[0-9]\b")
_OF_PROGRAMS = frozenset({"command", "args", "annotations", "data", "stringData", "binaryData", "value"})
"""A shell, or the program itself, may expand a variable there. Any text is valid in these."""
_PORTS = frozenset({"port", "containerPort", "targetPort", "hostPort", "number", "servicePort"})
_COUNTS = re.compile(r"(?i:replicas|seconds|threshold|limit|utilization)$|^(?:runAs|fsGroup|minAv|maxUn|maxS|parall)")
_BY_FIELD: Mapping[str, Plain] = {
    "cpu": "100m",
    **dict.fromkeys(("memory", "storage", "ephemeral-storage", "sizeLimit"), "1Gi"),
    "nodePort": None,
    "imagePullPolicy": None,
    "type": None,
    "loadBalancerIP": None,
    "clusterIP": None,
    "schedule": "0 0 * * *",
    "cidr": "0.0.0.0/0",
    "ip": "192.0.2.1",
    "maxReplicas": 10,
}
_SPARED_BY_FLUX = re.compile(r"kustomize\.toolkit\.fluxcd\.io/substitute:\s*[\"']?disabled")
_COMMENT = re.compile(r"(?:^|\s)#.*", re.MULTILINE)
_NAMED = 8


def made_up(name: str) -> str:
    return f"unset-{re.sub(r'[^a-z0-9]+', '-', name.lower()).strip('-')[:20].rstrip('-')}"


def is_made_up(text: str) -> bool:
    return text.startswith("unset-") and bool(MADE_UP.fullmatch(text))


def has_placeholder(text: str) -> bool:
    """Whether a pipeline, a plugin or a secrets tool is meant to replace it, or a ``${NAME}`` in it."""
    whole = text.strip()
    in_any_style = any(style.fullmatch(whole) for style in (PLACEHOLDER, _IN_OTHER_STYLES, _OF_SECRETS_TOOLS))
    return in_any_style or any(found[1] for found in PLACEHOLDER.finditer(text))


def substituted(variables: Mapping[str, str], text: str, *, as_flux: bool = False) -> str:
    """One document. Flux also takes defaults, reads ``$$`` as ``$``, and leaves a name without braces alone."""
    if as_flux and _SPARED_BY_FLUX.search(text):
        return text

    def value(found: re.Match[str]) -> str:
        given = None if as_flux and found[3] else variables.get(found[1] or found[3], found[2] if as_flux else None)
        return found[0] if given is None or "\n" in given else given

    text = PLACEHOLDER.sub(value, text)
    if variables and not as_flux:
        text = _IN_OTHER_STYLES.sub(lambda found: variables.get(found[found.lastindex or 0], found[0]), text)
    return text.replace("$${", "${") if as_flux else text


def undefined_for_flux(variables: Mapping[str, str], text: str) -> set[str]:
    """The names in one document that have neither a value nor a default."""
    if _SPARED_BY_FLUX.search(text):
        return set()
    used = PLACEHOLDER.finditer(_COMMENT.sub("", text))
    return {found[1] for found in used if found[1] and found[2] is None} - variables.keys()


def with_made_up_values(found: ManifestSet) -> ManifestSet:
    """Changes the objects' data. It gets one remark that names all variables."""
    read = []
    guessed = {}
    names = dict[str, None]()
    first = None
    for manifest in found.read:
        is_filled = manifest.id.kind != "CustomResourceDefinition"
        fields = list(_fill(manifest.data, (), names, any_style=not is_custom(manifest.id))) if is_filled else []
        read.append(_with_current_id(manifest) if fields else manifest)
        if fields:
            guessed[read[-1].id] = tuple(fields)
            first = first or (manifest.locate(*fields[0]) if names else None)
    if first is None:
        return replace(found, around=found.around | Beyond(guessed=guessed))
    listed = ", ".join(sorted(names)[:_NAMED])
    if len(names) > _NAMED:
        listed += f" and {len(names) - _NAMED} more"
    message = f"no value is known for {listed}: the fields that have them are not checked"
    remark = Unread(
        UnreadCause.UNAVAILABLE, first, message, f"--set {min(names)}=VALUE, once for each", part="variables"
    )
    return replace(found, read=read, ignored=[*found.ignored, remark], around=found.around | Beyond(guessed=guessed))


def _fill(data: Plain, path: FieldPath, names: dict[str, None], *, any_style: bool) -> Iterator[FieldPath]:
    members = data.items() if isinstance(data, dict) else enumerate(data) if isinstance(data, list) else ()
    for key, written in members:
        value = written
        if any_style and isinstance(written, str) and key not in _OF_PROGRAMS:
            value = _IN_OTHER_STYLES.sub(
                lambda match: f"${{{re.sub('[ -]', '_', match[match.lastindex or 0])}}}", written
            )
        if isinstance(value, str) and "$" in value and (used := list(PLACEHOLDER.finditer(value))):
            if key == "value" and "env" in path and any((match[1] or "").isupper() for match in used):
                yield (*path, key)  # it stays, but the program may not start with it
            elif key not in _OF_PROGRAMS and " " not in value:
                names.update((match[1] or match[3], None) for match in used)
                data[key] = _stand_in(str(key), value, used[0])  # type: ignore[index]  # the key is one of its own
                yield (*path, key)
        elif key not in _OF_PROGRAMS:
            yield from _fill(value, (*path, key), names, any_style=any_style)


def _stand_in(key: str, text: str, first: re.Match[str]) -> Plain:
    if key in _PORTS:
        return 61000 + zlib.crc32((first[1] or first[3]).encode()) % 10
    if key in _BY_FIELD:
        return _BY_FIELD[key]
    if _COUNTS.search(key):
        return 1
    filled = PLACEHOLDER.sub(lambda match: match[2] or made_up(match[1] or match[3]), text)
    return f"/{filled}" if key in {"path", "mountPath"} and text.startswith("$") else filled


def _with_current_id(manifest: Manifest) -> Manifest:
    name, namespace = (at(manifest.data, "metadata", key) for key in ("name", "namespace"))
    known = replace(manifest.id, name=str(name or manifest.id.name), namespace=str(namespace or ""))
    return replace(manifest, id=known)
