"""A ledger on a user's S3 server, in a bucket of sim's."""

from __future__ import annotations

import json
from collections.abc import Mapping

from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import Persistence, RunningPod
from sim.servers.ledger_store import LedgerAccess
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.discovered.persistence import persistence_of
from sim.servers.object_store.discovered.usage import USAGE
from sim.servers.object_store.ledger_store import ObjectLedgerStore
from sim.servers.object_store.s3.s3_connection import mapped_errors
from sim.servers.object_store.store import SCRATCH_BUCKET
from sim.servers.protocols.messaging_protocol import OperationResult

_OBJECT_BYTES = 1024
_NO_BUCKET = "NoSuchBucket"
_ABOUT_THE_SESSION = frozenset(
    {"AccessDenied", "InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed", "SlowDown"}
    | {"TooManyRequests", "RequestTimeout", "XMinioServerNotInitialized"}
)


def s3_server(login: Login) -> S3Server:
    account = login.account
    return S3Server(login.server, login.route, access_key=text_of(account.user), secret_key=text_of(account.password))


class _Ledger(ObjectLedgerStore):
    """Makes its bucket whenever that may be missing, so writes go on with a server that has lost it."""

    def __init__(self, login: Login, name: str) -> None:
        self._server = s3_server(login)
        self._has_bucket = False
        super().__init__(self._server, SCRATCH_BUCKET, f"{name}/", _OBJECT_BYTES)

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        try:
            if not self._has_bucket:
                self._server.make_bucket(SCRATCH_BUCKET)
        except SimError as error:
            return OperationResult(id, Outcome.FAILED, f"{error.what} {error.evidence}")
        written = super().write(id)
        self._has_bucket = written.outcome is Outcome.OK
        return written

    def inventory(self) -> Mapping[str, bool]:
        try:
            return super().inventory()
        except Refused as refusal:
            if refusal.code != _NO_BUCKET:
                raise
            return {}

    def clear(self) -> None:
        self._has_bucket = False
        try:
            super().clear()
            self._server.remove_bucket(SCRATCH_BUCKET)
        except Refused as refusal:
            if refusal.code not in {_NO_BUCKET, "BucketNotEmpty"}:
                raise


def _persistence(login: Login, pod: RunningPod) -> Persistence:
    """Asks MinIO's admin API. Other S3 servers do not tell where their data is."""
    with mapped_errors(login.server):
        info = s3_server(login).administration().info()
    return persistence_of(json.loads(info), pod)


LEDGER = LedgerAccess(
    open=_Ledger,
    shows_damage=lambda refusal: refusal.code not in _ABOUT_THE_SESSION,
    log_in=lambda login: s3_server(login).buckets(),
    persistence=_persistence,
    usage=USAGE,
)
