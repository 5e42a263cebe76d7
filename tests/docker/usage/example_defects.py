"""A ``conftest.py`` that gives the platform the defect which each example scenario is there to find."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import pymysql
import pytest
import redis
import requests

from sim.documented.containers.stack import open_stack
from sim.engine.connection import connect


@pytest.fixture(autouse=True)
def _defect(request: pytest.FixtureRequest, sim_platform) -> Iterator[None]:
    stack = open_stack(connect(), sim_platform.name)
    with ExitStack() as undo:
        match request.node.name.rpartition("_")[2]:
            case "database":
                undo.enter_context(stack.engine.network()).remove_policies()
            case "queues":
                operator, user = sim_platform.rabbitmq(), sim_platform.rabbitmq("products").user
                url = (
                    f"{operator.management_url}/api/permissions/{requests.utils.quote(operator.vhost, safe='')}/{user}"
                )
                everything = dict.fromkeys(("configure", "write", "read"), ".*")
                requests.put(url, json=everything, auth=(operator.user, operator.password), timeout=30)
            case "keys":
                user = sim_platform.redis("products").user
                redis.Redis.from_url(sim_platform.redis().url).execute_command("ACL", "SETUSER", user, "allkeys")
            case "bucket":
                user = sim_platform.bucket("products").access_key
                stack.servers.object_store().administration().policy_set("readwrite", user=user)
            case "mysql":  # a table that acknowledges each row, and is empty after a restart
                db = sim_platform.mysql("contacts")
                login = {"host": db.host, "port": db.port, "user": db.user, "password": db.password}
                with pymysql.connect(**login, database=db.database) as connection:
                    connection.cursor().execute("ALTER TABLE forms MODIFY message VARCHAR(200), ENGINE=MEMORY")
            case "up":  # a request takes several packets. It is to be late, and not to time out
                sim_platform.faults.latency("products", delay_s=0.2)
        yield
