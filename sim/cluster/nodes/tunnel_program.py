"""Joins each client of a Unix socket with a connection that the agent has made to its TCP port: ``PATH PORT``.

The agent begins with ``OFFER`` of the environment, and gets ``ANSWER`` once there is a client. Standard library only.
"""

from __future__ import annotations

import hmac
import os
import signal
import socket
import sys
import threading
from contextlib import suppress
from pathlib import Path

_OFFER_TIMEOUT_S = 30.0
_CHUNK_BYTES = 1 << 18


def _pass_on(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while content := source.recv(_CHUNK_BYTES):
            target.sendall(content)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _serve(agent: socket.socket, clients: socket.socket) -> None:
    offer = os.environb[b"OFFER"]
    with agent, suppress(OSError):
        agent.settimeout(_OFFER_TIMEOUT_S)
        if not hmac.compare_digest(agent.recv(len(offer)), offer):
            return
        agent.settimeout(None)
        agent.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with clients.accept()[0] as client:
            agent.sendall(os.environb[b"ANSWER"])
            requests = threading.Thread(target=_pass_on, args=(client, agent), daemon=True)
            requests.start()
            _pass_on(agent, client)
            requests.join()


def main(path: str, port: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # process 1 has no default handlers
    Path(path).unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as clients, socket.create_server(("", int(port))) as agents:
        clients.bind(path)
        clients.listen(256)
        while True:
            threading.Thread(target=_serve, args=(agents.accept()[0], clients), daemon=True).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
