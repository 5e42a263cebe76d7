"""Tries every entry of the secrets store as each service, reads the audit log, and searches pods for secrets."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from sim.checks import operations as ops
from sim.documented.servers.vault.client import ENTRIES, LOGIN
from sim.documented.servers.vault.entries import VaultEntry, all_entries, entries
from sim.documented.servers.vault.protocol import SecretsSession
from sim.errors import Refused
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.undo import UndoStep
from sim.support.waiting import poll
from sim.topology.names import deployment_names

from .checks.access import OPERATOR
from .sessions import as_operator, as_service, undone, vault

_FORBIDDEN = "403"
_WRITTEN_S = 5.0
_WILDCARD = "database/*"


def read_everything(context: ScenarioContext) -> None:
    """The operator first: a missing entry would be refused to the services as well."""
    stored = all_entries(context.topology, context.plan.secret_names)
    _try_all(context, OPERATOR, as_operator(context), stored)
    for service in deployment_names(context.topology):
        _try_all(context, service, as_service(context, service), stored)


def widen_a_policy(context: ScenarioContext) -> None:
    """Try every entry while one service's policy has a wildcard for all databases, and again without it."""
    service, stored = context.topology.gateway.name, entries(context.topology)
    own = tuple(entry.path for entry in stored if service in entry.readers)
    with undone(context, "wide policy", [UndoStep("access", vault(context).name, ("policy", service, *own))]):
        as_operator(context).set_policy(service, (*own, _WILDCARD))
        context.record(ops.POLICY_WIDENED, vault(context).name, Outcome.OK, actor=service, path=_WILDCARD)
        _try_all(context, service, as_service(context, service), stored)
    _try_all(context, service, as_service(context, service), stored)


def _try_all(context: ScenarioContext, actor: str, session: SecretsSession, stored: tuple[VaultEntry, ...]) -> None:
    values = {entry.path: entry.filled(context.servers.secret) for entry in stored}
    found = {path: _unless_forbidden(session.read, path) for path in values}
    own = next((entry.path for entry in stored if actor in entry.readers), stored[0].path)
    beyond = {
        "change its entries": _unless_forbidden(session.write, own, values[own]),
        "list entries": _unless_forbidden(session.names, own.partition("/")[0]),
    }
    context.record(
        ops.SECRETS_READ,
        vault(context).name,
        Outcome.OK,
        actor=actor,
        read=[path for path, answer in found.items() if answer is not None],
        refused=[path for path, answer in found.items() if answer is None],
        stale=[path for path, answer in found.items() if answer is not None and answer != values[path]],
        beyond=[what for what, answer in beyond.items() if answer is not None],
    )


def _unless_forbidden(attempt: Callable[..., Any], *arguments: Any) -> Any:
    """The answer; None when a policy forbids it. Any other refusal is raised."""
    try:
        return attempt(*arguments)
    except Refused as refusal:
        if refusal.code != _FORBIDDEN:
            raise
        return None


def audit(context: ScenarioContext) -> None:
    """Each service logs in, reads an entry of its own and tries one that no service may read."""
    server, stored, began_s = vault(context).name, entries(context.topology), context.clock.now_s()
    (unowned, *_) = (entry.path for entry in stored if not entry.readers)
    asked: list[tuple[str, str, bool]] = []
    for service in deployment_names(context.topology):
        session = as_service(context, service)
        asked.append((service, LOGIN, True))
        for path in (next(entry.path for entry in stored if service in entry.readers), unowned):
            allowed = _unless_forbidden(session.read, path) is not None
            asked.append((service, f"{ENTRIES}/data/{path}", allowed))
    lines = poll(
        lambda: [line for _, line in context.control.log_lines_since(server, began_s)],
        context.clock,
        deadline_s=_WRITTEN_S,
        satisfied=lambda found: len(list(_answers(found))) >= len(asked),
    )
    known = {name: context.servers.secret(name) for entry in stored for name in entry.secrets}
    context.record(
        ops.AUDIT,
        server,
        Outcome.OK,
        asked=asked,
        logged=list(_answers(lines)),
        exposed=sorted(name for name, value in known.items() if any(value in line for line in lines)),
    )


def _answers(lines: list[str]) -> Iterator[tuple[str, str, bool]]:
    """(service, path, allowed) of each response in the audit log, which shares stdout with the server log."""
    for text in lines:
        line: Mapping[str, Any] = json.loads(text) if text.startswith("{") else {}
        if line.get("type") == "response":
            login = (line.get("auth") or {}).get("metadata") or {}
            yield login.get("role_name", ""), line["request"]["path"], not line.get("error")


def exposed(context: ScenarioContext) -> None:
    """Search each pod's environment and command line, which anyone who may inspect the pod can read."""
    values = {name: context.servers.secret(name) for name in context.plan.secret_names}
    for server in context.plan.servers:
        found = context.control.exposed(server.name, values)
        context.record(ops.EXPOSED, server.name, Outcome.OK, app=server.app, secrets=list(found))
