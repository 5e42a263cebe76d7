"""Two MutatingAdmissionPolicies that let manifests run on these nodes. Pure.

The reserved image ``sim/stand-in`` lets a manifest whose own image is not at hand become ready: it ignores the
container's command and hooks, and answers 200 on each declared or probed TCP port. Where a container is meant to end
(an init container, a Job), it ends at once with success.

An image that is named by its digest gets a tag instead. The engine does not keep the manifest that has this digest.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

from sim.cluster.drilled import STAND_IN, is_stand_in
from sim.cluster.nodes.registry import DIGEST_TAG
from sim.cluster.resources import Object

_VERSION = "admissionregistration.k8s.io/v1beta1"
_LISTS = ("containers", "initContainers")
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
_IS_STAND_IN = f"c.image.matches('^(docker[.]io/)?{STAND_IN}([:@].*)?$')"
_BY_DIGEST = "c.image.contains('@sha256:')"
_GOES_ON = {
    "containers": "object.spec.restartPolicy == 'Always'",
    "initContainers": "c.?restartPolicy.orValue('') == 'Always'",
}
_BUSYBOX = "/bin/busybox"
# The request is read first, because closing a socket with unread input resets the connection.
_ANSWER = (
    'while read -r -t 1 line && [ "${#line}" -gt 1 ]; do :; done; '
    r"printf 'HTTP/1.1 200 OK\r\nContent-Length: 9\r\nConnection: close\r\n\r\nstand-in\n'"
)
# A probe's port may be the name of a declared one, or repeat its number.
_LISTEN = (
    "trap 'exit 0' TERM INT; answer=$1; shift; open=; "
    'for port; do case "$port" in *[!0-9]*) continue;; esac; case "$open " in *" $port "*) continue;; esac; '
    f'open="$open $port"; {_BUSYBOX} nc -ll -p "$port" -e {_BUSYBOX} sh -c "$answer" & done; '
    f'echo "{STAND_IN} answers 200 on the ports:$open"; {_BUSYBOX} sleep 2147483647 & wait $!'
)


def admission_policies() -> list[Object]:
    tag = f"c.image.split('@')[0].find('^(.*/)?[^:/]*') + ':{DIGEST_TAG}' + c.image.split('@sha256:')[1]"
    return [
        *_policy("sim-image-digests", _BY_DIGEST, [_each(of, _BY_DIGEST, "replace", "image", tag) for of in _LISTS]),
        *_policy("sim-stand-in", _IS_STAND_IN, [patch for of in _LISTS for patch in _as_stand_in(of)]),
    ]


def needs_admission(pod: Object) -> bool:
    """Whether the policies would change a new pod like this one."""
    images = [container["image"] for of in _LISTS for container in pod["spec"].get(of, ())]
    return any("@sha256:" in image or is_stand_in(image) for image in images)


def _as_stand_in(of: str) -> Iterator[str]:
    def where(condition: str, op: str, field: str, value: str = "") -> str:
        return _each(of, f"{_IS_STAND_IN} && {condition}", op, field, value)

    for field in ("args", "lifecycle"):
        yield where(f"has(c.{field})", "remove", field)
    for probe in _PROBES:
        yield where(f"c.?{probe}.?exec.hasValue()", "remove", probe)
        for action in ("httpGet", "grpc"):
            acts = f"c.?{probe}.?{action}.hasValue()"
            yield where(acts, "add", f"{probe}/tcpSocket", f"{{'port': c.{probe}.{action}.port}}")
            yield where(acts, "remove", f"{probe}/{action}")
    declared = "(has(c.ports) ? c.ports.filter(p, p.protocol == 'TCP').map(p, string(p.containerPort)) : [])"
    probed = (f"(c.?{probe}.?tcpSocket.hasValue() ? [string(c.{probe}.tcpSocket.port)] : [])" for probe in _PROBES)
    listening = " + ".join((json.dumps([_BUSYBOX, "sh", "-c", _LISTEN, STAND_IN, _ANSWER]), declared, *probed))
    ending = json.dumps([_BUSYBOX, "echo", f"{STAND_IN} has done nothing"])
    yield where("true", "add", "command", f"{_GOES_ON[of]} ? {listening} : {ending}")


def _each(of: str, condition: str, op: str, field: str, value: str) -> str:
    """One JSON patch for each container ``c`` of that list that meets the condition."""
    patch = f"op: '{op}', path: '/spec/{of}/' + string(i) + '/{field}'" + (f", value: {value}" if value else "")
    return f"has(object.spec.{of}) ? object.spec.{of}.transformList(i, c, {condition}, JSONPatch{{{patch}}}) : []"


def _policy(name: str, condition: str, patches: Sequence[str]) -> list[Object]:
    concerned = " || ".join(f"(has(object.spec.{of}) && object.spec.{of}.exists(c, {condition}))" for of in _LISTS)
    pods = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    spec = {
        "matchConstraints": {"resourceRules": [pods]},
        "matchConditions": [{"name": "concerned", "expression": concerned}],
        "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": patch}} for patch in patches],
    }
    named = {"apiVersion": _VERSION, "metadata": {"name": name}}
    return [
        named | {"kind": "MutatingAdmissionPolicy", "spec": spec},
        named | {"kind": "MutatingAdmissionPolicyBinding", "spec": {"policyName": name}},
    ]
