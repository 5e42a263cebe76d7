"""Step 1's rules about accounts: what clients log in with, against what their servers are started with."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from urllib.parse import unquote

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Server, Workload
from sim.manifests.read.values import entries, mapping
from sim.result import Place, Result, Rule, Severity, Step
from sim.servers.container import Container, Value, text_of
from sim.servers.kinds import STORES
from sim.servers.login import Credentials
from sim.topology.object_id import ObjectId

WRONG_PASSWORD = Rule(
    "client-password-differs",
    Step.ACCEPTED,
    Severity.ERROR,
    "A client's password differs from its server's",
    promise="Clients have the password that their server is started with",
    finds="`DB_PASSWORD` beside `DB_HOST`, or the password in a URL or in a command such as `mysql -h`, is not the "
    "one that this server is started with. In a Secret that no pod reads it is a warning.",
    reason="The server rejects every login, so the client crashes at startup or fails each request that needs the "
    "server.",
    mend="Read both from the same key of one Secret, with secretKeyRef.",
)
NO_PASSWORD = Rule(
    "client-without-password",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client has no password for a server that requires one",
    finds="A pod is configured to use a Redis that requires a password, and has that password in no variable or "
    "mounted file.",
    reason="The connection opens, so a TCP check passes, but Redis answers every command with NOAUTH.",
    mend="Give it the password from the server's Secret, or remove the variable if it does not use that server.",
)
UNKNOWN_ACCOUNT = Rule(
    "client-account-unknown",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client uses a user or a database that nothing creates",
    finds="A client is configured with a database user or schema that neither the server's variables nor a script "
    "in the manifests creates.",
    reason='On a new volume the login fails with "Access denied" or "Unknown database". It works only where '
    "somebody has created them by hand.",
    mend="Use the user and database that the server is started with, or create them in an init script or a Job.",
)
ADMINISTRATOR = Rule(
    "client-is-administrator",
    Step.ACCEPTED,
    Severity.WARNING,
    "A client logs in as its server's administrator",
    finds="A client logs in as the database's root user, or as the default user of the broker or the object store.",
    reason="One SQL injection or leaked pod then gives full control of the server, including the data of its other "
    "clients.",
    mend="Create an account for each client, with only the permissions that it needs.",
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
    mend="Generate a random password, and read it from a Secret with secretKeyRef.",
)
_FIRST_GUESSES = frozenset(
    {"", "root", "admin", "guest", "password", "secret", "minioadmin", "123456"}
    | {store.images[0] for store in STORES.values()}
)
_ADDRESS_SUFFIX = re.compile(r"_?(?:HOSTS?|HOSTNAME|ADDR|ADDRESS|ENDPOINT|SERVERS?|URL|URI)$", re.IGNORECASE)
_ACCOUNT_IN_URL = re.compile(r"://([^/:@\s]*):([^/@\s]*)@")
_CREATES_ACCOUNTS = re.compile(
    r"CREATE\s+(?:USER|ROLE|DATABASE|SCHEMA)|ALTER\s+(?:USER|ROLE)|createdb|createuser|add_user|change_password",
    re.IGNORECASE,
)


@dataclass(frozen=True, slots=True)
class _Login:
    """A client's variables for one server; each is a name and a value."""

    user: tuple[str, Value] | None
    password: tuple[str, Value] | None
    database: tuple[str, Value] | None


def account_results(inventory: Inventory) -> Iterator[Result]:
    servers = {server.workload.id: server for server in reversed(inventory.servers)}
    scripts = "\n".join(filter(_CREATES_ACCOUNTS.search, _scripts(inventory)))
    for own in inventory.servers:
        yield from _weak_password(own, inventory)
    for host in inventory.hosts:
        server = servers.get(host.targets[0].id) if len(host.targets) == 1 else None
        if server and server.workload is not host.workload and _is_its_port(host, server):
            container = next(each for each in host.workload.containers if each.name == host.container)
            yield from _login_results(host, container, server, scripts, inventory)


def client_accounts(server: Server, inventory: Inventory) -> Iterator[tuple[ObjectId, str, Credentials]]:
    """Each client that has a password for it, with that variable. What it does not name is taken from the server."""
    given = server.credentials
    for host in inventory.hosts:
        is_client = [each.id for each in host.targets] == [
            server.workload.id
        ] and host.workload.id != server.workload.id
        if is_client and _is_its_port(host, server):
            container = next(each for each in host.workload.containers if each.name == host.container)
            login = login_of(host.variable, container.variables)
            if login.password:
                user, database = login.user[1] if login.user else given.user, login.database
                own = replace(given, user=user, password=login.password[1], root_password=login.password[1])
                yield host.workload.id, login.password[0], replace(own, database=database[1]) if database else own


def changes_accounts(server: Server, inventory: Inventory) -> bool:
    """Whether a command or a file may do so on a server that has data. Init scripts run only on an empty one."""
    near = (each for each in inventory.workloads if each.namespace == server.workload.namespace)
    containers = [each for workload in near for each in workload.containers]
    files = (file for each in containers for path, file in each.files.items() if "initdb" not in path)
    words = (word for each in containers for word in each.words)
    return any(_CREATES_ACCOUNTS.search(text_of(each)) for each in (*files, *words))


def _scripts(inventory: Inventory) -> set[str]:
    containers = [each for workload in inventory.workloads for each in workload.containers]
    return {value.text or "" for each in containers for value in (*each.words, *each.files.values())}


def _is_its_port(host: HostReference, server: Server) -> bool:
    ports = host.service.ports if host.service else ()
    return host.port is None or any(
        each.number == host.port and each.target_in(server.workload) == server.port for each in ports
    )


def _weak_password(server: Server, inventory: Inventory) -> Iterator[Result]:
    given, subject = server.credentials, server.workload.id
    password = given.root_password if given.root_user else given.password
    # An image of the user's own may set a password; so may a configuration that discovery cannot read.
    plain = server.known_image and not server.container.files
    if given.asks_no_password and server.known_image:
        yield WEAK_PASSWORD.failed(
            subject, "it asks for no password", place=_place(server.workload, server.container, "", inventory)
        )
    elif password is not None and password.text is not None:
        name = next((name for name, each in server.container.variables.items() if each is password), "")
        if password.text.lower() not in _FIRST_GUESSES:
            yield WEAK_PASSWORD.passed(subject, "its password is not a default one")
        elif name or password.source or plain:
            evidence = ["that account may log in from any host"] * given.root_from_anywhere
            what = "empty" if not password.text else "a well-known one" if name else "the image's default"
            place = _place(server.workload, server.container, name, inventory)
            yield WEAK_PASSWORD.failed(subject, f"the password of its administrator is {what}", *evidence, place=place)


def login_of(variable: str, variables: Mapping[str, Value]) -> _Login:
    """``DB_HOST`` goes with ``DB_USERNAME`` and ``DB_PASSWORD``; a URL may have both in it."""
    address = variables[variable]
    if inside := _ACCOUNT_IN_URL.search(address.text or ""):
        user, password = ((variable, Value(unquote(text), address.source, address.key)) for text in inside.groups())
        return _Login(user if inside[1] else None, password, None)
    prefix = _ADDRESS_SUFFIX.sub("", variable)

    def beside(*suffixes: str) -> tuple[str, Value] | None:
        names = (f"{prefix}_{suffix}" for suffix in suffixes)
        return next(((name, variables[name]) for name in names if name in variables), None)

    return _Login(
        beside("USER", "USERNAME", "ACCESS_KEY"), beside("PASSWORD", "PASS", "SECRET_KEY"), beside("DATABASE", "NAME")
    )


def _login_results(
    host: HostReference, container: Container, server: Server, scripts: str, inventory: Inventory
) -> Iterator[Result]:
    login, given, subject = login_of(host.variable, container.variables), server.credentials, host.workload.id
    user = login.user[1].text if login.user else None
    is_root = user is not None and user == text_of(given.root_user)
    own = given.user.text if given.user else None
    same_account = is_root or (user == own and (user is not None or (login.user is None and given.user is None)))

    def failed(rule: Rule, variable: str, message: str, *evidence: str) -> Result:
        place = _place(host.workload, container, variable, inventory)
        return rule.failed(subject, message, *evidence, place=place, aspect=f"{variable} of {container.name}")

    expected, name = given.root_password if is_root else given.password, server.workload.name
    if login.password and expected and same_account and None not in {login.password[1].text, expected.text}:
        variable, value = login.password
        if value.text == expected.text:
            yield WRONG_PASSWORD.passed(subject, f"{variable} matches", aspect=f"{variable} of {container.name}")
        elif not (value.text and (value.text in scripts or "$" in value.text)):
            sources = f"client: {_source(value)}", f"server: {_source(expected)}"
            yield failed(
                WRONG_PASSWORD, variable, f"{variable} is not the password that {name} is started with", *sources
            )
    if (
        login.password is None
        and expected
        and not (given.user or given.root_user)
        and not _may_have(container, expected)
    ):
        yield failed(
            NO_PASSWORD, host.variable, f"{host.variable} names {name}, but no variable or file has its password"
        )
    if login.user and (is_root or (same_account and not given.root_user)):
        yield failed(ADMINISTRATOR, login.user[0], f"{login.user[0]} is the administrator of {name}")
    if given.root_user and server.known_image:
        built_in = " ".join(server.store.built_in_databases)
        for wanted, created in ((None if is_root else login.user, given.user), (login.database, given.database)):
            text = wanted[1].text if wanted else None
            if wanted and text and created and created.text not in {None, text} and text not in f"{scripts} {built_in}":
                yield failed(UNKNOWN_ACCOUNT, wanted[0], f"{wanted[0]} is {text}, but {name} creates {created.text}")


def _may_have(container: Container, password: Value) -> bool:
    values = (*container.variables.values(), *container.files.values(), *container.words)
    from_secrets = any(mapping(each).get("secretRef") for each in entries(container.spec.get("envFrom")))
    secret = (each for each in values if each.from_secret and (each.text is None or password.text is None))
    return from_secrets or any(secret) or any(password.text and password.text in (each.text or "") for each in values)


def _source(value: Value) -> str:
    return f"{value.key} of {value.source}" if value.source else "written in its manifest"


def _place(workload: Workload, container: Container, variable: str, inventory: Inventory) -> Place:
    names = [mapping(each).get("name") for each in entries(container.spec.get("env"))]
    return inventory.locate(
        workload.id, *container.path, *(("env", names.index(variable)) if variable in names else ())
    )
