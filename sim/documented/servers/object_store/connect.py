"""Creates the clients of the object store: one with the administrator's key, and one that tests permissions."""

from __future__ import annotations

from sim.documented.servers.connector import Connector
from sim.documented.servers.live import Live
from sim.documented.servers.object_store.access import S3Access
from sim.documented.servers.object_store.access_keys import MinioKeys, SeaweedKeys
from sim.documented.servers.object_store.data import ObjectsPart
from sim.documented.servers.object_store.rotation import S3Rotator
from sim.documented.servers.object_store.setup import set_up_buckets, set_up_users
from sim.documented.topology.plan.access import bucket_users
from sim.servers.discovered.usage import IdSearch, SearchResult
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.discovered.usage import USAGE
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec


def client(stack: Connector, server: ServerSpec) -> S3Server:
    has_console = any(port.name == "console" for port in server.ports)
    return S3Server(
        server.name,
        stack.port(server, "s3"),
        access_key=stack.secret(server, "access_key_secret"),
        secret_key=stack.secret(server, "secret_key_secret"),
        console=stack.port(server, "console") if has_console else None,
    )


def access(stack: Connector, server: ServerSpec) -> S3Access:
    owner, is_minio = client(stack, server), server.image.software == "minio"
    keys = MinioKeys(server.name, owner.administration) if is_minio else SeaweedKeys(server.name, stack.execute)
    return S3Access(stack.port(server, "s3"), owner, keys)


def set_up(stack: Connector, server: ServerSpec, topology: Topology) -> None:
    """Do the work of the documented set-up Job (section 7)."""
    store = client(stack, server)
    set_up_buckets(store, topology.object_store)
    if server.image.software == "minio":  # the stand-in reads its users from its configuration file
        set_up_users(store, bucket_users(topology), stack.secrets.__getitem__)


def search(stack: Connector, server: ServerSpec, ids: IdSearch) -> SearchResult:
    keys = stack.secret(server, "access_key_secret"), stack.secret(server, "secret_key_secret")
    return USAGE.search(stack.login(server, "s3", *keys), ids)


LIVE = Live(client=client, access=access, set_up=set_up, data=ObjectsPart, search=search, rotator=S3Rotator)
