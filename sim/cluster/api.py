"""Kubernetes' API through its official client. Objects are plain JSON, as the manifests that sim reads elsewhere."""

from __future__ import annotations

import json
import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Protocol, TypeVar
from urllib.parse import urlencode

from urllib3 import BaseHTTPResponse, HTTPHeaderDict, Timeout
from urllib3.exceptions import HTTPError

from sim.cluster.login import ApiLogin, log_in
from sim.cluster.login import Context as Context  # noqa: PLC0414 - every user of the API names one
from sim.cluster.resources import Object, Resource, name_of, namespace_of
from sim.errors import Refused, Unreachable
from sim.stacks.effects import NotAllowed

_T = TypeVar("_T")
_TIMEOUT_S = 120.0
_CONNECT_S = 15.0
_WATCH_S = 300
_RETRIES, _RETRYING_S = 10, 30.0
_BUSY = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE)
_MANAGER = "sim"
UNAUTHORIZED, FORBIDDEN, NOT_FOUND, CONFLICT = "401", "403", "404", "409"
"""Values of ``Refused.code``."""
MERGE_PATCH, JSON_PATCH = "application/merge-patch+json", "application/json-patch+json"
STRATEGIC_MERGE_PATCH = "application/strategic-merge-patch+json"
REVIEWS = Resource("authorization.k8s.io/v1", "selfsubjectaccessreviews", "SelfSubjectAccessReview")
"""Creating one stores nothing: it asks for a permission."""


@dataclass(frozen=True, slots=True)
class ApiResponse:
    content: bytes
    headers: Mapping[str, str]

    @property
    def text(self) -> str:
        return self.content.decode(errors="replace")

    def json(self) -> Any:
        return json.loads(self.content)


class Rejected(Refused):
    """The API server's refusal. ``retry_after_s`` is infinite unless the server is only busy."""

    def __init__(self, what: str, status: int, body: bytes, headers: Mapping[str, str]) -> None:
        super().__init__(what, str(status), evidence=message_of(body))
        asked = headers.get("retry-after", "")
        # A PodDisruptionBudget answers like a busy server, and its refusal is a result.
        is_busy = status in _BUSY and asked.isdigit() and b"disruption budget" not in body
        self.retry_after_s = float(asked) if is_busy else math.inf


class Checkpoint(Protocol):
    """See :class:`sim.cluster.shared.gate.Gate`."""

    def admit(self, method: str, path: str, body: Any) -> None: ...
    def created(self, path: str) -> None: ...


class KubernetesApi:
    """Safe to share between threads. Raises Unreachable without an answer, and Refused with the server's own words.

    On a user's cluster it only reads, unless it has a ``gate``.
    """

    def __init__(self, context: Context, gate: Checkpoint | None = None) -> None:
        self.context = context
        self._gate = gate
        self._lock = threading.Lock()
        self._login: ApiLogin | None = None

    def login(self, rejected: ApiLogin | None = None) -> ApiLogin:
        """Renewed when it expires, or is the ``rejected`` one. Raises BadInput when the context cannot be used."""
        with self._lock:
            if self._login is None or self._login is rejected or time.time() >= self._login.renew_at_s:
                self._login = log_in(self.context)
            return self._login

    @property
    def server(self) -> str:
        return str((self._login or self.login()).client.configuration.host)

    def persisting(self, send: Callable[[ApiLogin], _T], within_s: float = _TIMEOUT_S) -> _T:
        """Sends a request as kubectl.

        It logs in again after a 401, and waits as long as a busy server asks, within a bound.
        """
        login = self.login()
        is_renewed = False
        ends_s = time.monotonic() + min(within_s, _RETRYING_S)
        for _ in range(_RETRIES):
            try:
                return send(login)
            except Rejected as error:
                if error.code == UNAUTHORIZED and not is_renewed:
                    login, is_renewed = self.login(rejected=login), True
                elif time.monotonic() + error.retry_after_s < ends_s:
                    time.sleep(error.retry_after_s)
                else:
                    raise
        return send(login)

    def behind(self, gate: Checkpoint) -> KubernetesApi:
        """The same login, for whatever ``gate`` admits."""
        gated = KubernetesApi(self.context, gate)
        gated._login = self._login
        return gated

    def admit(self, method: str, path: str, body: Any = None) -> None:
        """Asks the gate, before anything but a read. Raises Stopped or NotAllowed."""
        if self._gate is not None:
            self._gate.admit(method, path, body)
        elif self.context.kubeconfig is None:
            raise NotAllowed(f"sim only reads the context {self.context.name} here, and did not send {method} {path}.")

    def disconnect(self) -> None:
        """The next request opens a new connection."""
        self.login().client.rest_client.close()

    def get(self, resource: Resource, namespace: str, name: str) -> Object | None:
        try:
            return self._json("GET", resource.path(namespace, name))
        except Refused as error:
            if error.code == NOT_FOUND:
                return None
            raise

    def items(self, resource: Resource, namespace: str = "", **parameters: str) -> list[Object]:
        return self.listing(resource, namespace, **parameters)[0]

    def listing(self, resource: Resource, namespace: str = "", **parameters: str) -> tuple[list[Object], str]:
        """The objects, and the version from which a watch continues."""
        found = self._json("GET", resource.path(namespace), parameters=parameters)
        typed = {"apiVersion": resource.api_version, "kind": resource.kind}
        return [typed | item for item in found["items"] or ()], str(found["metadata"].get("resourceVersion", ""))

    def create(self, resource: Resource, new: Object) -> Object:
        made = self._json("POST", resource.path(namespace_of(new)), _with_kind(resource, new))
        if self._gate is not None and resource != REVIEWS:
            self._gate.created(resource.path(namespace_of(made), name_of(made)))
        return made

    def apply(self, resource: Resource, wanted: Object, subresource: str = "") -> Object:
        """Server-side apply: creates the object, or sets the fields that ``wanted`` names."""
        return self._json(
            "PATCH",
            resource.path(namespace_of(wanted), name_of(wanted), subresource),
            _with_kind(resource, wanted),
            parameters={"fieldManager": _MANAGER, "force": "true"},
            headers={"Content-Type": "application/apply-patch+yaml"},
        )

    def patch(self, resource: Resource, namespace: str, name: str, change: Object, subresource: str = "") -> Object:
        """A JSON merge patch: lists are replaced whole, and None removes a field."""
        headers = {"Content-Type": MERGE_PATCH}
        return self._json("PATCH", resource.path(namespace, name, subresource), change, headers=headers)

    def delete(self, resource: Resource, namespace: str, name: str, options: Object | None = None) -> None:
        """Deletes the object. No error when the object is gone already."""
        try:
            self.request("DELETE", resource.path(namespace, name), options)
        except Refused as error:
            if error.code != NOT_FOUND:
                raise

    def watch(self, resource: Resource, version: str, namespace: str = "") -> Iterator[tuple[str, Object]]:
        """The kind of each change after ``version`` and its object, for some minutes."""
        parameters = {"watch": "true", "resourceVersion": version, "timeoutSeconds": str(_WATCH_S)}
        for event in map(json.loads, self.follow(resource.path(namespace), parameters)):
            yield event["type"], event["object"]

    def follow(self, path: str, parameters: Mapping[str, str]) -> Iterator[bytes]:
        """Yields the lines of an answer as they come. Raises Unreachable after some minutes without any."""
        rest = b""
        with self._answering(), closing(self._send("GET", path, None, parameters, {}, _WATCH_S + _TIMEOUT_S)) as answer:
            for chunk in answer.stream(None):
                *lines, rest = (rest + chunk).split(b"\n")
                yield from filter(None, lines)

    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        parameters: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
        timeout_s: float = _TIMEOUT_S,
    ) -> ApiResponse:
        with self._answering():
            answer = self._send(method, path, body, parameters or {}, headers or {}, timeout_s)
            return ApiResponse(answer.data, answer.headers)

    def _send(  # noqa: PLR0917 - the parts of a request
        self,
        method: str,
        path: str,
        body: Any,
        parameters: Mapping[str, str],
        headers: Mapping[str, str],
        timeout_s: float,
    ) -> BaseHTTPResponse:
        if method != "GET" and path != REVIEWS.path():
            self.admit(method, path, body)

        def send(login: ApiLogin) -> BaseHTTPResponse:
            sent = HTTPHeaderDict(login.headers())
            sent.update({"Content-Type": "application/json", "User-Agent": _MANAGER, **headers})
            # Not the client's typed calls: they know no custom kinds, and their models cost more than the requests.
            answer: BaseHTTPResponse = login.client.rest_client.pool_manager.request(
                method,
                f"{self.server}{path}?{urlencode(parameters)}".removesuffix("?"),
                body=None if body is None else json.dumps(body, ensure_ascii=False).encode(),
                headers=sent,
                timeout=Timeout(connect=_CONNECT_S, read=timeout_s),
                retries=False,
                preload_content=False,
            )
            if answer.status >= HTTPStatus.MULTIPLE_CHOICES:
                raise Rejected(f"The API server rejected {method} {path}.", answer.status, answer.data, answer.headers)
            return answer

        return self.persisting(send, timeout_s)

    @contextmanager
    def _answering(self) -> Iterator[None]:
        try:
            yield
        except (HTTPError, OSError) as error:
            raise Unreachable(
                f"The API server at {self.server} did not answer.",
                evidence=str(error)[:300],
                next_step=f"kubectl --context {self.context.name} version; for sim's own cluster, sim cluster status",
            ) from error

    def _json(self, method: str, path: str, body: Any = None, **options: Any) -> Object:
        found: Object = self.request(method, path, body, **options).json()
        return found


def _with_kind(resource: Resource, found: Object) -> Object:
    return {"apiVersion": resource.api_version, "kind": resource.kind, **found}


def message_of(body: bytes) -> str:
    with suppress(ValueError, KeyError, TypeError):
        return str(json.loads(body)["message"])
    return body[:500].decode(errors="replace")
