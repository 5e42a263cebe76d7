"""Streams to a pod through the API server: commands, a container's own input and output, and forwarded ports."""

from __future__ import annotations

import json
import socket
import ssl
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from importlib import import_module
from typing import Any
from urllib.parse import urlencode

from sim.cluster.api import KubernetesApi, Rejected
from sim.cluster.login import ApiLogin
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import Refused, RigError, Unreachable
from sim.support.duplex_socket import DuplexSocket

_INPUT, OUTPUT, ERRORS, _STATUS, _CLOSE = 0, 1, 2, 3, 255
_CLOSES_INPUT = "v5.channel.k8s.io"
_NO_PROGRAM = ("unable to start container process: exec:", "executable file")  # runc's and crun's words
_COMMAND_S = 300.0
_KEPT_ERROR_BYTES = 2000
_CHUNK_BYTES = 1 << 16


class Channels:
    """One WebSocket, whose messages each begin with the number of a channel. One thread may send while another reads.

    Raises Refused where the API server does, and Unreachable.
    """

    def __init__(self, api: KubernetesApi, pod: Object, verb: str, parameters: Mapping[str, object]) -> None:
        self._pod = f"{namespace_of(pod)}/{name_of(pod)}"
        path = PODS.path(namespace_of(pod), name_of(pod), verb)
        api.admit("GET", path)
        url = f"{api.server.replace('http', 'ws', 1)}{path}?{urlencode(parameters, doseq=True)}"

        def connect(login: ApiLogin) -> Any:
            try:
                return _websocket(login, url)
            except Exception as error:  # the library's own errors, and those of sockets
                if code := getattr(error, "status_code", None):
                    body = getattr(error, "resp_body", None) or str(error).encode()
                    headers = getattr(error, "resp_headers", None) or {}
                    raise Rejected(f"The API server rejected {verb} for {self._pod}.", code, body, headers) from error
                raise Unreachable(f"No stream to {self._pod} was opened.", evidence=str(error)[:300]) from error

        self._socket = api.persisting(connect)
        self._socket.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._connection = DuplexSocket(self._socket.sock)
        self._socket.sock = self._connection

    def send(self, data: bytes, channel: int = _INPUT) -> None:
        try:
            self._socket.send_binary(bytes([channel]) + data)
        except Exception as error:  # as above
            raise Unreachable(f"The stream to {self._pod} was interrupted.", evidence=str(error)[:300]) from error

    def require_closable_input(self) -> None:
        if self._socket.getheaders().get("sec-websocket-protocol") != _CLOSES_INPUT:
            raise RigError("This API server cannot end a command's input: that takes Kubernetes 1.30.")

    def end_input(self) -> None:
        self.require_closable_input()
        self.send(bytes([_INPUT]), _CLOSE)

    def receive(self, timeout_s: float | None) -> tuple[int, bytes] | None:
        """The next channel and data; None once the other side has closed."""
        try:
            self._connection.settimeout(timeout_s)
            message = self._socket.recv()
        except Exception as error:  # as above
            if not self._socket.connected:
                return None
            raise Unreachable(f"The stream from {self._pod} was interrupted.", evidence=str(error)[:300]) from error
        return (message[0], message[1:]) if message else None

    def close(self) -> None:
        """Closes the stream, from any thread."""
        self._connection.close()


def _websocket(login: ApiLogin, url: str) -> Any:
    """As the official client's, which drops every header but the token, and so would act as another user."""
    ws_client: Any = import_module("kubernetes.stream.ws_client")  # slow to load

    given = login.client.configuration
    tls = {
        "cert_reqs": ssl.CERT_REQUIRED if given.verify_ssl else ssl.CERT_NONE,
        "ca_certs": given.ssl_ca_cert,
        "certfile": given.cert_file,
        "keyfile": given.key_file,
        "server_hostname": given.tls_server_name,
    }
    headers = [*login.headers(), ("sec-websocket-protocol", f"{_CLOSES_INPUT},v4.channel.k8s.io")]
    options = {"header": [f"{name}: {value}" for name, value in headers]}
    opened = ws_client.WebSocket(sslopt={name: value for name, value in tls.items() if value is not None})
    opened.connect(url, **(ws_client.websocket_proxycare(options, given, url, None) if given.proxy else options))
    return opened


def attach(api: KubernetesApi, pod: Object, container: str) -> Channels:
    return Channels(api, pod, "attach", {"container": container, "stdin": "true", "stdout": "true", "stderr": "true"})


def execute(
    api: KubernetesApi, pod: Object, container: str, argv: Sequence[str], stdin: bytes = b""
) -> tuple[int, str]:
    """The exit code, and standard output and error. Raises Unreachable where the container does not run.

    The input is not closed, which API servers before 1.30 cannot: the command has to know where it ends.
    """
    output = bytearray()
    ends_s = time.monotonic() + _COMMAND_S
    with closing(_command(api, pod, container, argv, with_input=bool(stdin))) as channels:
        if stdin:
            channels.send(stdin)
        while message := channels.receive(max(ends_s - time.monotonic(), 1.0)):
            if message[0] == _STATUS and message[1]:
                code, failure = _ending(message[1])
                return code, output.decode(errors="replace") + failure
            output += message[1] if message[0] != _CLOSE else b""
    raise Unreachable(f"{argv[0]} ended in {name_of(pod)} without an exit code.")


def stream_command(
    api: KubernetesApi, pod: Object, container: str, argv: Sequence[str], stdin: Iterable[bytes]
) -> Iterator[bytes]:
    """Standard output in chunks, while another thread reads ``stdin``. Raises RigError when the command fails."""
    failures: list[BaseException] = []
    said, code = b"", None
    with closing(_command(api, pod, container, argv, with_input=True)) as channels:
        channels.require_closable_input()
        threading.Thread(target=_feed, args=(channels, stdin, failures), name=f"to {argv[0]}", daemon=True).start()
        while code is None and (message := channels.receive(None)):
            channel, data = message
            if channel == OUTPUT and data:
                yield data
            elif channel == ERRORS:
                said = (said + data)[-_KEPT_ERROR_BYTES:]
            elif channel == _STATUS and data:
                code, failure = _ending(data)
                said += failure.encode()
    if failures:
        raise failures[0]
    if code != 0:
        evidence = said.decode(errors="replace").strip()
        raise RigError(f"{argv[0]} failed in {name_of(pod)} (exit code {code}).", evidence=evidence)


def _command(api: KubernetesApi, pod: Object, container: str, argv: Sequence[str], *, with_input: bool) -> Channels:
    wanted = {"stdin": str(with_input).lower(), "stdout": "true", "stderr": "true"}
    try:
        return Channels(api, pod, "exec", {"container": container, "command": list(argv), **wanted})
    except Refused as error:
        raise Unreachable(f"{name_of(pod)} cannot run a command now.", evidence=error.evidence) from error


def _ending(status: bytes) -> tuple[int, str]:
    """The exit code, and why the program did not start, as a shell would say it."""
    found = json.loads(status)
    if found["status"] == "Success":
        return 0, ""
    for cause in found.get("details", {}).get("causes", ()):
        if cause.get("reason") == "ExitCode":
            return int(cause["message"]), ""
    if any(words in found["message"] for words in _NO_PROGRAM):
        return 126, found["message"]
    raise Unreachable("The container cannot run a command now.", evidence=found["message"][:300])


def _feed(channels: Channels, stdin: Iterable[bytes], failures: list[BaseException]) -> None:
    try:
        for chunk in stdin:
            try:
                channels.send(chunk)
            except Unreachable:
                return  # the command has ended before it read everything; its exit code tells why
        with suppress(Unreachable):
            channels.end_input()
    except BaseException as error:  # noqa: BLE001 - raised again in the thread that reads the output
        failures.append(error)
        channels.close()


def forward(api: KubernetesApi, pod: Object, port: int, local: socket.socket, first: bytes = b"") -> None:
    """Joins ``local`` with that port on the pod's loopback, after sending ``first``; until one side ends."""
    with local, closing(Channels(api, pod, "portforward", {"ports": port})) as channels:

        def upwards() -> None:
            with suppress(OSError, Unreachable):
                channels.send(first)
                while data := local.recv(_CHUNK_BYTES):
                    channels.send(data)
            channels.close()

        sender = threading.Thread(target=upwards, name=f"to {name_of(pod)}", daemon=True)
        sender.start()
        with suppress(OSError, Unreachable):
            for _ in range(2):  # the data channel and the error channel each begin with the port's number
                channels.receive(_COMMAND_S)
            while (message := channels.receive(None)) and message[0] == 0:
                local.sendall(message[1])
        with suppress(OSError):
            local.shutdown(socket.SHUT_RDWR)
        channels.close()
        sender.join()  # before the descriptor of ``local`` is freed
