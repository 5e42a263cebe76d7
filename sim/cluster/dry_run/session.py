"""Sends objects to an API server with strict validation, and keeps its answers."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from typing import TypeVar

from sim.cluster.api import CONFLICT, KubernetesApi
from sim.cluster.applying import Applier
from sim.cluster.resources import Object, name_of, namespace_of
from sim.errors import Refused
from sim.manifests.audit.answers import AdmissionAnswer, Asked, ServerAnswers
from sim.support.object_id import ObjectId

Item = TypeVar("Item")

MANAGER = "sim-dry-run"
_PARALLEL = 8
_JSON, _APPLY = "application/json", "application/apply-patch+yaml"
_WARNING = re.compile(r'299 - "((?:[^"\\]|\\.)*)"')
_SET_BY_CLUSTER = frozenset(
    {"creationTimestamp", "generation", "managedFields", "ownerReferences", "resourceVersion", "selfLink", "uid"}
)
# What is valid here depends on the address ranges or the controllers of the real cluster.
_OF_THE_CLUSTER = re.compile(
    r"not configured on this cluster|not configured for dual-stack|failed to allocate IP"
    r"|missing VolumeSnapshot CRD|failed calling webhook"
)
_NO_VERDICT = frozenset(str(code.value) for code in HTTPStatus if code in {401, 408, 429} or code >= 502)


class DryRunSession:
    """Safe to share between threads. Raises Unreachable if the server stops answering."""

    def __init__(self, api: KubernetesApi) -> None:
        self.api = api
        self._applier = Applier(api, MANAGER)
        self._refusals: list[AdmissionAnswer] = []
        self._warnings: list[AdmissionAnswer] = []
        self._unchecked: dict[ObjectId, str] = {}
        self._unserved: set[tuple[str, str]] = set()
        groups = (group["name"] for group in api.request("GET", "/apis").json()["groups"])
        self._built_in = {name for name in groups if name.endswith(".k8s.io")}
        self.stored: set[tuple[str, str]] = set()
        """Kind and name of the objects that were really created."""
        self.defined: set[tuple[str, str]] = set()
        """Group and kind of the definitions that were made from the manifests."""

    def answers(self) -> ServerAnswers:
        def in_order(answers: list[AdmissionAnswer]) -> list[AdmissionAnswer]:
            return sorted(set(answers), key=lambda answer: (answer.subject, answer.asked, answer.words))

        version = self.api.request("GET", "/version").json()["gitVersion"].partition("+")[0]
        return ServerAnswers(
            version, in_order(self._refusals), in_order(self._warnings), dict(sorted(self._unchecked.items()))
        )

    def for_each(self, items: Iterable[Item], action: Callable[[Item], object]) -> None:
        pool = ThreadPoolExecutor(_PARALLEL, thread_name_prefix="dry-run")
        try:
            list(pool.map(action, items))
        finally:
            pool.shutdown(cancel_futures=True)  # after Ctrl-C, thousands may be waiting
            self.api.disconnect()

    def serves(self, wanted: Object) -> bool:
        try:
            self._applier.served(wanted["apiVersion"], wanted["kind"])
        except Refused:
            return False
        return True

    def path(self, wanted: Object, *, named: bool = True, subresource: str = "") -> str:
        served = self._applier.served(wanted["apiVersion"], wanted["kind"])
        namespace = (namespace_of(wanted) or "default") if served.namespaced else ""
        return served.resource.path(namespace, name_of(wanted) if named else "", subresource)

    def store(self, wanted: Object) -> bool:
        """Really create or update the object. False if it is refused, which its dry run reports."""
        if "name" not in wanted["metadata"]:
            return False
        try:
            self._applier.apply(wanted)
        except Refused:
            return False
        self.stored.add((wanted["kind"], name_of(wanted)))
        return True

    def set_status(self, stored: Object, status: Object) -> None:
        """Writes an object's status, in place of a controller."""
        headers = {"Content-Type": "application/merge-patch+json"}
        self.api.request("PATCH", self.path(stored, subresource="status"), {"status": status}, headers=headers)

    def leave_unchecked(self, known: ObjectId, why: str) -> None:
        self._unchecked[known] = why

    def dry_run(self, known: ObjectId, wanted: Object, asked: Asked = Asked.OBJECT, *, update: bool = False) -> bool:
        """Whether the server takes it as a new object, or as an update of the one that it has."""
        kind = wanted["apiVersion"], wanted["kind"]
        if kind in self._unserved or not self.serves(wanted):
            self._unserved.add(kind)
            if known.group in self._built_in or "." not in known.group or (known.group, known.kind) in self.defined:
                self._refusals.append(AdmissionAnswer(known, f'no matches for kind "{kind[1]}" in version "{kind[0]}"'))
            else:
                self._unchecked[known] = "no CustomResourceDefinition in these manifests"
            return False
        for validation in ("Strict", "Ignore"):  # an unknown field hides every other cause
            try:
                warnings = self._send(wanted, validation, update=update)
            except Refused as error:
                if error.code in _NO_VERDICT or _OF_THE_CLUSTER.search(error.evidence):
                    self._unchecked[known] = (
                        "it depends on the cluster" if error.code not in _NO_VERDICT else f"HTTP {error.code}"
                    )
                    return False
                self._refusals.append(AdmissionAnswer(known, error.evidence, asked))
                if "strict decoding error" not in error.evidence:
                    return False
            else:
                self._warnings += (AdmissionAnswer(known, warning) for warning in warnings if asked is Asked.OBJECT)
                return validation == "Strict"
        return False

    def _send(self, wanted: Object, validation: str, *, update: bool) -> list[str]:
        parameters = {"dryRun": "All", "fieldValidation": validation, "fieldManager": MANAGER}
        try:
            if update:
                parameters["force"] = "true"
                headers = {"Content-Type": _APPLY}
                answer = self.api.request("PATCH", self.path(wanted), wanted, parameters=parameters, headers=headers)
            else:
                answer = self.api.request("POST", self.path(wanted, named=False), wanted, parameters=parameters)
        except Refused as error:
            if error.code == CONFLICT and "already exists" in error.evidence:
                return []  # it has passed validation and admission, which come first
            raise
        return [re.sub(r"\\(.)", r"\1", warning) for warning in _WARNING.findall(answer.headers.get("Warning", ""))]


def sendable(data: Object) -> Object:
    """Returns the object without what a cluster has written into an object that was exported from it."""
    metadata = {key: value for key, value in data["metadata"].items() if key not in _SET_BY_CLUSTER}
    return {key: value for key, value in data.items() if key != "status"} | {"metadata": metadata}
