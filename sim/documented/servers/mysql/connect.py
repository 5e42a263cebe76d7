"""The clients of one MySQL server."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.mysql.access import MySqlAccess
from sim.documented.servers.mysql.data import DatabasePart
from sim.documented.servers.mysql.rotation import MySqlRotator
from sim.documented.servers.mysql.settings import MySqlSettings
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.mysql.client import MySqlServer
from sim.servers.mysql.discovered.usage import usage_over
from sim.servers.mysql.driver import SocketAdmin
from sim.servers.mysql.ledger import connect_as_root_if_possible
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> MySqlServer:
    return MySqlServer(
        server.name,
        stack.port(server, "mysql"),
        user=server.facts["user"],
        password=stack.secret(server, "password_secret"),
        root_password=stack.secret(server, "root_password_secret"),
        execute=stack.execute,
        local_socket=stack.local_socket,
    )


def access(stack: Connector, server: ServerSpec) -> MySqlAccess:
    root_password = stack.secret(server, "root_password_secret")
    return MySqlAccess(
        server.name,
        stack.port(server, "mysql"),
        root_password=root_password,
        execute=stack.execute,
        local_socket=stack.local_socket,
    )


def settings(stack: Connector, server: ServerSpec) -> MySqlSettings:
    password = stack.secret(server, "root_password_secret")
    return MySqlSettings(SocketAdmin(server.name, password, stack.execute, stack.local_socket))


def search(stack: Connector, server: ServerSpec, ids: IdSearch) -> SearchResult:
    login = stack.login(
        server, "mysql", server.facts["user"], stack.secret(server, "password_secret"), server.facts["schema"]
    )
    return usage_over(connect_as_root_if_possible).search(login, ids)


LIVE = Live(client=client, access=access, settings=settings, data=DatabasePart, search=search, rotator=MySqlRotator)
