"""Collects facts about the engine and its host for ``sim doctor``, without changing either."""

from __future__ import annotations

import platform
import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.engine import labels
from sim.engine.connection import EngineAddress, find_engine, product_of
from sim.engine.doctor.doctor_checks import Check, Facts, Level, judge
from sim.engine.doctor.limit_checks import judge_limits
from sim.engine.on_host import machine
from sim.errors import RigError

if TYPE_CHECKING:
    import docker


def examine() -> tuple[Check, ...]:
    """Run every check. When no engine answers, or it stops answering, return only that problem."""
    try:
        client, address = find_engine()
        facts = gather(client, address)
    except RigError as error:
        found = f"{error.what} {error.evidence}".strip()
        return (Check("engine", Level.PROBLEM, found, error.next_step),)
    from sim.engine.doctor.host_limits import read_limits  # noqa: PLC0415 - these load the engine's library
    from sim.engine.doctor.trial_container import try_containers, try_published_port  # noqa: PLC0415

    return (*judge(facts), try_containers(client), try_published_port(client), *judge_limits(read_limits(client)))


def gather(client: docker.DockerClient, address: EngineAddress) -> Facts:
    """Raises RigError when the engine stops answering during the checks."""
    from docker.errors import DockerException  # noqa: PLC0415 - only with an engine at hand
    from requests.exceptions import RequestException  # noqa: PLC0415

    try:
        return _facts(client, address)
    except (DockerException, RequestException, KeyError) as error:
        raise RigError(
            f"The engine at {address.url} stopped answering.",
            evidence=str(error)[:300],
            next_step="look at its log (journalctl -u docker), start it again: sim doctor --provision",
        ) from error


def _facts(client: docker.DockerClient, address: EngineAddress) -> Facts:
    from sim.engine.host import available_memory_bytes  # noqa: PLC0415 - these load the engine's library
    from sim.engine.host_helper import ask_host, is_helper  # noqa: PLC0415
    from sim.engine.network.subnets import engine_networks, free_subnets, host_routes, subnet_range  # noqa: PLC0415
    from sim.stacks.sweeping import orphans, stacks_present  # noqa: PLC0415

    info: dict[str, Any] = client.info()
    version: dict[str, Any] = client.version()
    local = address.socket is not None and info.get("Name") == platform.node()
    available_bytes, cpus = available_memory_bytes(client)
    root = str(info.get("DockerRootDir") or "/var/lib/docker")
    abandoned = orphans(client)
    running = [container.get("Labels") or {} for container in client.api.containers()]
    disk_free_bytes = ask_host(client, machine.free_disk_bytes)
    if disk_free_bytes is None and local:  # the helper has no image yet
        disk_free_bytes = free_disk_bytes(Path(root))
    return Facts(
        address=address.url,
        found_by=address.found_by,
        product=product_of(version),
        api_version=str(version["ApiVersion"]),
        cpus=cpus,
        memory_bytes=int(info["MemTotal"]),
        available_memory_bytes=available_bytes,
        disk_path=root,
        disk_free_bytes=disk_free_bytes,
        free_subnets=len(free_subnets((*engine_networks(client), *host_routes(client)))),
        subnet_range=str(subnet_range()),
        storage_driver=str(info["Driver"]),
        cgroup_version=str(info.get("CgroupVersion") or "1"),
        local=local,
        remote=address.remote,
        rootless=any("rootless" in option for option in info.get("SecurityOptions") or ()),
        is_in_own_vm=info.get("OperatingSystem") == "Docker Desktop",
        kept_stacks=tuple(sorted(stacks_present(client) - abandoned)),
        orphan_stacks=tuple(sorted(abandoned)),
        foreign_containers=sum(labels.STACK not in found and not is_helper(found) for found in running),
        netem=ask_host(
            client, machine.works_in_new_network, ("tc", "qdisc", "add", "dev", "lo", "root", "netem", "delay", "1ms")
        ),
        nftables=ask_host(client, machine.works_in_new_network, ("nft", "add", "table", "inet", "sim_doctor")),
    )


def free_disk_bytes(root: Path) -> int | None:
    """Free space of the nearest readable parent folder: the engine's own folder is often readable only by root."""
    for folder in (root, *root.parents):
        try:
            return shutil.disk_usage(folder).free
        except OSError:
            continue
    return None
