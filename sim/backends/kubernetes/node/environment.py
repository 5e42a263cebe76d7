"""A container's environment variables and the downward API, by the kubelet's rules. Pure."""

from __future__ import annotations

import base64
import json
import math
import re
from collections.abc import Callable, Iterable, Mapping

from sim.backends.kubernetes.node.pod_spec import ALLOCATABLE, CannotStartError, all_containers, quantity, resource
from sim.backends.kubernetes.resources import Object, name_of, namespace_of
from sim.topology.plan.model import LOOPBACK

SECRET, CONFIG_MAP = "Secret", "ConfigMap"
Lookup = Callable[[str, str], Object | None]
"""Finds a Secret or ConfigMap of the pod's namespace by kind and name."""

_REFERENCE = re.compile(r"\$\$|\$\(([^)]*)\)")
_SUBSCRIPT = re.compile(r"metadata\.(labels|annotations)\['(.*)'\]")


def environment(
    pod: Object, container: Object, address: str, lookup: Lookup, services: Iterable[Object]
) -> dict[str, str]:
    """Raises CannotStartError when a Secret, a ConfigMap or a key is missing and not optional."""
    found = service_variables(pod, services)
    for source in container.get("envFrom", ()):
        kind, reference = (
            (SECRET, source["secretRef"]) if "secretRef" in source else (CONFIG_MAP, source["configMapRef"])
        )
        data = contents(lookup, kind, reference["name"], optional=reference.get("optional", False), binary=False)
        found |= {source.get("prefix", "") + key: value.decode(errors="replace") for key, value in data.items()}
    for variable in container.get("env", ()):
        if "valueFrom" not in variable:
            found[variable["name"]] = expanded(variable.get("value", ""), found)
        elif (value := _value_from(pod, container, address, lookup, variable["valueFrom"])) is not None:
            found[variable["name"]] = value
    return found


def expanded(text: str, variables: Mapping[str, str]) -> str:
    """``$(NAME)`` becomes its value if it has one, and ``$$`` becomes ``$``."""
    return _REFERENCE.sub(lambda match: "$" if match[1] is None else variables.get(match[1], match[0]), text)


def contents(lookup: Lookup, kind: str, name: str, *, optional: bool, binary: bool = True) -> dict[str, bytes]:
    """``binary``: with a ConfigMap's binaryData, which volumes have and variables do not."""
    found = lookup(kind, name)
    if found is None:
        if optional:
            return {}
        raise CannotStartError(f'{kind.lower()} "{name}" not found')
    if kind == SECRET:
        return {key: base64.b64decode(value or "") for key, value in found.get("data", {}).items()}
    encoded = found.get("binaryData", {}) if binary else {}
    texts = {key: value.encode() for key, value in found.get("data", {}).items()}
    return texts | {key: base64.b64decode(value or "") for key, value in encoded.items()}


def downward_value(pod: Object, container: Object | None, address: str, source: Object) -> str:
    """The value of a ``fieldRef`` or ``resourceFieldRef``."""
    if "fieldRef" in source:
        return _field(pod, address, source["fieldRef"]["fieldPath"])
    if "resourceFieldRef" not in source:
        raise CannotStartError(f"this node does not support valueFrom.{', '.join(source)}")
    reference = source["resourceFieldRef"]
    if name := reference.get("containerName"):
        container = next((one for one in all_containers(pod) if one["name"] == name), None)
    if container is None:
        raise CannotStartError(f'container "{name}" not found')
    kind, _, what = reference["resource"].partition(".")
    amount = resource(container, kind, what) or quantity(ALLOCATABLE.get(what, "0") if kind == "limits" else "0")
    return str(math.ceil(amount / (quantity(reference.get("divisor", "1")) or 1)))


def service_variables(pod: Object, services: Iterable[Object]) -> dict[str, str]:
    """The variables of the API server's Service and, unless the pod declines them, of those in its namespace."""
    linked = pod["spec"].get("enableServiceLinks", True)
    found: dict[str, str] = {}
    for service in services:
        is_api = (namespace_of(service), name_of(service)) == ("default", "kubernetes")
        address, ports = service["spec"].get("clusterIP", "None"), service["spec"].get("ports")
        if address != "None" and ports and (is_api or (linked and namespace_of(service) == namespace_of(pod))):
            found |= _links(_variable_name(name_of(service)), address, ports)
    return found


def _links(prefix: str, address: str, ports: list[Object]) -> dict[str, str]:
    found = {f"{prefix}_SERVICE_HOST": address, f"{prefix}_SERVICE_PORT": str(ports[0]["port"])}
    for port in ports:
        number, protocol = str(port["port"]), port.get("protocol", "TCP").lower()
        url, link = f"{protocol}://{address}:{number}", f"{prefix}_PORT_{number}_{protocol.upper()}"
        found.setdefault(f"{prefix}_PORT", url)
        found |= {link: url, f"{link}_PROTO": protocol, f"{link}_PORT": number, f"{link}_ADDR": address}
        if "name" in port:
            found[f"{prefix}_SERVICE_PORT_{_variable_name(port['name'])}"] = number
    return found


def _variable_name(name: str) -> str:
    return name.upper().replace("-", "_")


def _value_from(pod: Object, container: Object, address: str, lookup: Lookup, source: Object) -> str | None:
    for field, kind in (("secretKeyRef", SECRET), ("configMapKeyRef", CONFIG_MAP)):
        if reference := source.get(field):
            name, key, optional = reference["name"], reference["key"], reference.get("optional", False)
            value = contents(lookup, kind, name, optional=optional, binary=False).get(key)
            if value is None and not optional:
                raise CannotStartError(f"couldn't find key {key} in {kind} {namespace_of(pod)}/{name}")
            return None if value is None else value.decode(errors="replace")
    return downward_value(pod, container, address, source)


def _field(pod: Object, address: str, path: str) -> str:
    if match := _SUBSCRIPT.fullmatch(path):
        return str(pod["metadata"].get(match[1], {}).get(match[2], ""))
    part, _, field = path.partition(".")
    if part == "status":
        return address if field.startswith("podIP") else LOOPBACK
    if field in {"labels", "annotations"}:
        return "\n".join(f"{key}={json.dumps(value)}" for key, value in sorted(pod[part].get(field, {}).items()))
    return str(pod[part].get(field, ""))
