"""Asks the servers of each application that fails before any fault whether they have what it asks of them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus

from sim.cluster.probing.http_clients import RequestOutcome
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import likely_dependencies
from sim.manifests.discover.model import Server, Workload
from sim.report.printable import printable
from sim.servers.discovered.container import text_of
from sim.servers.discovered.usage_access import Rejection, UsageAccess
from sim.support.log_excerpts import error_lines
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.connections import ClientRefused
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.http.http_requests import ask_services
from sim.verify.observers.http.request_paths import ServicePath
from sim.verify.observers.rejected_logins import doubt_about_account, probes_with_its_tools
from sim.verify.observers.servers.server_data import access_to_pod, recent_log
from sim.verify.observers.sessions import ask_each, client_pods, links_at

_RECENT_S = 60.0
_WHOLE_LOG_S = 86_400


@dataclass(frozen=True, slots=True)
class _FailingClient:
    """``routes``: those that answer with a server error."""

    program: Workload
    last_error: str
    routes: Sequence[ServicePath]
    servers: Sequence[Server]

    def has_logged(self, pattern: str, server: Server) -> bool:
        """An error does not say which of two such servers it comes from."""
        is_only_one = sum(needed.kind == server.kind for needed in self.servers) == 1
        return bool(is_only_one and pattern and re.search(pattern, self.last_error))


def record_refused_clients(
    platform: Deployed, recorder: Recorder, answers: Mapping[ServicePath, RequestOutcome]
) -> None:
    """Asks only servers that sim has deployed. ``answers``: the routes' latest."""
    if not platform.cluster.capabilities.deploys_workloads:
        return
    failing = list(_failing_clients(platform, answers))

    def ask(server: Server) -> list[ClientRefused]:
        usage = server.store.ledger.access.usage if server.store.ledger else None
        clients = [client for client in failing if server in client.servers]
        clients = [client for client in clients if not doubt_about_account(platform, client.program, server)]
        if not (usage and clients and platform.view.ready_pods(server.workload)):
            return []
        return list(_refusals(platform, server, usage, clients))

    for refusals in ask_each(platform.real_servers(), ask).values():
        for refusal in refusals:
            recorder.record(refusal)


def _failing_clients(platform: Deployed, answers: Mapping[ServicePath, RequestOutcome]) -> Iterator[_FailingClient]:
    culprits = {journey.culprit: journey.log for journey in JourneyTried.all_in(tuple(platform.recorder.history))}
    broken = [route for route, answer in answers.items() if answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR]
    needs = likely_dependencies(platform.inventory)
    for program in platform.programs():
        routes = [route for route in broken if route.leads_to(program)]
        if routes or str(program.id) in culprits or not platform.view.is_complete(program):
            errors = error_lines(culprits.get(str(program.id)) or platform.log_with_error(program))
            servers = [server for server in platform.real_servers() if server.workload.id in needs.get(program.id, ())]
            yield _FailingClient(program, errors[-1] if errors else "", routes, servers)


def _refusals(
    platform: Deployed, server: Server, usage: UsageAccess, clients: Sequence[_FailingClient]
) -> Iterator[ClientRefused]:
    """If the server has let another application in, a rejected login is the client's own mistake."""
    has_sessions = any(links_at(platform, [server]).values())
    rejections = [] if has_sessions else _rejections(platform, server, usage, clients)
    pods = client_pods(platform)
    rejection_texts = {
        pods[rejection.address].program.id: rejection.text for rejection in rejections if rejection.address in pods
    }
    for client in clients:
        refused = ClientRefused(
            target=str(server.workload.id),
            outcome=Outcome.FAILED,
            client=str(client.program.id),
            is_login=True,
            message=client.last_error,
            set_up_with=_describe_account(server),
        )
        if client.has_logged(usage.missing_schema_text, server):
            yield replace(refused, is_login=False)
        elif rejection_texts.get(client.program.id) and not probes_with_its_tools(client.program, server):
            yield replace(refused, message=printable(rejection_texts[client.program.id]))
        elif not has_sessions and client.has_logged(usage.rejection_text, server):
            yield refused


def _rejections(
    platform: Deployed, server: Server, usage: UsageAccess, clients: Sequence[_FailingClient]
) -> list[Rejection]:
    """Lists the recent ones, and those that the failing requests bring about. sim may have no login itself."""
    pod = platform.view.ready_pods(server.workload)[0]
    access = access_to_pod(platform, server, pod)
    rejections: list[Rejection] = []
    with suppress(SimError):
        rejections += (rejection for rejection in usage.rejections(access).known if rejection.age_s < _RECENT_S)
    routes = [client.routes[0] for client in clients if client.routes]
    if usage.watch_rejections and routes:
        whole_log = partial(recent_log, platform, pod, server.container.name, _WHOLE_LOG_S)
        with suppress(SimError):
            with usage.watch_rejections(replace(access, log=whole_log)) as watched:
                platform.note(f"sim used the query log of {server.workload.name} for a moment, to see whom it rejects")
                ask_services(platform, routes)
            rejections += watched
    return rejections


def _describe_account(server: Server) -> str:
    account = server.credentials
    user = f"the user {text_of(account.user)}" if text_of(account.user) else "no user"
    if account.user and not text_of(account.password):
        user += " without a password"
    if not server.store.is_database:
        return user if account.user else ""
    return f"{user}, and {f'the database {text_of(account.database)}' if text_of(account.database) else 'no database'}"
