"""One-off Compose services that set up running servers: they create buckets and add replicas to RabbitMQ queues."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping
from dataclasses import dataclass

from sim.documented.servers.service.kind import COMPONENT
from sim.documented.topology.plan.access import bucket_users
from sim.servers.object_store.policies import NONCURRENT_RULE, own_bucket, public_read
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec

_BUCKETS_FILE = "/etc/sim/buckets.json"
_SERVICE_IMAGE = "sim/service:latest"
# The first node imports the queues while it is still alone, so they have one replica. A node is reported online before
# it has finished its start, hence await_startup. `grow` reports errors, such as a queue that cannot accept a member
# yet, only in its output table.
_GROW = """\
(umask 077; printf %s "$COOKIE" > "$HOME/.erlang.cookie")
until rabbitmqctl --longnames --node {first} await_online_nodes {count} > /dev/null 2>&1; do
  echo "waiting for {count} nodes"; sleep 2
done
for node in {nodes}; do rabbitmqctl --longnames --node "$node" await_startup || exit 1; done
for node in {nodes}; do
  while said=$(rabbitmq-queues --longnames --node {first} grow "$node" all) || true; echo "$said"
    echo "$said" | grep -qi error; do sleep 1; done
done
"""


@dataclass(frozen=True, slots=True)
class SetupService:
    """A container that exits when its work is done. Its files and environment may hold ``${SECRET}`` placeholders."""

    name: str
    image: str
    entrypoint: tuple[str, ...]
    environment: Mapping[str, str]
    files: Mapping[str, str]
    after: tuple[str, ...]


def setup_services(plan: Plan, topology: Topology) -> tuple[SetupService, ...]:
    """One for the object store and one for the RabbitMQ cluster, if the plan has them."""
    stores = [_buckets(plan, topology, store) for store in plan.of_kind("object-store")]
    nodes = plan.of_kind("rabbitmq")
    return (*stores, *([_replicas(nodes)] if len(nodes) > 1 else []))


def _buckets(plan: Plan, topology: Topology, store: ServerSpec) -> SetupService:
    wanted = {
        "endpoint": f"http://{store.aliases[-1]}:{store.port('s3').number}",
        "access_key": f"${{{store.facts['access_key_secret']}}}",
        "secret_key": f"${{{store.facts['secret_key_secret']}}}",
        "buckets": [
            {
                "name": bucket.name,
                "versioning": bucket.versioning,
                "expiry_rule": NONCURRENT_RULE,
                "noncurrent_expiry_days": bucket.noncurrent_expiry_days,
                "policy": public_read(bucket.name) if bucket.policy == "public-read" else None,
            }
            for bucket in topology.object_store.buckets
        ],
        # MinIO's replacement reads its users from its own configuration file.
        "users": [
            {"name": user.name, "secret_key": f"${{{user.secret_key_secret}}}", "policy": own_bucket(user.bucket)}
            for user in (bucket_users(topology) if store.image.software == "minio" else ())
        ],
    }
    images = (server.image.reference for server in plan.servers if server.image.component == COMPONENT)
    return SetupService(
        name=f"{store.app}-setup",
        image=next(images, _SERVICE_IMAGE),
        entrypoint=("python3", "-m", "sim.services.framework.bucket_setup", _BUCKETS_FILE),
        environment={},
        files={_BUCKETS_FILE: json.dumps(wanted, indent=1) + "\n"},
        after=(store.name,),
    )


def _replicas(nodes: tuple[ServerSpec, ...]) -> SetupService:
    names = [node.facts["node_name"] for node in nodes]
    script = _GROW.format(nodes=" ".join(map(shlex.quote, names)), count=len(names), first=shlex.quote(names[0]))
    cookie = nodes[0].environment["RABBITMQ_ERLANG_COOKIE"]
    return SetupService(
        name=f"{nodes[0].app}-setup",
        image=nodes[0].image.reference,
        entrypoint=("sh", "-c", script),
        environment={"COOKIE": cookie, "HOME": "/tmp"},  # noqa: S108 - inside; the image's own may be another user's
        files={},
        after=tuple(node.name for node in nodes),
    )
