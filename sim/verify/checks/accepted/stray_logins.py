"""Step 1's rules about the logins that are not a program's own variables: those in commands, Secrets and Jobs."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from sim.facts import Facts
from sim.manifests.discover.connections.commands import logins_in
from sim.manifests.discover.connections.hosts import hosts_in, resolve
from sim.manifests.discover.containers import ReferencedObjects
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Value, text_of
from sim.support.object_id import ObjectId
from sim.verify.checks.accepted.accounts import WRONG_PASSWORD, commands_and_files, container_of, login_of

OTHER_DATABASE = Rule(
    "job-uses-other-database",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job works on a database that no application uses",
    finds="A Job's database variable, such as `DB_DATABASE`, differs from those of all applications that use the "
    "same server.",
    reason="A migration then succeeds on the wrong database, and the applications run against an old or empty schema.",
    fix="Read the Job's database name from the same ConfigMap or Secret as the applications.",
)
_CHANGES_PASSWORDS = re.compile(r"ALTER\s+(?:USER|ROLE)|SET\s+PASSWORD|change_password", re.IGNORECASE)


class _Servers:
    """Finds the server that a host name leads to."""

    def __init__(self, inventory: Inventory) -> None:
        self._services = {(service.id.created_in, service.id.name): service for service in inventory.services}
        self._servers = {server.workload.id: server for server in reversed(inventory.servers)}

    def find(self, host: str, namespace: str) -> Server | None:
        service = resolve(host, namespace, self._services)
        return self._servers.get(service.workloads[0].id) if service and len(service.workloads) == 1 else None


def stray_login_results(inventory: Inventory) -> Iterator[Result]:
    """Checks the passwords in commands and Secrets, unless a script changes passwords; and the databases of Jobs."""
    servers = _Servers(inventory)
    if not any(map(_CHANGES_PASSWORDS.search, commands_and_files(inventory))):
        yield from _check_commands(inventory, servers)
        yield from _check_secrets(inventory, servers)
    yield from _databases_of_jobs(inventory, servers)


def _is_wrong_password(server: Server, user: Value | None, password: Value | None) -> bool:
    """True only for an account that the server is started with, and where both passwords are known."""
    actual, expected = text_of(password), text_of(_initial_password(server, text_of(user)))
    return bool(actual and expected) and actual != expected and "$" not in actual + expected


def _initial_password(server: Server, user: str) -> Value | None:
    credentials = server.credentials
    if user and user == text_of(credentials.root_user):
        return credentials.root_password
    return credentials.password if user == text_of(credentials.user) else None


def _check_commands(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    for workload in inventory.workloads:
        for container in workload.containers:
            key = "args" if "args" in container.spec else "command"
            for login in logins_in(container):
                server = servers.find(login.host, workload.namespace)
                is_ping = "admin" in login.tool  # which succeeds without a login
                if server and not is_ping and _is_wrong_password(server, login.user, login.password):
                    name = server.workload.name
                    yield WRONG_PASSWORD.failed(
                        workload.id,
                        f"{login.tool} logs in to {name} with another password than that is started with",
                        place=inventory.locate(workload.id, *container.path, key),
                        aspect=f"{login.tool} of {container.name}",
                        facts=Facts.about(name),
                    )


def _check_secrets(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    """Finds wrong passwords in Secrets that no container here reads, which makes them warnings."""
    containers = (container for workload in inventory.workloads for container in workload.containers)
    read_keys = {(value.source, value.key) for container in containers for value in container.variables.values()}
    for secret, key, server, content in _addresses_in_secrets(inventory, servers):
        login = login_of(key, content)
        if login.password is None:
            continue
        user = login.user.value if login.user else None
        password = login.password.value
        if (secret, password.key) not in read_keys and _is_wrong_password(server, user, password):
            yield WRONG_PASSWORD.failed(
                secret,
                f"{password.key} is not the password that {server.workload.name} is started with",
                place=inventory.locate(secret),
                aspect=key,
                severity=Severity.WARNING,
                facts=Facts.about(password.key, server.workload.name),
            )


def _addresses_in_secrets(
    inventory: Inventory, servers: _Servers
) -> Iterator[tuple[ObjectId, str, Server, Mapping[str, Value]]]:
    """Each Secret and key that has the address of a server, with that server and all of the Secret's content."""
    sources = ReferencedObjects(inventory.objects)
    for secret, _ in inventory.of("Secret"):
        content = sources.content(secret.created_in, secret.kind, secret.name)
        for key, value in content.items():
            for host, _port in hosts_in(key, text_of(value)):
                if server := servers.find(host, secret.created_in):
                    yield secret, key, server, content


def _databases_of_jobs(inventory: Inventory, servers: _Servers) -> Iterator[Result]:
    databases_by_server = _databases_of_applications(inventory, servers)
    for host in inventory.hosts:
        job, container = host.workload, container_of(host)
        server = servers.find(host.host, job.namespace)
        setting = login_of(host.variable, container.variables).database
        if job.id.kind != "Job" or server is None or not server.store.is_database or setting is None:
            continue
        database, in_use = setting.value.text, databases_by_server[server.workload.id]
        if not database or database in server.store.built_in_databases:
            continue
        if in_use and in_use.isdisjoint({"", database}):
            name, others = server.workload.name, sorted(in_use)
            yield OTHER_DATABASE.failed(
                job.id,
                f"{setting.variable} is {database}, but the clients of {name} use {', '.join(others)}",
                place=inventory.locate(job.id, *container.path, "env"),
                aspect=container.name,
                facts=Facts.about(setting.variable, database, name, *others),
            )


def _databases_of_applications(inventory: Inventory, servers: _Servers) -> Mapping[ObjectId, set[str]]:
    """For each server, the databases of the clients that keep running. An empty name is one that is not known."""
    databases: dict[ObjectId, set[str]] = defaultdict(set)
    for host in inventory.hosts:
        server = servers.find(host.host, host.workload.namespace)
        if server and not host.workload.runs_to_completion:
            setting = login_of(host.variable, container_of(host).variables).database
            databases[server.workload.id].add(text_of(setting.value) if setting else "")
    return databases
