"""Shows from inside a pod that its egress is blocked. Arguments: ``listen`` or ``check``, and those of that function.

The listener is outside of the pod's namespace. Policies let pods reach one of its two ports, which shows that it is
there. The other stands for everything else. NetworkPolicies cover only one interface, so the pod must have no other.
"""

from __future__ import annotations

import fcntl
import select
import socket
import struct
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

SECOND_INTERFACE_EXIT_CODE = 70
_ATTEMPTS = 3
"""At the same time: one packet may simply get lost."""
_BLOCKED_S = 0.5
_CONNECTS_S = 2.0
_FALLBACK_TUNNELS = ("tunl0", "sit0", "gre0", "gretap0", "erspan0", "ip_vti0", "ip6_vti0", "ip6tnl0", "ip6gre0")
"""The kernel adds these to every network namespace once their modules are loaded."""
_SIOCGIFFLAGS, _SIOCGIFADDR = 0x8913, 0x8915
_IFF_UP = 0x1
_IPV6_ADDRESSES = Path("/proc/net/if_inet6")


class Interface(NamedTuple):
    name: str
    is_up: bool
    has_address: bool


def listen(open_port: str, blocked_port: str) -> None:
    servers = [socket.create_server(("", int(port)), backlog=1024) for port in (blocked_port, open_port)]
    while True:
        for server in select.select(servers, [], [])[0]:
            server.accept()[0].close()


def _connects(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), _CONNECTS_S).close()
    except OSError:
        return False
    return True


def _leaks(address: str, port: int) -> bool:
    with ExitStack() as closing:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        trying = [closing.enter_context(socket.socket(family)) for _ in range(_ATTEMPTS)]
        for attempt in trying:
            attempt.settimeout(0)
            attempt.connect_ex((address, port))
        ends_s = time.monotonic() + _BLOCKED_S
        while trying and (ended := select.select([], trying, [], max(0.0, ends_s - time.monotonic()))[1]):
            if any(_has_a_peer(attempt) for attempt in ended):
                return True
            trying = [attempt for attempt in trying if attempt not in ended]
    return False


def _has_a_peer(connection: socket.socket) -> bool:
    try:
        connection.getpeername()
    except OSError:
        return False
    return True


def _obstacle(address: str, open_port: int, blocked_port: int) -> str:
    if not _connects(address, open_port):
        return "it cannot reach the port that the policies allow, so nothing is proved"
    if _leaks(address, blocked_port):
        return "it connected to a port that no policy allows"
    return "" if _connects(address, open_port) else "the listener went away"


def _interfaces() -> list[Interface]:
    with_ipv6 = _IPV6_ADDRESSES.read_text(encoding="ascii").split() if _IPV6_ADDRESSES.exists() else []
    return [
        Interface(name, is_up=_is_up(name), has_address=name in with_ipv6 or _has_ipv4_address(name))
        for _, name in socket.if_nameindex()
    ]


def _query(request: int, interface: str) -> bytes:
    """The kernel's ``struct ifreq`` for that ioctl. Raises OSError."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as handle:
        return fcntl.ioctl(handle, request, struct.pack("40s", interface.encode()))


def _is_up(interface: str) -> bool:
    (flags,) = struct.unpack_from("H", _query(_SIOCGIFFLAGS, interface), offset=16)
    return bool(flags & _IFF_UP)


def _has_ipv4_address(interface: str) -> bool:
    try:
        _query(_SIOCGIFADDR, interface)
    except OSError:
        return False
    return True


def outward_interfaces(interfaces: list[Interface]) -> list[str]:
    """The names of those by which a packet might leave the pod."""
    return [interface.name for interface in interfaces if interface.name != "lo" and not _is_idle_tunnel(interface)]


def _is_idle_tunnel(interface: Interface) -> bool:
    return interface.name in _FALLBACK_TUNNELS and not (interface.is_up and interface.has_address)


def _require_one_interface() -> None:
    names = outward_interfaces(_interfaces())
    if len(names) > 1:
        sys.stderr.write(f"it has the network interfaces {', '.join(names)}\n")
        sys.exit(SECOND_INTERFACE_EXIT_CODE)


def check(address: str, open_port: str, blocked_port: str, deadline_s: str) -> None:
    """Returns once egress is blocked, or else exits. A network plug-in may apply policies to a new pod late."""
    _require_one_interface()
    ends_s = time.monotonic() + float(deadline_s)
    while why := _obstacle(address, int(open_port), int(blocked_port)):
        if time.monotonic() > ends_s:
            sys.exit(why)
        time.sleep(0.2)
    _require_one_interface()  # one may have been added meanwhile


if __name__ == "__main__":
    if sys.argv[1] == "listen":
        listen(*sys.argv[2:])
    else:
        check(*sys.argv[2:])
