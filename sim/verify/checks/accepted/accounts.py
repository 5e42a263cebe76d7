"""Step 1's rules about accounts: what clients log in with, against what their servers are started with."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from sim.facts import Facts, Problem
from sim.manifests.discover.connections.addresses import addresses_in
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Server, Workload
from sim.manifests.read.values import entries, mapping
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId
from sim.verify.checks.accepted.account_scripts import CREATES_ACCOUNTS, AccountScript, account_scripts

WRONG_PASSWORD = Rule(
    "client-password-differs",
    Step.ACCEPTED,
    Severity.ERROR,
    "A client's password differs from its server's",
    promise="Clients have the password that their server is started with",
    finds="`DB_PASSWORD` beside `DB_HOST`, or that in a connection string or a command such as `mysql -h`, is not the "
    "one that this server is started with. In a Secret that no pod reads it is a warning.",
    reason="The server rejects every login, so the client crashes at startup or fails each request that needs the "
    "server.",
    fix="Read both from the same key of one Secret, with secretKeyRef.",
)
NO_PASSWORD = Rule(
    "client-without-password",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client has no password for a server that requires one",
    finds="A pod is configured to use a Redis that requires a password, and has that password in no variable or "
    "mounted file.",
    reason="The connection opens, so a TCP check passes, but Redis answers every command with NOAUTH.",
    fix="Give it the password from the server's Secret, or remove the variable if it does not use that server.",
)
UNKNOWN_ACCOUNT = Rule(
    "client-account-unknown",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client uses a user or a database that nothing creates",
    finds="A client is configured with a database user or schema that neither the server's variables nor a script "
    "in the manifests creates. A script on that server whose names sim cannot work out may create any.",
    reason='On a new volume the login fails with "Access denied" or "Unknown database". It works only where '
    "somebody has created them by hand.",
    fix="Use the user and database that the server is started with, or create them in an init script or a Job.",
)
ADMINISTRATOR = Rule(
    "client-is-administrator",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client logs in as its server's administrator",
    finds="A client logs in as the database's root user, or as the default user of the broker or the object store. "
    "It is a note if only one application uses that server.",
    reason="One SQL injection or leaked pod then gives full control of the server, including the data of its other "
    "clients.",
    fix="Create an account for each client, with only the permissions that it needs.",
)
WEAK_PASSWORD = Rule(
    "server-password-weak",
    Step.ACCEPTED,
    Severity.WARNING,
    "A server has no password, or a well-known one",
    promise="Servers have no default password",
    finds="A server has no password, its image's default, or a well-known one such as `root`.",
    reason="These are the first passwords that an attacker tries, so any pod that can reach the server can read and "
    "delete its data.",
    fix="Generate a random password, and read it from a Secret with secretKeyRef. A server that already has data "
    "keeps its old one until you change it there, as with ALTER USER.",
)
_FIRST_GUESSES = frozenset(
    {"", "root", "admin", "guest", "password", "secret", "minioadmin", "123456"}
    | {store.images[0] for store in STORES.values()}
)
_ADDRESS_SUFFIX = re.compile(r"_?(?:HOSTS?|HOSTNAME|ADDRS?|ADDRESS(?:ES)?|ENDPOINT|SERVERS?|URL|URI)$", re.IGNORECASE)


class _Setting(NamedTuple):
    variable: str
    value: Value


@dataclass(frozen=True, slots=True)
class _Login:
    """A client's variables for one server."""

    user: _Setting | None
    password: _Setting | None
    database: _Setting | None


@dataclass(frozen=True, slots=True)
class _Client:
    """A container that names a server in one of its variables, and what it logs in with."""

    host: HostReference
    container: Container
    login: _Login
    server: Server
    inventory: Inventory

    @property
    def user(self) -> str | None:
        return self.login.user.value.text if self.login.user else None

    @property
    def is_root(self) -> bool:
        return self.user is not None and self.user == text_of(self.server.credentials.root_user)

    @property
    def uses_initial_account(self) -> bool:
        """Whether it logs in to an account that the server is started with."""
        server_user = self.server.credentials.user
        if self.is_root or (self.login.user is None and server_user is None):
            return True
        return self.user is not None and server_user is not None and self.user == server_user.text

    @property
    def expected_password(self) -> Value | None:
        credentials = self.server.credentials
        return credentials.root_password if self.is_root else credentials.password

    def aspect(self, variable: str) -> str:
        return f"{variable} of {self.container.name}"

    def failed(self, rule: Rule, variable: str, message: str, *evidence: str, values: Sequence[str] = ()) -> Result:
        return rule.failed(
            self.host.workload.id,
            message,
            *evidence,
            place=self.inventory.locate_variable(self.host.workload, self.container, variable),
            aspect=self.aspect(variable),
            facts=Facts.about(self.server.workload.name, *values),
        )


def account_results(inventory: Inventory) -> Iterator[Result]:
    """Checks each server's password, and each client's login against its server."""
    for server in inventory.servers:
        yield from _weak_password(server, inventory)
    scripts = "\n".join(filter(CREATES_ACCOUNTS.search, commands_and_files(inventory)))
    creating = list(account_scripts(inventory))
    for client in _clients(inventory):
        yield from _wrong_password(client, scripts)
        yield from _missing_password(client)
        yield from _administrator(client)
        yield from _unknown_account(client, creating)


def _clients(inventory: Inventory) -> Iterator[_Client]:
    servers = {server.workload.id: server for server in reversed(inventory.servers)}
    for host in inventory.hosts:
        server = servers.get(host.targets[0].id) if len(host.targets) == 1 else None
        if server and server.workload is not host.workload and _is_its_port(host, server):
            container = container_of(host)
            yield _Client(host, container, login_of(host.variable, container.variables), server, inventory)


def container_of(host: HostReference) -> Container:
    return next(container for container in host.workload.containers if container.name == host.container)


def client_accounts(server: Server, inventory: Inventory) -> Iterator[tuple[ObjectId, str, Credentials]]:
    """Each client that has a password for it, with that variable. What it does not name is taken from the server."""
    for host in inventory.hosts:
        leads_to_server = [target.id for target in host.targets] == [server.workload.id]
        if not leads_to_server or host.workload.id == server.workload.id or not _is_its_port(host, server):
            continue
        login = login_of(host.variable, container_of(host).variables)
        if login.password is None:
            continue
        account = replace(server.credentials, password=login.password.value, root_password=login.password.value)
        if login.user:
            account = replace(account, user=login.user.value)
        if login.database:
            account = replace(account, database=login.database.value)
        elif database := server.store.login_database(text_of(container_of(host).variables[host.variable])):
            account = replace(account, database=Value(database))
        yield host.workload.id, login.password.variable, account


def changes_accounts(server: Server, inventory: Inventory) -> bool:
    """Whether a command or a file may change the accounts of a server that has data.

    Init scripts do not count: they run only on an empty one.
    """
    neighbours = (workload for workload in inventory.workloads if workload.namespace == server.workload.namespace)
    containers = [container for workload in neighbours for container in workload.containers]
    files = (file for container in containers for path, file in container.files.items() if "initdb" not in path)
    words = (word for container in containers for word in container.words)
    return any(CREATES_ACCOUNTS.search(text_of(value)) for value in (*files, *words))


def commands_and_files(inventory: Inventory) -> set[str]:
    """The text of each word of a command, and of each mounted file."""
    containers = [container for workload in inventory.workloads for container in workload.containers]
    return {text_of(value) for container in containers for value in (*container.words, *container.files.values())}


def _is_its_port(host: HostReference, server: Server) -> bool:
    ports = host.service.ports if host.service else ()
    return host.port is None or any(
        port.number == host.port and port.target_in(server.workload) == server.port for port in ports
    )


def _weak_password(server: Server, inventory: Inventory) -> Iterator[Result]:
    credentials, subject = server.credentials, server.workload.id
    if credentials.asks_no_password and server.known_image:
        place = inventory.locate_variable(server.workload, server.container, "")
        yield WEAK_PASSWORD.failed(subject, "it asks for no password", place=place)
        return
    password = credentials.root_password if credentials.root_user else credentials.password
    if password is None or password.text is None:
        return
    if password.text.lower() not in _FIRST_GUESSES:
        yield WEAK_PASSWORD.passed(subject, "its password is not a default one")
        return
    variable = _variable_with(password, server.container)
    # An image of the user's own may set a password; so may a configuration that discovery cannot read.
    is_plain_image = server.known_image and not server.container.files
    if variable or password.source or is_plain_image:
        yield _guessable_password(server, password, variable, inventory)


def _variable_with(value: Value, container: Container) -> str:
    return next((name for name, candidate in container.variables.items() if candidate is value), "")


def _guessable_password(server: Server, password: Value, variable: str, inventory: Inventory) -> Result:
    if not password.text:
        problem, what = Problem.EMPTY_CREDENTIALS, "empty"
    elif variable:
        problem, what = Problem.WELL_KNOWN_CREDENTIALS, "a well-known one"
    else:
        problem, what = Problem.DEFAULT_CREDENTIALS, "the image's default"
    evidence = ["that account may log in from any host"] if server.credentials.root_from_anywhere else []
    return WEAK_PASSWORD.failed(
        server.workload.id,
        f"the password of its administrator is {what}",
        *evidence,
        place=inventory.locate_variable(server.workload, server.container, variable),
        facts=Facts(problem=problem),
    )


def login_of(variable: str, variables: Mapping[str, Value]) -> _Login:
    """The login that goes with an address: ``DB_USERNAME`` and ``DB_PASSWORD`` for ``DB_HOST``, or that in a URL."""
    value = variables[variable]
    for address in addresses_in(text_of(value)):
        if address.written_password is not None:
            account = address.account
            user = _Setting(variable, Value(account.user, value.source, value.key))
            password = _Setting(variable, Value(account.password, value.source, value.key))
            return _Login(user=user if account.user else None, password=password, database=None)
    prefix = _ADDRESS_SUFFIX.sub("", variable)

    def sibling_setting(*suffixes: str) -> _Setting | None:
        names = (f"{prefix}_{suffix}" for suffix in suffixes)
        return next((_Setting(name, variables[name]) for name in names if name in variables), None)

    return _Login(
        user=sibling_setting("USER", "USERNAME", "ACCESS_KEY"),
        password=sibling_setting("PASSWORD", "PASS", "SECRET_KEY"),
        database=sibling_setting("DATABASE", "NAME"),
    )


def _wrong_password(client: _Client, scripts: str) -> Iterator[Result]:
    expected = client.expected_password
    if not (client.login.password and expected and client.uses_initial_account):
        return
    variable, password = client.login.password
    if password.text is None or expected.text is None:
        return
    may_be_set_later = bool(password.text) and (password.text in scripts or "$" in password.text)
    if password.text == expected.text:
        yield WRONG_PASSWORD.passed(client.host.workload.id, f"{variable} matches", aspect=client.aspect(variable))
    elif not may_be_set_later:
        message = f"{variable} is not the password that {client.server.workload.name} is started with"
        sources = f"client: {_source(password)}", f"server: {_source(expected)}"
        yield client.failed(WRONG_PASSWORD, variable, message, *sources)


def _missing_password(client: _Client) -> Iterator[Result]:
    """Only for a server without user names, such as Redis."""
    credentials, expected = client.server.credentials, client.expected_password
    if client.login.password or credentials.user or credentials.root_user:
        return
    if expected and not _may_have(client.container, expected):
        variable = client.host.variable
        message = f"{variable} names {client.server.workload.name}, but no variable or file has its password"
        yield client.failed(NO_PASSWORD, variable, message)


def _administrator(client: _Client) -> Iterator[Result]:
    """A server that only one application uses has nobody else's data."""
    uses_only_account = client.uses_initial_account and not client.server.credentials.root_user
    if client.login.user and (client.is_root or uses_only_account):
        variable, server = client.login.user.variable, client.server.workload
        result = client.failed(ADMINISTRATOR, variable, f"{variable} is the administrator of {server.name}")
        lasting = (host for host in client.inventory.hosts if not host.workload.runs_to_completion)
        images = {container_of(host).image for host in lasting if _is_client_of(host, server)}
        yield result if len(images) > 1 else replace(result, severity=Severity.NOTE)


def _is_client_of(host: HostReference, server: Workload) -> bool:
    return host.workload.id != server.id and any(target.id == server.id for target in host.targets)


def _unknown_account(client: _Client, scripts: Sequence[AccountScript]) -> Iterator[Result]:
    server, credentials = client.server, client.server.credentials
    if not (credentials.root_user and server.known_image) or server.container.has_unread_variables:
        return
    user = None if client.is_root else client.login.user
    accounts = (("user", user, credentials.user), ("database", client.login.database, credentials.database))
    for what, setting, created in accounts:
        if setting is None or created is None or created.text is None:
            continue
        name = setting.value.text
        if not name or name in (created.text, *server.store.built_in_databases):
            continue
        if not any(script.may_create(what, name, server) for script in scripts):
            message = f"{setting.variable} is {name}, but {server.workload.name} creates {created.text}"
            yield client.failed(UNKNOWN_ACCOUNT, setting.variable, message, values=(name, created.text))


def _may_have(container: Container, password: Value) -> bool:
    """Whether the container has the password, or something from a Secret that may be it."""
    if any(mapping(source).get("secretRef") for source in entries(container.spec.get("envFrom"))):
        return True
    for value in (*container.variables.values(), *container.files.values(), *container.words):
        if value.from_secret and (value.text is None or password.text is None):
            return True
        if password.text and password.text in text_of(value):
            return True
    return False


def _source(value: Value) -> str:
    return f"{value.key} of {value.source}" if value.source else "written in its manifest"
