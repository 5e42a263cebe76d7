"""Runs a mix of object store operations at a steady and then a rising rate, like warp's ``mixed`` benchmark."""

from __future__ import annotations

import random
from functools import partial

from sim.documented.objective_keys import server_keys
from sim.errors import Refused
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocol import ObjectAnswer, ObjectStore

from .checks.servers import judge_object_store
from .measuring import STAGE_S, STEADY_S, announce, measure
from .server_flow import server_flow

RATE_PER_S = 25.0
"""The document names no rate. At its CPU limit of 200m the stand-in serves about 60 a second on two cores; a rate near
that would fail whenever the machine is a little slower."""
CONNECTIONS = 6
BODY_BYTES = 64 * 1024
SHARES = {"GET": 60, "PUT": 30, "DELETE": 10}
_POOL = 4
"""Objects per connection."""


def run(context: ScenarioContext) -> None:
    store = context.servers.object_store()
    server = context.plan.server(store.name)
    announce(context, [server.app])
    bucket = context.topology.object_store.buckets[0].name
    prefix = f"sim-load-{context.rng.getrandbits(48):012x}"
    body = random.Random(context.rng.getrandbits(32)).randbytes(BODY_BYTES)  # noqa: S311 - reproducible, not secret
    pools = [[f"{prefix}/{number}/{key:03d}" for key in range(_POOL)] for number in range(CONNECTIONS)]
    try:
        for pool in pools:
            for key in pool:
                _good("PUT", store.put(bucket, key, body))
        workers = [partial(_one, store, bucket, pool, body) for pool in pools]
        measure(context, server_flow(context, [server], workers, "operations", RATE_PER_S))
    finally:
        for pool in pools:
            for key in pool:
                store.delete(bucket, key, every_version=True)


def _one(store: ObjectStore, bucket: str, pool: list[str], body: bytes, number: int) -> str:
    """Perform operation ``number``, which is also the seed of its random choices; returns its kind.

    Each connection has objects of its own, so that none reads what another has just deleted.
    """
    rng = random.Random(number)  # noqa: S311 - reproducible, not secret
    kind = rng.choices(list(SHARES), list(SHARES.values()))[0]
    key = pool[rng.randrange(len(pool))]
    if kind == "DELETE":
        _good(kind, store.delete(bucket, key))
        _good("PUT", store.put(bucket, key, body))  # restore the object, because later requests read it
    elif kind == "PUT":
        _good(kind, store.put(bucket, key, body))
    else:
        answer = store.get(bucket, key)
        _good(kind, answer)
        if answer.body != body:
            raise Refused(f"GET gave back {len(answer.body)} other bytes.", "OTHER")
    return kind


def _good(kind: str, answer: ObjectAnswer) -> None:
    if not answer.accepted:
        raise Refused(f"{kind} was answered {answer.status} {answer.code}.", str(answer.status))


OBJECT_STORE = Scenario(
    name="throughput/object-store",
    claim="The object store meets its objective for reads, writes and deletes, and is no slower than in an "
    "earlier run.",
    section="7",
    needs=("object-store",),
    run=run,
    judge=judge_object_store,
    source="minio/warp, mixed; document, section 9 (alert above 1 s)",
    parameters={"rate_per_s": RATE_PER_S, "connections": float(CONNECTIONS), "steady_s": STEADY_S, "stage_s": STAGE_S},
    objective_keys=partial(server_keys, "object-store"),
)
