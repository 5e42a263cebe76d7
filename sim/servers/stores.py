"""The table of the servers that sim finds in anybody's manifests. Importing it loads no driver."""

from __future__ import annotations

from collections.abc import Mapping

from sim.servers.alertmanager import image as alertmanager
from sim.servers.discovered.store import Store
from sim.servers.discovered.undrilled import UNDRILLED
from sim.servers.kafka import store as kafka
from sim.servers.mariadb import store as mariadb
from sim.servers.mongodb import store as mongodb
from sim.servers.mysql import store as mysql
from sim.servers.object_store import store as object_store
from sim.servers.postgresql import store as postgresql
from sim.servers.prometheus import image as prometheus
from sim.servers.rabbitmq import store as rabbitmq
from sim.servers.redis import store as redis
from sim.servers.smtp import store as smtp

_TABLE = (
    rabbitmq.STORE,
    mysql.STORE,
    object_store.STORE,
    redis.STORE,
    mariadb.STORE,
    postgresql.STORE,
    mongodb.STORE,
    kafka.STORE,
    smtp.STORE,
    *UNDRILLED,
)

STORES: Mapping[str, Store] = {store.name: store for store in _TABLE}
SUPPLIED_KINDS = sorted(name for name, store in STORES.items() if store.managed)
OPERANDS = {store.operand.kind: store.operand for store in _TABLE if store.operand}
IMAGE_RECIPES = (*(store.image for store in _TABLE if store.image), alertmanager.IMAGE, prometheus.IMAGE)
"""How each of sim's builds is laid out like the official image."""
