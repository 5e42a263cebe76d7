"""Simulates pre-signed URLs: modelled services sign them, and clients use them to reach the modelled object store.

Each URL allows one method on one object.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from urllib.parse import parse_qs, urlsplit

from sim.errors import Unreachable
from sim.servers.protocols.http_protocol import SILENCE, HttpReply
from sim.services.contract.problem import unavailable
from tests.memory.servers.object_store.fake import FakeObjectStore

_METHOD, _SIGNATURE = "X-Fake-Method", "X-Fake-Signature"


@dataclass(slots=True)
class Storage:
    """``store`` is None if the plan has no object store; ``host`` is its name and port on the pod network.

    ``key`` signs the URLs. ``everybody``: accept invalid signatures.
    """

    store: FakeObjectStore | None
    host: str
    key: str
    everybody: bool = False

    def sign(self, bucket: str, method: str, key: str) -> str:
        """A pre-signed URL. Signing sends no request, so it works while the store is down."""
        return (
            f"http://{self.host}/{bucket}/{key}?{_METHOD}={method}&{_SIGNATURE}={self._signature(method, bucket, key)}"
        )

    def put(self, bucket: str, key: str, body: bytes) -> str:
        """Store an object and return its unsigned URL. Raises Problem 503 while the store is unavailable."""
        try:
            self._there().put(bucket, key, body)
        except Unreachable:
            raise unavailable("The object store") from None
        return f"http://{self.host}/{bucket}/{key}"

    def size_bytes(self, bucket: str, key: str) -> int | None:
        try:
            answer = self._there().get(bucket, key)
        except Unreachable:
            raise unavailable("The object store") from None
        return len(answer.body) if answer.accepted else None

    def follow(self, method: str, url: str, body: bytes) -> HttpReply:
        """Answer a client's request to ``url``. A GET without a signature is anonymous."""
        parts = urlsplit(url)
        bucket, _, key = parts.path.lstrip("/").partition("/")
        given = parse_qs(parts.query)
        try:
            store = self._there()
            if not given and method == "GET":
                answer = store.anonymous_get(bucket, key)
                return HttpReply(answer.status, 0.0, body=answer.body)
            if given.get(_SIGNATURE) != [self._signature(method, bucket, key)] and not self.everybody:
                return HttpReply(403, 0.0, body=b"SignatureDoesNotMatch")
            answer = store.put(bucket, key, body) if method == "PUT" else store.get(bucket, key)
        except Unreachable as error:
            return HttpReply(SILENCE, 0.0, message=str(error))
        return HttpReply(answer.status, 0.0, body=answer.body)

    def _there(self) -> FakeObjectStore:
        """The store. Raises Unreachable when it is down or does not exist."""
        if self.store is None:
            raise Unreachable("This stack has no object store.")
        self.store.buckets()
        return self.store

    def _signature(self, method: str, bucket: str, key: str) -> str:
        return hashlib.sha256(f"{self.key}/{method}/{bucket}/{key}".encode()).hexdigest()
