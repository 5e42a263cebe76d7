"""Pods run on the user's own machine and never get access to it: what is refused, and what is replaced. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from sim.backends.kubernetes.node.pod_spec import CannotStartError, all_containers
from sim.backends.kubernetes.resources import Object

# The engine's default set, and IPC_LOCK. Not NET_ADMIN: policies are enforced in the pod's own packet filter.
_CAPABILITIES = frozenset(
    {"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "IPC_LOCK", "KILL", "MKNOD", "NET_BIND_SERVICE"}
    | {"NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"}
)
# Those that the Pod Security Standards call safe.
_SYSCTLS = frozenset(
    {"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports"}
    | {"net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout"}
    | {"net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time"}
    | {"net.ipv4.tcp_rmem", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem"}
)


def refuse_privileged(container: Object) -> None:
    """Raises CannotStartError. Nothing harmless could stand in for it."""
    if container.get("securityContext", {}).get("privileged"):
        raise CannotStartError(
            "privileged containers are refused, because this node is your own machine: "
            "remove securityContext.privileged with a patch"
        )


def granted_capabilities(container: Object) -> list[str]:
    return [name for name in capabilities(container, "add") if name in _CAPABILITIES]


def capabilities(container: Object, change: str) -> list[str]:
    """``change`` is ``add`` or ``drop``."""
    names = container.get("securityContext", {}).get("capabilities", {}).get(change, ())
    return [name.upper().removeprefix("CAP_") for name in names]


def granted_sysctls(pod: Object) -> dict[str, str]:
    return {name: value for name, value in _sysctls(pod).items() if name in _SYSCTLS}


def substitutes(pod: Object) -> Iterator[str]:
    """One sentence for each thing that the pod asks for and does not get."""
    spec = pod["spec"]
    for field, own in (("hostNetwork", "address"), ("hostPID", "process namespace"), ("hostIPC", "IPC namespace")):
        if spec.get(field):
            yield f"{field} is not granted: the pod has its own {own}"
    for volume in spec.get("volumes", ()):
        if "hostPath" in volume:
            yield f'hostPath {volume["hostPath"]["path"]} is not granted: volume "{volume["name"]}" is an empty folder'
    for name in sorted(_sysctls(pod).keys() - _SYSCTLS):
        yield f"sysctl {name} is not set"
    yield from _profiles("the pod", spec.get("securityContext", {}))
    for container in all_containers(pod):
        whose = f'container "{container["name"]}"'
        for port in container.get("ports", ()):
            if port.get("hostPort"):
                yield f"hostPort {port['hostPort']} of {whose} is not opened: use a Service or kubectl port-forward"
        if withheld := [name for name in capabilities(container, "add") if name not in _CAPABILITIES]:
            yield f"{whose} runs without the capabilities {', '.join(withheld)}"
        yield from _profiles(whose, container.get("securityContext", {}))


def _sysctls(pod: Object) -> dict[str, str]:
    return {one["name"]: one["value"] for one in pod["spec"].get("securityContext", {}).get("sysctls", ())}


def _profiles(whose: str, context: Object) -> Iterator[str]:
    for field in ("seccompProfile", "appArmorProfile"):
        if context.get(field, {}).get("type", "RuntimeDefault") != "RuntimeDefault":
            yield f"{field} of {whose} is not applied: the engine's default is"
    if context.get("procMount") == "Unmasked":
        yield f"procMount of {whose} is not applied: /proc stays masked"
