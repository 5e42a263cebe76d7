"""A client of the rig's own API server. Objects are plain JSON, as the manifests that the rig reads elsewhere."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from sim.backends.kubernetes.resources import Object, Resource, name_of, namespace_of
from sim.errors import Refused, Unreachable
from sim.topology.plan.model import LOOPBACK

_TIMEOUT_S = 60.0
_WATCH_S = 300
_CONNECTIONS = 64
_MANAGER = "sim"
NOT_FOUND, CONFLICT = str(HTTPStatus.NOT_FOUND.value), str(HTTPStatus.CONFLICT.value)
"""Values of ``Refused.code``."""


@dataclass(frozen=True, slots=True)
class ApiAccess:
    """A port instead of an address: the rig talks to no API server that is not on loopback."""

    port: int
    authority: Path
    certificate: Path
    key: Path

    @property
    def url(self) -> str:
        return f"https://{LOOPBACK}:{self.port}"


class KubernetesApi:
    """Safe to share between threads. Raises Unreachable without an answer, and Refused with the server's own words."""

    def __init__(self, access: ApiAccess) -> None:
        self.access = access
        self._session = requests.Session()
        self._session.trust_env = False  # no proxy, and no other authority
        self._session.verify = str(access.authority)
        self._session.cert = (str(access.certificate), str(access.key))
        self._session.mount("https://", HTTPAdapter(pool_maxsize=_CONNECTIONS))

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
        return self._json("POST", resource.path(namespace_of(new)), _typed(resource, new))

    def apply(self, resource: Resource, wanted: Object, subresource: str = "") -> Object:
        """Server-side apply: creates the object, or sets the fields that ``wanted`` names."""
        return self._json(
            "PATCH",
            resource.path(namespace_of(wanted), name_of(wanted), subresource),
            _typed(resource, wanted),
            parameters={"fieldManager": _MANAGER, "force": "true"},
            headers={"Content-Type": "application/apply-patch+yaml"},
        )

    def patch(self, resource: Resource, namespace: str, name: str, change: Object, subresource: str = "") -> Object:
        """A JSON merge patch: lists are replaced whole, and None removes a field."""
        headers = {"Content-Type": "application/merge-patch+json"}
        return self._json("PATCH", resource.path(namespace, name, subresource), change, headers=headers)

    def delete(self, resource: Resource, namespace: str, name: str, options: Object | None = None) -> None:
        """No error when the object is gone already."""
        try:
            self.request("DELETE", resource.path(namespace, name), options)
        except Refused as error:
            if error.code != NOT_FOUND:
                raise

    def watch(self, resource: Resource, version: str) -> Iterator[tuple[str, Object]]:
        """The kind of each change after ``version`` and its object, for some minutes."""
        parameters = {"watch": "true", "resourceVersion": version, "timeoutSeconds": str(_WATCH_S)}
        with self.request("GET", resource.path(), parameters=parameters, stream=True) as answer:
            try:
                for line in answer.iter_lines(chunk_size=None, delimiter=b"\n"):
                    if line:
                        event = json.loads(line)
                        yield event["type"], event["object"]
            except (requests.RequestException, ValueError) as error:
                raise Unreachable(f"The watch of {resource.plural} broke off.", evidence=str(error)[:300]) from error

    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        parameters: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
        stream: bool = False,
    ) -> requests.Response:
        try:
            answer = self._session.request(
                method,
                f"{self.access.url}{path}",
                data=None if body is None else json.dumps(body, ensure_ascii=False).encode(),
                params=parameters,
                headers={"Content-Type": "application/json", **(headers or {})},
                timeout=(_TIMEOUT_S, _TIMEOUT_S + (_WATCH_S if stream else 0)),
                stream=stream,
            )
        except OSError as error:  # also the errors of requests, and a certificate that was removed with its cluster
            raise Unreachable(
                f"The API server at {self.access.url} did not answer.",
                evidence=str(error)[:300],
                next_step="sim cluster status",
            ) from error
        if not answer.ok:
            raise Refused(
                f"The API server refused {method} {path}.", str(answer.status_code), evidence=_message_of(answer)
            )
        return answer

    def _json(self, method: str, path: str, body: Any = None, **options: Any) -> Object:
        found: Object = self.request(method, path, body, **options).json()
        return found


def _typed(resource: Resource, found: Object) -> Object:
    return {"apiVersion": resource.api_version, "kind": resource.kind, **found}


def _message_of(answer: requests.Response) -> str:
    with suppress(ValueError, KeyError, TypeError):
        return str(answer.json()["message"])
    return answer.text[:500]
