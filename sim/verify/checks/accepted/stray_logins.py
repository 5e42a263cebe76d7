"""Step 1's rules about the logins that are not a program's own variables: those in commands, Secrets and Jobs."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator

from sim.manifests.discover.commands import logins_in
from sim.manifests.discover.containers import Sources
from sim.manifests.discover.hosts import hosts_in, resolve
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.result import Result, Rule, Severity, Step
from sim.servers.container import Value, text_of
from sim.topology.object_id import ObjectId
from sim.verify.checks.accepted.accounts import WRONG_PASSWORD, login_of

OTHER_DATABASE = Rule(
    "job-uses-other-database",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job works on a database that no application uses",
    finds="A Job's database variable, such as `DB_DATABASE`, differs from those of all applications that use the "
    "same server.",
    reason="A migration then succeeds on the wrong database, and the applications run against an old or empty schema.",
    mend="Read the Job's database name from the same ConfigMap or Secret as the applications.",
)
_CHANGES_PASSWORDS = re.compile(r"ALTER\s+(?:USER|ROLE)|SET\s+PASSWORD|change_password", re.IGNORECASE)


class _Servers:
    def __init__(self, inventory: Inventory) -> None:
        self._services = {(each.id.created_in, each.id.name): each for each in inventory.services}
        self._servers = {each.workload.id: each for each in reversed(inventory.servers)}

    def at(self, host: str, namespace: str) -> Server | None:
        service = resolve(host, namespace, self._services)
        return self._servers.get(service.workloads[0].id) if service and len(service.workloads) == 1 else None


def stray_login_results(inventory: Inventory) -> Iterator[Result]:
    servers = _Servers(inventory)
    values = (
        one
        for workload in inventory.workloads
        for each in workload.containers
        for one in (*each.words, *each.files.values())
    )
    if not any(_CHANGES_PASSWORDS.search(text_of(each)) for each in values):
        yield from _in_commands(inventory, servers)
        yield from _in_secrets(inventory, servers)
    yield from _databases(inventory, servers)


def _differs(server: Server, user: Value | None, password: Value | None) -> bool:
    """Only for an account that the server is started with, and where both passwords are known."""
    given, name = server.credentials, text_of(user)
    is_root = bool(name) and name == text_of(given.root_user)
    expected = given.root_password if is_root else given.password if name == text_of(given.user) else None
    if expected is None or password is None or not expected.text or not password.text:
        return False
    return password.text != expected.text and "$" not in password.text + expected.text


def _in_commands(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    for workload in inventory.workloads:
        for container, login in ((each, one) for each in workload.containers for one in logins_in(each)):
            server = servers.at(login.host, workload.namespace)
            # A ping succeeds without a login.
            if server and "admin" not in login.tool and _differs(server, login.user, login.password):
                yield WRONG_PASSWORD.failed(
                    workload.id,
                    f"{login.tool} logs in to {server.workload.name} with another password than that is started with",
                    place=inventory.locate(
                        workload.id, *container.path, "args" if "args" in container.spec else "command"
                    ),
                    aspect=f"{login.tool} of {container.name}",
                )


def _in_secrets(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    """A warning, since no container here reads that password."""
    containers = (each for workload in inventory.workloads for each in workload.containers)
    read = {(one.source, one.key) for each in containers for one in each.variables.values()}
    sources = Sources(inventory.objects)
    for known, _ in inventory.of("Secret"):
        content = sources.content(known.created_in, known.kind, known.name)
        for key, (host, _) in ((name, one) for name, each in content.items() for one in hosts_in(name, text_of(each))):
            login, server = login_of(key, content), servers.at(host, known.created_in)
            user, password = (each[1] if each else None for each in (login.user, login.password))
            if server and password and (known, password.key) not in read and _differs(server, user, password):
                message = f"{password.key} is not the password that {server.workload.name} is started with"
                yield WRONG_PASSWORD.failed(
                    known, message, place=inventory.locate(known), aspect=key, severity=Severity.WARNING
                )


def _databases(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    used: dict[ObjectId, set[str]] = defaultdict(set)
    of_jobs = []
    for host in inventory.hosts:
        container = next(each for each in host.workload.containers if each.name == host.container)
        server, named = (
            servers.at(host.host, host.workload.namespace),
            login_of(host.variable, container.variables).database,
        )
        if server and server.store.is_database and host.workload.id.kind == "Job" and named and named[1].text:
            of_jobs.append((host.workload, container, server, named))
        elif server and not host.workload.runs_to_completion:
            used[server.workload.id].add(text_of(named[1]) if named else "")
    for job, container, server, (variable, value) in of_jobs:
        known = used[server.workload.id]
        if known and known.isdisjoint({"", value.text}) and value.text not in server.store.built_in_databases:
            message = (
                f"{variable} is {value.text}, but the clients of {server.workload.name} use {', '.join(sorted(known))}"
            )
            yield OTHER_DATABASE.failed(
                job.id, message, place=inventory.locate(job.id, *container.path, "env"), aspect=container.name
            )
