"""Translates a pod's spec into the engine's options for its pause container and each of its containers. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.cluster import CLUSTER_DOMAIN, Cluster
from sim.backends.kubernetes.node import host_access
from sim.backends.kubernetes.node.environment import expanded
from sim.backends.kubernetes.node.pod_spec import CannotStartError, resource, uid_of
from sim.backends.kubernetes.resources import Object, name_of, namespace_of
from sim.topology.plan.model import LOOPBACK

ADDRESS = "sim.address"
"""A label of the pause container."""

_LOGS = {"Type": "json-file", "Config": {"max-size": "10m", "max-file": "2"}}
_LONGEST_HOSTNAME = 63
_CPU_PERIOD_US = 100_000
_LEAST_QUOTA_US = 1000
_SHARES_PER_CORE, _MOST_SHARES = 1024, 262_144
_LEAST_SHARES = 1024
"""The engine's default. With a kubelet's 2, every other container of the machine would starve the pods."""
_LEAST_MEMORY_BYTES = 6 * 2**20  # the engine refuses less
# Only for the command that prepares the pod's volumes as root. The pause process is not root, and has none of them.
_VOLUME_CAPABILITIES = ("CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID")


@dataclass(frozen=True, slots=True)
class Image:
    """An image in the engine. ``reference`` is its name there, which may differ from the manifest's."""

    reference: str
    id: str
    user: str = ""


def pause_options(cluster: Cluster, pod: Object, address: str, mounts: Sequence[Object]) -> Object:
    spec = pod["spec"]
    hostname = spec.get("hostname") or name_of(pod)[:_LONGEST_HOSTNAME].rstrip("-.")
    hosts = [f"{name}:{alias['ip']}" for alias in spec.get("hostAliases", ()) for name in alias.get("hostnames", ())]
    if subdomain := spec.get("subdomain"):
        # One line with both names, before the engine's own: `hostname -f` takes the first name of the first match.
        full_name = f"{hostname}.{subdomain}.{namespace_of(pod)}.svc.{CLUSTER_DOMAIN}"
        hosts.insert(0, f"{full_name} {hostname}:{address}")
        hostname = full_name if spec.get("setHostnameAsFQDN") else hostname
    return {
        "Image": cluster.pause_image,
        "Hostname": hostname,
        "Labels": pod_labels(cluster, pod) | {ADDRESS: address},
        "NetworkingConfig": {"EndpointsConfig": {cluster.network: {"IPAMConfig": {"IPv4Address": address}}}},
        "HostConfig": {
            "NetworkMode": cluster.network,
            "IpcMode": "shareable",
            "Dns": [LOOPBACK],
            "ExtraHosts": hosts,
            "Sysctls": host_access.granted_sysctls(pod),
            "Mounts": list(mounts),
            "CapDrop": ["ALL"],
            "CapAdd": list(_VOLUME_CAPABILITIES) if mounts else [],
            "SecurityOpt": [] if mounts else ["no-new-privileges"],  # it would deny that command its capabilities
            "LogConfig": {"Type": "none"},
        },
    }


def container_options(
    pod: Object,
    container: Object,
    image: Image,
    *,
    pause_id: str,
    variables: Mapping[str, str],
    mounts: Sequence[Object],
    labels: Mapping[str, str],
) -> Object:
    """Raises CannotStartError for a container that is privileged, or would be root against its own rule."""
    host_access.refuse_privileged(container)
    security = pod["spec"].get("securityContext", {}) | container.get("securityContext", {})
    groups = [*security.get("supplementalGroups", ()), *([security["fsGroup"]] if "fsGroup" in security else ())]
    pause = f"container:{pause_id}"
    return {
        "Image": image.id,
        # An entry point of the manifest also discards the image's arguments, in the engine as in Kubernetes.
        "Entrypoint": [expanded(word, variables) for word in container.get("command", ())] or None,
        "Cmd": [expanded(word, variables) for word in container.get("args", ())] or None,
        "Env": [f"{name}={value}" for name, value in variables.items()],
        "WorkingDir": container.get("workingDir", ""),
        "User": _user(security, image),
        "OpenStdin": container.get("stdin", False),
        "StdinOnce": container.get("stdinOnce", False),
        "Tty": container.get("tty", False),
        "Healthcheck": {"Test": ["NONE"]},
        "Labels": dict(labels),
        "HostConfig": {
            "NetworkMode": pause,
            "IpcMode": pause,
            "PidMode": pause if pod["spec"].get("shareProcessNamespace") else "",
            "Mounts": list(mounts),
            "GroupAdd": [str(group) for group in groups],
            "ReadonlyRootfs": security.get("readOnlyRootFilesystem", False),
            "CapAdd": host_access.granted_capabilities(container),
            "CapDrop": host_access.capabilities(container, "drop"),
            "SecurityOpt": [] if security.get("allowPrivilegeEscalation", True) else ["no-new-privileges"],
            "LogConfig": _LOGS,
            **_resources(container),
        },
    }


def pod_labels(cluster: Cluster, pod: Object) -> dict[str, str]:
    return cluster.labels() | {naming.POD_UID: uid_of(pod), naming.NODE: pod["spec"]["nodeName"]}


def _user(security: Object, image: Image) -> str:
    user = str(security.get("runAsUser", image.user.partition(":")[0] or 0))
    if security.get("runAsNonRoot"):
        if user in {"0", "root"}:
            raise CannotStartError("container has runAsNonRoot and would run as root")
        if not user.isdigit():
            raise CannotStartError(
                f"container has runAsNonRoot and image has non-numeric user ({user}), cannot verify user is non-root"
            )
    if "runAsGroup" in security:
        return f"{user}:{security['runAsGroup']}"
    return user if "runAsUser" in security else image.user


def _resources(container: Object) -> Object:
    shares = int(resource(container, "requests", "cpu") * _SHARES_PER_CORE)
    options = {"CpuShares": min(max(shares, _LEAST_SHARES), _MOST_SHARES)}
    if cores := resource(container, "limits", "cpu"):
        # As a quota: the engine refuses a number of cores above the machine's.
        options |= {"CpuPeriod": _CPU_PERIOD_US, "CpuQuota": max(int(cores * _CPU_PERIOD_US), _LEAST_QUOTA_US)}
    if memory_bytes := int(resource(container, "limits", "memory")):
        # No additional swap: a container that exceeds its limit is killed.
        options |= dict.fromkeys(("Memory", "MemorySwap"), max(memory_bytes, _LEAST_MEMORY_BYTES))
    return options
