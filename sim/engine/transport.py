"""Connects to an engine over TLS or SSH, and hands docker-py a Unix socket for each connection.

docker-py polls an attached stream before it reads, and so misses what TLS has buffered. Its SSH needs paramiko.
"""

from __future__ import annotations

import select
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlsplit

from docker.transport.unixconn import UnixHTTPAdapter, UnixHTTPConnection, UnixHTTPConnectionPool

_TLS_PORT = 2376
_CONNECT_TIMEOUT_S = 10
_KEEPALIVE_S = 10
_CHUNK_BYTES = 1 << 16
_Result = TypeVar("_Result")


def adapter_for(url: str, certificates: Path | None) -> UnixHTTPAdapter | None:
    """Returns None for an address that docker-py serves well itself. Raises OSError for unreadable certificates."""
    parts = urlsplit(url)
    if parts.scheme == "ssh":
        return _Adapter(_SshDialler(url).dial)
    if certificates is None or parts.scheme == "unix":
        return None
    context = ssl.create_default_context(cafile=certificates / "ca.pem")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the authority of Docker's own guide has no key usage
    context.load_cert_chain(certificates / "cert.pem", certificates / "key.pem")
    return _Adapter(partial(_dial_tls, context, parts.hostname or "localhost", parts.port or _TLS_PORT))


class _Adapter(UnixHTTPAdapter):  # type: ignore[misc]
    """All paths share one pool, since a new connection costs a handshake."""

    def __init__(self, dial: Callable[[], socket.socket]) -> None:
        super().__init__("http+unix://engine")

        class Connection(UnixHTTPConnection):  # type: ignore[misc]
            def connect(self) -> None:
                self.sock = dial()
                self.sock.settimeout(self.timeout)

        class Pool(UnixHTTPConnectionPool):  # type: ignore[misc]
            def _new_conn(self) -> Connection:
                return Connection(self.base_url, self.socket_path, self.timeout)

        self._new_pool = partial(Pool, "", "", self.timeout, maxsize=self.max_pool_size)

    def get_connection(self, _url: str, _proxies: object = None) -> Any:
        with self.pools.lock:
            if "" not in self.pools:
                self.pools[""] = self._new_pool()
            return self.pools[""]


class _SshDialler:
    """As Docker's own client: the user's ssh runs ``docker system dial-stdio`` there."""

    def __init__(self, url: str) -> None:
        options = (f"-oConnectTimeout={_CONNECT_TIMEOUT_S}", f"-oServerAliveInterval={_KEEPALIVE_S}", "-T")
        self._command = ["ssh", *options, "--", url, "docker", "system", "dial-stdio"]

    def dial(self) -> socket.socket:
        near, far = socket.socketpair()
        with far:
            # In a session of its own, Ctrl-C leaves it to carry the clean-up. Its errors go to ours.
            ssh = subprocess.Popen(self._command, stdin=far.fileno(), stdout=far.fileno(), start_new_session=True)
        threading.Thread(target=ssh.wait, name="ssh", daemon=True).start()
        return near


def _dial_tls(context: ssl.SSLContext, host: str, port: int) -> socket.socket:
    with socket.create_connection((host, port), _CONNECT_TIMEOUT_S) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name in ("TCP_KEEPIDLE", "TCP_KEEPALIVE", "TCP_KEEPINTVL"):  # macOS has the second for the first
            with suppress(AttributeError):
                plain.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), _KEEPALIVE_S)
        remote = context.wrap_socket(plain, server_hostname=host)
    remote.setblocking(False)  # noqa: FBT003
    near, far = socket.socketpair()
    threading.Thread(target=_TlsBridge(far, remote).run, name="tls", daemon=True).start()
    return near


class _TlsBridge:
    """One thread for each direction. OpenSSL allows one call at a time, so they wait outside the lock."""

    def __init__(self, local: socket.socket, remote: ssl.SSLSocket) -> None:
        self._local, self._remote = local, remote
        self._lock = threading.Lock()

    def run(self) -> None:
        sending = threading.Thread(target=self._send_all, name="tls", daemon=True)
        sending.start()
        with self._local, self._remote:
            with suppress(OSError):
                while data := self._when_ready(partial(self._remote.recv, _CHUNK_BYTES)):
                    self._local.sendall(data)
            with suppress(OSError):
                self._local.shutdown(socket.SHUT_RDWR)
            self._shut_down_remote(socket.SHUT_RDWR)
            sending.join()

    def _send_all(self) -> None:
        with suppress(OSError):
            while data := self._local.recv(_CHUNK_BYTES):
                while data:
                    data = data[self._when_ready(partial(self._remote.send, data)) :]
        self._shut_down_remote(socket.SHUT_WR)

    def _shut_down_remote(self, how: int) -> None:
        """Below TLS: Python's own method would stop decrypting what still comes."""
        with suppress(OSError):
            socket.socket.shutdown(self._remote, how)

    def _when_ready(self, operation: Callable[[], _Result]) -> _Result:
        while True:
            try:
                with self._lock:
                    return operation()
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
                waiting = select.poll()
                is_reading = isinstance(error, ssl.SSLWantReadError)
                waiting.register(self._remote, select.POLLIN if is_reading else select.POLLOUT)
                waiting.poll()
