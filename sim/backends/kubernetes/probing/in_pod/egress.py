"""Shows from inside a pod that its egress is blocked. Arguments: ``listen`` or ``check``, and those of that function.

The listener is outside of the pod's namespace. Policies let pods reach one of its two ports, which shows that it is
there. The other stands for everything else.
"""

from __future__ import annotations

import select
import socket
import sys
import time
from contextlib import ExitStack

_ATTEMPTS = 3
"""At the same time: one packet may simply get lost."""
_BLOCKED_S = 0.5
_CONNECTS_S = 2.0


def listen(open_port: str, blocked_port: str) -> None:
    servers = [socket.create_server(("", int(each)), backlog=1024) for each in (blocked_port, open_port)]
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
        for each in trying:
            each.settimeout(0)
            each.connect_ex((address, port))
        ends_s = time.monotonic() + _BLOCKED_S
        while trying and (ended := select.select([], trying, [], max(0.0, ends_s - time.monotonic()))[1]):
            if any(_has_a_peer(each) for each in ended):
                return True
            trying = [each for each in trying if each not in ended]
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


def check(address: str, open_port: str, blocked_port: str, deadline_s: str) -> None:
    """A network plug-in may apply policies to a new pod only after a while."""
    ends_s = time.monotonic() + float(deadline_s)
    while why := _obstacle(address, int(open_port), int(blocked_port)):
        if time.monotonic() > ends_s:
            sys.exit(why)
        time.sleep(0.2)


if __name__ == "__main__":
    if sys.argv[1] == "listen":
        listen(*sys.argv[2:])
    else:
        check(*sys.argv[2:])
