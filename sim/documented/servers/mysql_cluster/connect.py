"""The client of the InnoDB cluster, and its set-up. A single node has the client of any MySQL server."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.mysql.connect import client as node_client
from sim.documented.servers.mysql_cluster.client import MySqlCluster
from sim.documented.servers.mysql_cluster.configuration import MEMBER, REPLICA
from sim.documented.servers.mysql_cluster.forming import form, prevent_futile_joins
from sim.documented.servers.mysql_cluster.node import Node
from sim.documented.servers.mysql_cluster.plan import NODE_KIND
from sim.servers.mysql.admin import LocalAdmin
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, router: ServerSpec) -> MySqlCluster:
    logins = {
        schema: (router.facts[f"{schema}.user"], stack.secret(router, f"{schema}.password_secret"))
        for schema in router.facts["schemas"].split(",")
    }
    nodes = {node.spec.name: node for role in (MEMBER, REPLICA) for node in _nodes(stack, role)}
    return MySqlCluster(router.name, stack.port(router, "mysql"), nodes, logins)


def set_up(stack: Connector, _server: ServerSpec, _topology: Topology) -> None:
    form(_nodes(stack, MEMBER), _nodes(stack, REPLICA), stack.clock)


def _nodes(stack: Connector, role: str) -> list[Node]:
    return [
        Node(
            server,
            stack.port(server, "mysql"),
            stack.secret(server, "account_secret"),
            LocalAdmin(server.name, stack.secret(server, "root_password_secret"), stack.execute),
        )
        for server in stack.plan.of_kind(NODE_KIND)
        if server.facts["role"] == role
    ]


LIVE = Live(client=node_client, set_up=set_up, before_resume=prevent_futile_joins, set_up_on_resume=True)
