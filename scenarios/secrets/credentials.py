"""The steps of rotating a service's credentials, on the servers and in the secrets store, with what each records."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.documented.servers.restoring import rotator_of
from sim.documented.servers.vault.entries import entries
from sim.documented.servers.vault.sync import external_secret
from sim.documented.topology.plan.replicas import pods_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.credentials import Credential, Rotator
from sim.stacks.undo import UndoStep
from sim.support.waiting import poll
from sim.topology.plan.model import ServerKind

from .checks.rotation import expected_codes
from .rollout import pod_names, wait_ready
from .sessions import as_operator, undone, vault

_APPLIED_S = 15.0
_VARIABLES: Mapping[ServerKind, tuple[str, str]] = {
    "mysql": ("DB_PASSWORD", "DB_DATABASE"),
    "rabbitmq": ("RABBITMQ_PASSWORD", "RABBITMQ_VHOST"),
    "redis": ("REDIS_PASSWORD", "REDIS_PREFIX"),
    "object-store": ("AWS_SECRET_ACCESS_KEY", "AWS_BUCKET"),
}
"""A pod's variables with the password for a kind of server, and with what it opens there."""


@dataclass(frozen=True, slots=True)
class _Change:
    """One credential: ``path`` is its entry in the secrets store, ``secret`` the plan's name of the old password."""

    kind: ServerKind
    server: str
    scope: str
    path: str
    secret: str
    rotator: Rotator
    old: Credential
    new: Credential

    @classmethod
    def of(cls, context: ScenarioContext, key: str, kind: ServerKind) -> _Change:
        service = context.topology.services[key]
        pod, (password, opens) = pods_of(context.plan, service.name)[0], _VARIABLES[kind]
        path = external_secret(context.topology, pod).data[password].path
        entry = next(entry for entry in entries(context.topology) if entry.path == path)
        (secret,), scope = entry.secrets, pod.environment[opens]
        server = context.plan.of_kind(kind)[0].name
        if kind == "mysql":
            server = context.topology.databases[str(service.database)].deployment
        rotator = rotator_of(kind)(context.servers, server, scope)
        old = Credential(entry.properties["username"], context.servers.secret(secret))
        return cls(kind, server, scope, path, secret, rotator, old, rotator.successor(old, secrets.token_hex(16)))

    def log_in(self) -> tuple[str, str]:
        return self.rotator.log_in(self.old), self.rotator.log_in(self.new)


@dataclass(frozen=True, slots=True)
class Rotation:
    """``service`` is the Deployment whose credentials change."""

    context: ScenarioContext
    service: str
    changes: tuple[_Change, ...]

    @classmethod
    def of(cls, context: ScenarioContext, key: str, kinds: Sequence[ServerKind]) -> Rotation:
        """Generates the new passwords; changes nothing yet."""
        return cls(
            context, context.topology.services[key].name, tuple(_Change.of(context, key, kind) for kind in kinds)
        )

    @property
    def pods(self) -> list[str]:
        return pod_names(self.context, self.service)

    def undo_steps(self) -> list[UndoStep]:
        """Restore the stack's own credentials on the servers, in the store and in the pods."""
        store = vault(self.context).name
        return [
            *(UndoStep("access", c.server, ("credential", c.old.user, c.secret, c.scope)) for c in self.changes),
            *(UndoStep("access", store, ("entry", c.path, c.old.user, c.secret)) for c in self.changes),
            *(UndoStep("renew", pod) for pod in self.pods),
        ]

    @contextmanager
    def undone(self) -> Iterator[None]:
        with undone(self.context, "credential rotation", self.undo_steps()):
            yield
        for pod in self.pods:
            wait_ready(self.context, pod)

    def add_new(self) -> None:
        """The server first: a sync must never fetch a credential that is not valid yet."""
        for change in self.changes:
            change.rotator.add(change.old, change.new)
            as_operator(self.context).write(change.path, {"username": change.new.user, "password": change.new.password})

    def revoke_old(self) -> None:
        for change in self.changes:
            change.rotator.revoke(change.old)

    def record_logins(self, phase: str) -> None:
        """Try the old and the new credentials. A cluster or a reload may take a moment to apply a change."""
        for change in self.changes:
            expected = expected_codes(change.kind, phase)
            old, new = poll(change.log_in, self.context.clock, deadline_s=_APPLIED_S, satisfied=expected.__eq__)
            self.context.record(
                ops.PASSWORDS, change.server, Outcome.OK, phase=phase, kind=change.kind, old=old, new=new
            )

    def record_pods(self, phase: str) -> None:
        """Which passwords each pod has, and which servers its health report says it cannot use."""
        values = {c.secret: c.old.password for c in self.changes} | {c.kind: c.new.password for c in self.changes}
        for pod in self.pods:
            found = self.context.control.exposed(pod, values)
            self.context.record(
                ops.POD_CREDENTIALS,
                pod,
                Outcome.OK,
                phase=phase,
                old=[change.kind for change in self.changes if change.secret in found],
                new=[change.kind for change in self.changes if change.kind in found],
                down=self.dependencies_down(pod),
            )

    def dependencies_down(self, pod: str) -> Mapping[str, str]:
        """Dependency → reason, from the pod's health report."""
        report = self.context.servers.service(pod).health().document()
        listed = report.get("dependencies", {}) if isinstance(report, Mapping) else {}
        return {name: str(entry.get("reason", "")) for name, entry in listed.items() if entry.get("state") != "up"}

    def record_log_search(self) -> None:
        """Search the logs of all servers involved for the new passwords, which no other scenario knows."""
        plan = self.context.plan
        apps = {self.service, vault(self.context).app, *(plan.server(change.server).app for change in self.changes)}
        logs = {server.name: self.context.control.logs(server.name) for server in plan.servers if server.app in apps}
        found = [(name, c.kind) for name, text in logs.items() for c in self.changes if c.new.password in text]
        self.context.record(ops.PASSWORDS_LOGGED, "", Outcome.OK, characters=sum(map(len, logs.values())), found=found)
