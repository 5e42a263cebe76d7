"""The documented backups (section 5): a CronJob that puts each database's dump and binary logs into a bucket.

It uses MySQL's and MinIO's own programs, so a restore needs nothing of sim.
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.builders import Object, container_security, kubernetes_object, pod_security, recommended_labels
from sim.documented.render.kustomize.allowing import allow, dns_rule, is_isolated, peer, tcp
from sim.documented.render.kustomize.buckets import (
    JOB_USER,
    LOG_IN,
    bucket_commands,
    client_container,
    setup_job,
    store_url,
    user_commands,
)
from sim.documented.render.kustomize.credentials import external_secret
from sim.documented.servers.mysql.plan import NO_BINARY_LOG, arguments_in
from sim.documented.topology.plan.draft import secret_name
from sim.servers.object_store.policies import EXPIRY_RULE, without_deletion
from sim.topology.cluster import Backups
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.plan.pod_labels import APP, COMPONENT, DATABASE

NAME = "mysql-backup"
"""Of the CronJob, its Secret and its user in the object store."""
PASSWORD_VARIABLE = "MYSQL_BACKUP_PASSWORD"  # noqa: S105 - its name
ACCOUNT_SCRIPT = f"""\
# Where backups are taken: an account that reads this server's database and its binary logs.
if [ -n "${PASSWORD_VARIABLE}" ]; then docker_process_sql <<SQL
CREATE USER IF NOT EXISTS 'backup'@'%' IDENTIFIED BY '${PASSWORD_VARIABLE}';
GRANT RELOAD, REPLICATION CLIENT, REPLICATION SLAVE, SHOW_ROUTINE ON *.* TO 'backup'@'%';
GRANT SELECT, SHOW VIEW, TRIGGER, EVENT ON \\`$MYSQL_DATABASE\\`.* TO 'backup'@'%';
SQL
fi
"""
LOGS_KEPT_INTERVALS = 3
"""A server keeps its binary logs for so many backups: two may fail in a row, and the volume does not fill up."""

_KEY_SECRET = secret_name(NAME, "s3-secret-key")
_LOG_READER_IMAGE = "mysql:8.0-debian"
"""The official image that has mysqlbinlog."""
_LOG_READER_NODES = {"kubernetes.io/arch": "amd64"}  # that tag is built for no other processor
_HOUR_S, _DAY_S = 3600, 86_400
# A file gets its name only when it is complete. One server's failure is noted, and the others are still saved.
_EACH_SERVER = """\
set -o pipefail
for database in $DATABASES; do
  IFS=: read -r server port schema <<<"$database"
  login="--host=$server --port=$port --user=backup"
  MYSQL_PWD=$(cat "/secrets/$server") && export MYSQL_PWD
  rm -rf /backup/part && mkdir -p /backup/part "/backup/saved/$server"
  if {save}
  then mv /backup/part/* "/backup/saved/$server"
  else echo "$server: no {what}" >> /backup/failed
  fi
done
"""
_DUMP = """\
mysqldump $login --single-transaction {position}--hex-blob --routines --events --add-drop-database \\
      --no-tablespaces --set-gtid-purged=OFF --max-allowed-packet=1G --databases "$schema" \\
      | gzip > /backup/part/dump.sql.gz &&
    gzip -dc /backup/part/dump.sql.gz | tail -n 1 | grep -q '^-- Dump completed'"""
_LOGS = """\
closed=$(mysql $login -Ne 'FLUSH BINARY LOGS; SHOW BINARY LOGS' | cut -f 1 | head -n -1) &&
    mysqlbinlog $login --read-from-remote-server --raw --result-file=/backup/part/ $closed"""
_UPLOAD = f"""\
{LOG_IN}
folder="store/$BUCKET/$(date -u +%Y%m%dT%H%M%SZ)"
mc cp --quiet --recursive /backup/saved/ "$folder/"
echo "Saved in $folder"
if [ -e /backup/failed ]; then cat /backup/failed; exit 1; fi"""


def backups_of(plan: Plan, topology: Topology) -> Backups | None:
    """Returns the backups' settings. None for an environment without backups."""
    documented = topology.backups
    possible = plan.of_kind("mysql") and plan.of_kind("object-store")
    return documented if documented and possible and plan.environment in documented.environments else None


def backup_objects(plan: Plan, topology: Topology) -> list[Object]:
    documented = backups_of(plan, topology)
    if documented is None:
        return []
    store = plan.of_kind("object-store")[0]
    databases = plan.of_kind("mysql")
    expiry = {"ID": EXPIRY_RULE, "Expiration": {"Days": documented.retention_days}}
    commands = [
        *bucket_commands(documented.bucket, expiry),
        *user_commands(NAME, _KEY_SECRET, without_deletion(documented.bucket)),
    ]
    keys = {server.app: secret_name(server.app, "backup-password") for server in databases}
    return [
        external_secret(topology, NAME, keys | {"SECRET_KEY": _KEY_SECRET}, template={"ACCESS_KEY": NAME}, merged=True),
        *setup_job(topology, store, f"{NAME}-setup", commands, [_KEY_SECRET]),
        _cron_job(plan, topology, documented, store, databases),
        *_policies(plan, store, databases[0]),
    ]


def password_variable(server: ServerSpec) -> Object:
    """Returns the variable for the database's container, whose first start creates the account."""
    return {"name": PASSWORD_VARIABLE, "valueFrom": {"secretKeyRef": {"name": NAME, "key": server.app}}}


def schedule(interval_s: float) -> str:
    """The cron expression that leaves at most this time between two runs; at least daily, at 02:00."""
    if interval_s >= _DAY_S:
        return "0 2 * * *"
    if interval_s >= _HOUR_S:
        return f"0 */{int(interval_s // _HOUR_S)} * * *"
    return f"*/{max(1, int(interval_s // 60))} * * * *"


def _cron_job(
    plan: Plan, topology: Topology, documented: Backups, store: ServerSpec, databases: Sequence[ServerSpec]
) -> Object:
    labels = {APP: NAME, COMPONENT: "backup", **recommended_labels(topology.name, NAME, "backup")}
    is_logged = NO_BINARY_LOG.isdisjoint(arguments_in(topology, plan.environment))
    dump = _DUMP.format(position="--source-data=2 " if is_logged else "")
    steps = [_step("dump", databases[0].image.reference, _EACH_SERVER.format(save=dump, what="dump"), databases)]
    if is_logged:
        steps.append(_step("logs", _LOG_READER_IMAGE, _EACH_SERVER.format(save=_LOGS, what="binary logs"), databases))
    upload = client_container("upload", _UPLOAD, store_url(store))
    upload["env"] += [
        {"name": "BUCKET", "value": documented.bucket},
        *(
            {"name": key, "valueFrom": {"secretKeyRef": {"name": NAME, "key": key}}}
            for key in ("ACCESS_KEY", "SECRET_KEY")
        ),
    ]
    upload["volumeMounts"].append({"name": "backup", "mountPath": "/backup"})
    pod = {
        "restartPolicy": "Never",
        "automountServiceAccountToken": False,
        "securityContext": pod_security(JOB_USER),
        **({"nodeSelector": _LOG_READER_NODES} if is_logged else {}),
        "initContainers": steps,
        "containers": [upload],
        "volumes": [
            {"name": "backup", "emptyDir": {}},
            {"name": "tmp", "emptyDir": {}},
            {"name": "secrets", "secret": {"secretName": NAME}},
        ],
    }
    job = {
        "backoffLimit": 2,
        # A run that hangs would keep all later ones from starting.
        "activeDeadlineSeconds": int(min(documented.interval_s, _DAY_S)),
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }
    spec = {
        "schedule": schedule(documented.interval_s),
        "timeZone": "Etc/UTC",
        "concurrencyPolicy": "Forbid",
        "jobTemplate": {"metadata": {"labels": labels}, "spec": job},
    }
    return kubernetes_object("CronJob", "batch/v1", NAME, labels=labels, spec=spec)


def _step(name: str, image: str, script: str, databases: Sequence[ServerSpec]) -> Object:
    listed = " ".join(f"{server.app}:{server.ports[0].number}:{server.facts['schema']}" for server in databases)
    return {
        "name": name,
        "image": image,
        "command": ["bash", "-c", script],
        "env": [{"name": "DATABASES", "value": listed}],
        "resources": {"requests": {"memory": "64Mi", "cpu": "100m"}, "limits": {"memory": "512Mi", "cpu": "1"}},
        "securityContext": container_security(read_only_root=True),
        "volumeMounts": [
            {"name": "backup", "mountPath": "/backup"},
            {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108 - in the container
            {"name": "secrets", "mountPath": "/secrets", "readOnly": True},
        ],
    }


def _policies(plan: Plan, store: ServerSpec, database: ServerSpec) -> list[Object]:
    job, databases, target = {APP: NAME}, {COMPONENT: DATABASE}, {APP: store.app}
    sql = tcp(database.ports[0].number)
    s3 = tcp(store.port("s3").number)
    reason = "the document asks for backups, and has no rule for their traffic"
    out = {"to": [peer(databases)], "ports": sql}, {"to": [peer(target, store.namespace)], "ports": s3}, dns_rule()
    found = [allow(NAME, job, *out, reason=reason, part_of=NAME)]
    if is_isolated(plan, database):
        found.append(allow(NAME, databases, {"from": [peer(job)], "ports": sql}, reason=reason, part_of=NAME))
    if is_isolated(plan, store):
        rule = {"from": [peer(job, plan.namespace)], "ports": s3}
        found.append(allow(f"{NAME}-store", target, rule, reason=reason, namespace=store.namespace, part_of=NAME))
    return found
