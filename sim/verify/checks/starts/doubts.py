"""Why a workload that did not start on sim's own cluster may still start on the user's."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass

from sim.manifests.discover.containers import at
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Workload
from sim.servers.container import parse_image
from sim.servers.kinds import OPERANDS
from sim.support.wording import listed
from sim.topology.plain import entries
from sim.verify.checks.contention import shortage_behind
from sim.verify.checks.subjects import container_named
from sim.verify.events.common import NotReady
from sim.verify.events.start import Start

_OF_THE_PROGRAM = frozenset({"CrashLoopBackOff", "Unhealthy", "NotListening", "NotReady", "BackoffLimitExceeded"})
_OF_THE_NODES = ("this node", "node affinity", "anti-affinity", "Insufficient")
_CRASHES = frozenset({"CrashLoopBackOff", "BackoffLimitExceeded"})
NETWORK_ERROR = re.compile(
    r"timed? ?out|refused|unreachable|no route|no such host|unknown ?host|resol(?:ve|ution)|getaddrinfo|not known"
    r"|\bE(?:CONN[A-Z]+|NOTFOUND|AI_AGAIN|PIPE)\b|connect|\bdial\b|\bdns\b|socket|handshake|\beof\b|deadline exceeded"
    r"|network|communications link",
    re.IGNORECASE,
)
"""How programs say that they could not reach something."""
_NO_FILE = re.compile(r"no such file|not found|ENOENT|does not exist", re.IGNORECASE)
"""A stand-in for an init container writes none of the files that the real one would."""
NO_SCHEMA = re.compile(r"does ?n.t exist|no such table|unknown (?:database|table|column)|migrat", re.IGNORECASE)
"""Nor does one for a Job create any table."""
NOT_PULLED = frozenset({"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull"})
_MAKE_SECRETS = ("ExternalSecret", "SealedSecret", "Certificate")


def failed_on_guesses(starts: Iterable[Start], inventory: Inventory) -> set[str]:
    """The workloads whose program failed with something that sim has guessed, and those that failed without these."""
    failed = [start for start in starts if start.cause and start.cause.reason in _OF_THE_PROGRAM]
    guessed = {start.target for start in failed if start.guesses}
    needs: dict[str, set[str]] = {start.target: set() for start in failed}
    for host in inventory.hosts if guessed else ():
        needs.get(str(host.workload.id), set()).update(str(target.id) for target in host.targets)
    return guessed | {subject for subject in needs if not guessed.isdisjoint(reachable(subject, needs))}


def has_role(inventory: Inventory, workload: Workload, namespace: str = "") -> bool:
    """Whether its ServiceAccount is bound to a role in that namespace, or else in any."""
    account = workload.spec.get("serviceAccountName") or "default"
    for binding, manifest in inventory.of("RoleBinding", "ClusterRoleBinding"):
        if namespace and binding.kind == "RoleBinding" and binding.created_in != namespace:
            continue
        for subject in entries(manifest.get("subjects")):
            named = at(subject, "kind"), at(subject, "namespace") or binding.created_in, at(subject, "name")
            if named == ("ServiceAccount", workload.namespace, account):
                return True
    return False


def doubt_about_api_server(inventory: Inventory, workload: Workload, reason: str) -> str:
    """For ``--deploy``: why a program that does not come up may only miss the API server; else empty."""
    if reason in _OF_THE_PROGRAM and (has_role(inventory, workload) or workload.id.kind in OPERANDS):
        return "it has permissions on the API server, which the egress block keeps it from reaching"
    return ""


@dataclass(frozen=True, slots=True)
class FailedStart:
    """``stand_ins``: all workloads in which one runs."""

    start: Start
    cause: NotReady
    workload: Workload
    inventory: Inventory
    stand_ins: Collection[str]

    def doubt(self) -> str:
        """The first reason why the cause may be this cluster's and not that of the manifests; empty without one."""
        return next(self._doubts(), "")

    def _doubts(self) -> Iterator[str]:
        is_of_the_program = self.cause.reason in _OF_THE_PROGRAM
        if not is_of_the_program and any(words in self.cause.message for words in _OF_THE_NODES):
            yield "your nodes may differ from sim's"
        yield from self._secrets_of_operators()
        if is_of_the_program or not self.cause.definite:
            yield from self._how_it_ran()
            yield from self._what_it_needs()
            yield from self._other_version()

    def _secrets_of_operators(self) -> Iterator[str]:
        for object_id, manifest in self.inventory.of(*_MAKE_SECRETS):
            secret = at(manifest, "spec", "target", "name") or at(manifest, "spec", "secretName") or object_id.name
            is_named = f'"{secret}"' in self.cause.message or f"/{secret}" in self.cause.message
            if is_named and object_id.created_in == self.workload.namespace:
                yield f"that Secret comes from {object_id}, whose operator is not installed here"

    def _how_it_ran(self) -> Iterator[str]:
        if shortage := shortage_behind(self.cause):
            yield shortage
        if any(at(container.spec, "securityContext", "privileged") for container in self.workload.containers):
            yield "it ran without the privileges that it asks for"
        if self.start.has_made_up_values:
            yield "it ran with values that sim generated or does not know"
        if self._may_miss_a_replaced_container():
            yield "its pod has a stand-in for an image"
        if self.start.skipped_jobs and NO_SCHEMA.search(self._log):
            yield f"a stand-in ran for the Job {listed(self.start.skipped_jobs)}, which may set its database up"

    def _what_it_needs(self) -> Iterator[str]:
        for host in self.inventory.hosts:
            if host.workload.id == self.workload.id:
                yield from self._doubts_of_host(host)
        words_in_log = set(re.findall(r"[a-z0-9-]+", self.cause.log.lower()))
        for service in self.inventory.services:
            if service.id.name in words_in_log and self._has_a_stand_in(service.workloads):
                yield f"its log mentions {service.id.name}, which is served by a stand-in"

    def _doubts_of_host(self, host: HostReference) -> Iterator[str]:
        may_miss_it = self._may_lack_a_connection() or host.host in self._log
        if may_miss_it and host.variable in self.start.operators_hosts:
            yield (
                f"{host.variable} refers to an object that an operator would create, and that operator is not "
                "installed here"
            )
        if may_miss_it and not host.in_cluster and host.service is None:
            yield f"{host.variable} is a host outside the cluster, which pods cannot reach here"
        if self._has_a_stand_in(host.targets):
            yield f"{host.variable} points to a stand-in"

    def _other_version(self) -> Iterator[str]:
        container = container_named(self.workload, self.cause.container)
        wanted = parse_image(container.image).line if container else ""
        supplied = self.start.versions.get(self.cause.container)
        if wanted and supplied and not f"{supplied}.".startswith(f"{wanted}."):
            yield f"it ran as version {supplied}, not {wanted}"

    @property
    def _log(self) -> str:
        return f"{self.cause.log}\n{self.cause.evidence}"

    def _may_lack_a_connection(self) -> bool:
        """True unless it crashed without a network error. A program that hangs may be waiting for anything."""
        has_crashed = self.cause.reason in _CRASHES and self.cause.definite
        return not has_crashed or bool(NETWORK_ERROR.search(self._log))

    def _may_miss_a_replaced_container(self) -> bool:
        if not self.start.stand_ins:
            return False
        if self.cause.container in self.start.stand_ins:
            return True
        return self._may_lack_a_connection() or bool(_NO_FILE.search(self._log))

    def _has_a_stand_in(self, workloads: Iterable[Workload]) -> bool:
        return any(str(workload.id) in self.stand_ins for workload in workloads)
