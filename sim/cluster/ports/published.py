"""Gives a pod's port a port on loopback, as a stack's servers have.

The engine publishes ports only when a container starts. So a container has spare ones, and its packet filter leads each
to a pod: no process of sim's copies the data. When all are given out, a larger container is added.
"""

from __future__ import annotations

import json
from collections.abc import Sequence

import docker
from docker.errors import DockerException

from sim.cluster.cluster import MACHINE_HOST, PORT_HOSTS, Cluster
from sim.cluster.ports.containers import local_ports_of, start_with_ports
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.engine.container.exec_stream import stream_command
from sim.engine.images.recipe import short_key
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.support.locks import wait_for_lock
from sim.support.whole_files import replace_file
from sim.topology.plan.model import LOOPBACK

_SIZES = dict(zip(PORT_HOSTS, (8, 40, 80, 256), strict=True))
_FIRST_PORT = 1024
_SLOTS = [(host, _FIRST_PORT + number) for host, size in _SIZES.items() for number in range(size)]
_SYSCTLS = {
    "net.ipv4.ip_forward": "1",
    "net.ipv4.conf.all.send_redirects": "0",
    "net.ipv4.conf.default.send_redirects": "0",
}

Slots = dict[str, int]
"""``address:port`` → its index in ``_SLOTS``; the least recently used first."""


def published_endpoint(client: docker.DockerClient, cluster: Cluster, address: str, port: int) -> Endpoint:
    """Returns where this machine reaches that port of a pod. Raises RigError."""
    return published_endpoints(client, cluster, [Endpoint(address, port)])[0]


def published_endpoints(client: docker.DockerClient, cluster: Cluster, targets: Sequence[Endpoint]) -> list[Endpoint]:
    """Returns where this machine reaches these ports of pods. All processes of sim share them. Raises RigError."""
    if not cluster.publishes_ports or not targets:
        return list(targets)
    file = cluster.folder / "ports.json"
    try:
        with wait_for_lock(file.with_suffix(".lock")):
            saved = json.loads(file.read_text()) if file.exists() else {"slots": {}, "applied": {}}
            slots = with_slots_for(saved["slots"], targets)
            wanted = [_SLOTS[slots[str(target)]] for target in targets]
            hosts = {host for host, _ in wanted}
            local = {host: _bring_up_to_date(client, cluster, host, slots, saved["applied"]) for host in hosts}
            replace_file(file, json.dumps({**saved, "slots": slots}).encode())
            return [Endpoint(LOOPBACK, local[host][port]) for host, port in wanted]
    except (DockerException, OSError, KeyError) as error:
        what = f"No port on loopback could be led to {targets[0]}."
        raise RigError(what, evidence=engine_message(error), next_step="sim cluster status") from error


def with_slots_for(slots: Slots, targets: Sequence[Endpoint]) -> Slots:
    """Gives each new target a free slot, or else the one that has not been asked for the longest."""
    slots = dict(slots)
    for target in map(str, targets):
        if target in slots:
            slots[target] = slots.pop(target)
        else:
            slots[target] = len(slots) if len(slots) < len(_SLOTS) else slots.pop(next(iter(slots)))
    return slots


def _bring_up_to_date(
    client: docker.DockerClient, cluster: Cluster, host: int, slots: Slots, applied: dict[str, str]
) -> dict[int, int]:
    """Returns a container's ports on loopback. ``applied`` has a key of each container's rules in its present run."""
    name = labels.container_name(cluster.id, f"ports-{PORT_HOSTS.index(host) + 1}")
    if not (local := local_ports_of(client, name)):
        ports = range(_FIRST_PORT, _FIRST_PORT + _SIZES[host])
        options = {"command": ["sleep", "infinity"], "stop_signal": "SIGKILL", "sysctls": _SYSCTLS}
        start_with_ports(client, cluster, name, host=host, ports=ports, cap_add=["NET_ADMIN"], **options)
        local = local_ports_of(client, name)
        applied.pop(name, None)
    rules = _rules(cluster, {_SLOTS[index][1]: target for target, index in slots.items() if _SLOTS[index][0] == host})
    key = short_key([rules, str(local)])
    if applied.get(name) != key:
        list(stream_command(client, name, ("nft", rules), {}))
        applied[name] = key
    return local


def _rules(cluster: Cluster, targets: dict[int, str]) -> str:
    """Pods are turned away: what comes from this container passes every NetworkPolicy."""
    leading = "\n".join(f"tcp dport {port} dnat to {target}" for port, target in sorted(targets.items()))
    return f"""table ip sim
        flush table ip sim
        table ip sim {{
          chain arriving {{
            type nat hook prerouting priority dstnat;
            ip saddr {cluster.subnet} ip saddr != {cluster.address(MACHINE_HOST)} drop
            {leading}
          }}
          chain passing {{ type filter hook forward priority filter; policy drop; ct status dnat accept; }}
          chain leaving {{ type nat hook postrouting priority srcnat; ct status dnat masquerade; }}
        }}"""
