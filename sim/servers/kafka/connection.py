"""A connection to one broker of a user's Kafka.

It uses only kafka-python's messages. Its clients would resolve the addresses that the brokers advertise, which mean
something only inside the cluster.
"""

from __future__ import annotations

import socket
from collections.abc import Mapping
from typing import Any

from kafka.errors import for_code
from kafka.net.sasl import get_sasl_mechanism
from kafka.protocol.metadata import ApiVersionsRequest
from kafka.protocol.parser import KafkaProtocol
from kafka.protocol.sasl import SaslAuthenticateRequest, SaslHandshakeRequest

from sim.errors import Refused, SimError, Unreachable
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.endpoint import Endpoint
from sim.servers.kafka.listeners import MECHANISMS

TIMEOUT_S = 5.0
_CHUNK_BYTES = 1 << 16
_NO_MECHANISM = "UNSUPPORTED_SASL_MECHANISM"


def check(server: str, error_code: int, message: str | None = None) -> None:
    """Raises Refused for an error in an answer. Its code is Kafka's name, such as NOT_ENOUGH_REPLICAS."""
    if error_code:
        code = for_code(error_code).message
        raise Refused(f"{server} refused ({code}).", code, evidence=message or "")


class KafkaConnection:
    """It connects and logs in when it is first used, and again after an error."""

    def __init__(self, login: Login, endpoint: Endpoint) -> None:
        self.endpoint = endpoint
        self._login = login
        self._socket: socket.socket | None = None
        self._protocol = KafkaProtocol()
        self._versions: Mapping[int, int] = {}

    def open(self) -> None:
        """Raises Unreachable, or Refused for the account."""
        if self._socket is not None:
            return
        if self._login.account.password is None:
            self._connect()
            return
        refusals = []
        for mechanism in MECHANISMS:  # a broker hangs up after each refusal
            try:
                self._connect()
                self._authenticate(mechanism)
            except Refused as refusal:
                self.close()
                refusals.append(refusal)
            else:
                return
        raise next((refusal for refusal in refusals if refusal.code != _NO_MECHANISM), refusals[0])

    def ask(self, request: Any, version: int) -> Any:
        """Sends it in that version, or in the broker's latest if that is earlier. Raises Unreachable or Refused."""
        self.open()
        return self._exchange(request, min(version, self._versions.get(request.API_KEY, version)))

    def knows(self, request: Any) -> bool:
        """Whether the broker has this kind of request. Raises Unreachable or Refused."""
        self.open()
        return request.API_KEY in self._versions

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()
        self._socket = None

    def _connect(self) -> None:
        try:
            self._socket = socket.create_connection((self.endpoint.host, self.endpoint.port), TIMEOUT_S)
        except OSError as error:
            raise Unreachable(f"{self._login.server} gave no answer as Kafka.", evidence=str(error)) from error
        self._protocol = KafkaProtocol(client_id="sim")
        self._versions = {api.api_key: api.max_version for api in self._exchange(ApiVersionsRequest(), 0).api_keys}

    def _authenticate(self, name: str) -> None:
        server, account = self._login.server, self._login.account
        shaken = self._exchange(SaslHandshakeRequest(mechanism=name), 1)
        check(server, shaken.error_code, f"it offers {', '.join(shaken.mechanisms) or 'no SASL mechanism'}")
        mechanism = get_sasl_mechanism(name)(
            sasl_mechanism=name,
            sasl_plain_username=text_of(account.user),
            sasl_plain_password=text_of(account.password),
        )
        while not mechanism.is_done():
            answer = self._exchange(SaslAuthenticateRequest(auth_bytes=mechanism.auth_bytes()), 0)
            check(server, answer.error_code, answer.error_message)
            with expecting_known_answers(server):
                mechanism.receive(answer.auth_bytes)

    def _exchange(self, request: Any, version: int) -> Any:
        try:
            with expecting_known_answers(self._login.server):
                request.API_VERSION = version
                self._protocol.send_request(request)
                return self._transfer()
        except SimError:
            self.close()
            raise

    def _transfer(self) -> Any:
        assert self._socket is not None  # noqa: S101
        try:
            self._socket.sendall(self._protocol.send_bytes())
            while data := self._socket.recv(_CHUNK_BYTES):
                if answers := self._protocol.receive_bytes(data):
                    return answers[0][1]
        except OSError as error:
            raise Unreachable(f"{self._login.server} gave no answer as Kafka.", evidence=str(error)) from error
        raise Unreachable(f"{self._login.server} closed the connection.")
