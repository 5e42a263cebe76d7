"""Opens sim's connections from inside the cluster. It listens on its pod's loopback, which only a port-forward reaches.

A connection begins with the line ``join ADDRESS PORT``, and is then joined with one to there. Or it has any number of
lines ``try ADDRESS PORT``, each answered by a line with the reason why no connection could be opened.
"""

from __future__ import annotations

import socket
import struct
import sys
import threading
from contextlib import suppress

_JOIN_S, _TRY_S = 5.0, 1.0
_CHUNK_BYTES = 1 << 16
_RESET_ON_CLOSE = struct.pack("ii", 1, 0)


def _pass_on(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(_CHUNK_BYTES):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def _refusal(address: str, port: int) -> str:
    try:
        with socket.create_connection((address, port), _TRY_S) as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_ON_CLOSE)
    except OSError as error:
        return error.strerror or str(error)
    return ""


def _serve(client: socket.socket) -> None:
    with client, client.makefile("rb", buffering=0) as lines, suppress(OSError, ValueError):
        for line in lines:
            verb, address, port = line.decode().split()
            if verb == "join":
                with socket.create_connection((address, int(port)), _JOIN_S) as server:
                    server.settimeout(None)
                    threading.Thread(target=_pass_on, args=(client, server), daemon=True).start()
                    _pass_on(server, client)
                return
            client.sendall(f"{_refusal(address, int(port))}\n".encode())


if __name__ == "__main__":
    _listener = socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=1024)
    while True:
        threading.Thread(target=_serve, args=(_listener.accept()[0],), daemon=True).start()
