"""The reserved image ``sim/stand-in``: it lets a manifest whose own image is not at hand become ready. Pure.

It ignores the container's command and hooks, and answers 200 on each declared or probed TCP port. Where a container is
meant to end (an init container, a Job), it ends at once with success.
"""

from __future__ import annotations

from sim.backends.images.reference import short_reference
from sim.backends.kubernetes.node.pod_spec import init_containers, port_number, sidecars
from sim.backends.kubernetes.resources import Object

STAND_IN = "sim/stand-in"
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")
_BUSYBOX = "/bin/busybox"
# The request is read first, because closing a socket with unread input resets the connection.
_ANSWER = (
    'while read -r -t 1 line && [ "${#line}" -gt 1 ]; do :; done; '
    r"printf 'HTTP/1.1 200 OK\r\nContent-Length: 9\r\nConnection: close\r\n\r\nstand-in\n'"
)
_LISTEN = (
    f"trap 'exit 0' TERM INT; answer=$1; shift; echo \"{STAND_IN} answers 200 on the ports: $*\"; "
    f'for port; do {_BUSYBOX} nc -ll -p "$port" -e {_BUSYBOX} sh -c "$answer" & done; '
    f"{_BUSYBOX} sleep 2147483647 & wait $!"
)


def is_stand_in(reference: str) -> bool:
    """With any tag, because a kustomization that replaces only the name keeps the tag."""
    return short_reference(reference).partition("@")[0].partition(":")[0] == STAND_IN


def as_run(pod: Object, container: Object) -> Object:
    """The container as the node runs and probes it: unchanged unless its image is the stand-in."""
    if not is_stand_in(container["image"]):
        return container
    kept = {key: value for key, value in container.items() if key not in {*_PROBES, "args", "lifecycle"}}
    restarted = pod["spec"].get("restartPolicy", "Always") == "Always" and container not in init_containers(pod)
    if not restarted and container not in sidecars(pod):
        return kept | {"command": [_BUSYBOX, "echo", f"{STAND_IN} has done nothing"]}
    ports = {one["containerPort"] for one in container.get("ports", ()) if one.get("protocol", "TCP") == "TCP"}
    for kind in _PROBES:
        probe = container.get(kind, {})
        action = probe.get("httpGet") or probe.get("tcpSocket") or probe.get("grpc")
        if action and (port := port_number(container, action["port"])):
            ports.add(port)
            timing = {key: value for key, value in probe.items() if not isinstance(value, dict)}
            kept[kind] = timing | {"tcpSocket": {"port": port}}
    return kept | {"command": [_BUSYBOX, "sh", "-c", _LISTEN, STAND_IN, _ANSWER, *map(str, sorted(ports))]}
