"""Jobs that create buckets and their users with MinIO's client, as the document's does, but with the vault's keys."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence

from sim.cluster.builders import Object, container_security, kubernetes_object, pod_security, recommended_labels
from sim.documented.render.kustomize.allowing import allow, dns_rule, is_isolated, peer, tcp
from sim.documented.render.kustomize.credentials import external_secret
from sim.documented.topology.plan.access import bucket_users
from sim.servers.object_store.policies import NONCURRENT_RULE, own_bucket, public_read
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import APP, COMPONENT

CLIENT_IMAGE = "quay.io/minio/mc:RELEASE.2025-08-13T08-35-41Z"
"""Docker Hub no longer has MinIO's images (C7)."""
JOB_USER = 65534
LOG_IN = """printf '%s\\n' "$ACCESS_KEY" "$SECRET_KEY" | mc --quiet alias set store "$STORE_URL" >/dev/null"""
"""Keys go to the client's input, so that no process list shows them."""

_WAIT_FOR_THE_STORE = f"""\
for attempt in $(seq 60); do
  {LOG_IN} && mc ls store >/dev/null && break
  sleep 2
done"""
# A Job's template cannot change, so Argo CD deletes it and runs it again with each sync.
_SYNC_HOOK = {"argocd.argoproj.io/hook": "Sync", "argocd.argoproj.io/hook-delete-policy": "BeforeHookCreation"}


def setup_name(store: ServerSpec) -> str:
    return f"{store.app}-setup"


def bucket_setup_objects(plan: Plan, topology: Topology) -> list[Object]:
    """Unlike the document's Job it holds no password (C8), and leaves a private bucket private (C3)."""
    store = plan.of_kind("object-store")[0]
    name = setup_name(store)
    lines = list[str]()
    for bucket in topology.object_store.buckets:
        rule = {"ID": NONCURRENT_RULE, "NoncurrentVersionExpiration": {"NoncurrentDays": bucket.noncurrent_expiry_days}}
        lines += bucket_commands(bucket.name, rule, public=bucket.policy == "public-read")
        lines += [f"mc version enable store/{bucket.name}"] if bucket.versioning else []
    # Another S3 server reads its users from its own configuration file.
    users = bucket_users(topology) if store.image.software == "minio" else ()
    for user in users:
        lines += user_commands(user.name, user.secret_key_secret, own_bucket(user.bucket))
    keys = [user.secret_key_secret for user in users]
    return [*setup_job(topology, store, name, lines, keys), *_setup_policies(plan, store)]


def bucket_commands(bucket: str, expiry_rule: Object, *, public: bool = False) -> Iterator[str]:
    """Repeatable; they also undo changes that were made by hand."""
    yield f"mc mb --ignore-existing store/{bucket}"
    yield f"echo {_shell_json({'Rules': [{**expiry_rule, 'Status': 'Enabled'}]})} | mc ilm rule import store/{bucket}"
    if public:
        yield f"echo {_shell_json(public_read(bucket))} > /tmp/policy.json"
        yield f"mc anonymous set-json /tmp/policy.json store/{bucket}"
    else:
        yield f"mc anonymous set private store/{bucket}"


def user_commands(user: str, key_variable: str, policy: Mapping[str, object]) -> Iterator[str]:
    yield f"echo {_shell_json(policy)} > /tmp/policy.json"
    yield f"mc admin policy create store {user} /tmp/policy.json"
    yield f"""printf '%s\\n' {user} "${key_variable}" | mc admin user add store"""
    yield f"mc admin policy attach store {user} --user {user}"


def setup_job(
    topology: Topology, store: ServerSpec, name: str, commands: Sequence[str], secrets: Sequence[str]
) -> list[Object]:
    """A Job that runs ``commands`` as the store's administrator, and its Secret: ``secrets`` are variables there."""
    keys = {"ACCESS_KEY": store.facts["access_key_secret"], "SECRET_KEY": store.facts["secret_key_secret"]}
    labels = {APP: setup_name(store), COMPONENT: "setup", **recommended_labels(topology.name, name, "setup")}
    container = {
        **client_container("setup", "\n".join((_WAIT_FOR_THE_STORE, *commands)), store_url(store)),
        "envFrom": [{"secretRef": {"name": f"{name}-config"}}],
    }
    pod = {
        "restartPolicy": "OnFailure",
        "automountServiceAccountToken": False,
        "securityContext": pod_security(JOB_USER),
        "containers": [container],
        "volumes": [{"name": "tmp", "emptyDir": {}}],
    }
    spec = {"backoffLimit": 20, "template": {"metadata": {"labels": labels}, "spec": pod}}
    job = kubernetes_object("Job", "batch/v1", name, namespace=store.namespace, labels=labels, spec=spec)
    job["metadata"]["annotations"] = dict(_SYNC_HOOK)
    keys |= {secret: secret for secret in secrets}
    return [external_secret(topology, f"{name}-config", keys, namespace=store.namespace), job]


def store_url(store: ServerSpec) -> str:
    return f"http://{store.aliases[-1]}:{store.port('s3').number}"


def client_container(name: str, script: str, url: str) -> Object:
    """Returns a container that runs a script with the store's client. Its pod needs a volume ``tmp``."""
    return {
        "name": name,
        "image": CLIENT_IMAGE,
        "command": ["sh", "-ec", f"{script}\n"],
        "env": [{"name": "STORE_URL", "value": url}, {"name": "MC_CONFIG_DIR", "value": "/tmp/mc"}],  # noqa: S108
        "resources": {"requests": {"memory": "64Mi", "cpu": "50m"}, "limits": {"memory": "512Mi", "cpu": "500m"}},
        "securityContext": container_security(read_only_root=True),
        "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}],  # noqa: S108 - in the container
    }


def _shell_json(document: Mapping[str, object]) -> str:
    return shlex.quote(json.dumps(document, separators=(",", ":")))


def _setup_policies(plan: Plan, store: ServerSpec) -> list[Object]:
    """Lets the Jobs reach only the store."""
    if not is_isolated(plan, store):
        return []
    name = setup_name(store)
    ports = tcp(store.ports[0].number)
    job, target = {APP: name}, {APP: store.app}
    reason = "a Job creates the buckets, and the document has no rule for its traffic"
    return [
        allow(name, target, {"from": [peer(job)], "ports": ports}, reason=reason, namespace=store.namespace),
        allow(name, job, {"to": [peer(target)], "ports": ports}, dns_rule(), reason=reason, namespace=store.namespace),
    ]
