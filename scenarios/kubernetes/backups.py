"""Runs the rendered CronJob twice around some writes, deletes a database with its volume, and restores it by hand."""

from __future__ import annotations

import copy
import json
import re
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.cluster.inspection.health import DEGRADED, HEALTHY, health_of
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import keeps_binary_log
from sim.topology.plan.pod_labels import NAME

from .checks.backups import DUMP_ALONE
from .pods import container_of, is_ready, kubectl, wait_for_rollout
from .scratch import POLL_S, Scratch, scratch

_BACKUP = "mysql-backup"
_DEADLINE_S = 600.0
_ROWS = 50
_MYSQL = 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD exec mysql -uroot --binary-mode -N "$@"'
_FOLDER = re.compile(r"^Saved in (\S+)", re.MULTILINE)
_POSITION = re.compile(r"_LOG_FILE='([^']+)', \w+_LOG_POS=(\d+)")


def backed_up_environment(topology: Topology) -> EnvironmentName | None:
    """One that has backups with binary logs, and volumes."""
    kept = (name for name, one in topology.environments.items() if one.storage != "emptyDir")
    return next((name for name in kept if keeps_binary_log(topology, name) and topology.databases), None)


def restore_from_cron_job(context: ScenarioContext) -> None:
    with scratch(context, backed_up_environment(context.topology) or "") as place:
        chosen = context.rng.choice(list(context.topology.databases.values()))
        database = _Database(place, place.named("Deployment", chosen.deployment), chosen.schema_name)
        template = _start(place, database)
        database.sql("CREATE TABLE ledger (id INT PRIMARY KEY)")
        written = database.write(0)
        first = _run_job(place, template, "first")
        written += database.write(_ROWS)
        ((before,),) = database.sql("DO SLEEP(1); SELECT UTC_TIMESTAMP()")
        database.write(2 * _ROWS)
        database.sql("DROP TABLE ledger")
        second = _run_job(place, template, "second")
        if first and second:
            database.lose_volume()
            _restore(database, _download(place, template, database.name, first, second), before, written)


@dataclass(frozen=True, slots=True)
class _Database:
    place: Scratch
    deployment: Object
    schema: str

    @property
    def name(self) -> str:
        return name_of(self.deployment)

    def run(self, script: str, *options: str) -> tuple[int, str]:
        """As root: the exit code, and the rows or the error."""
        where = ("-i", "--namespace", self.place.namespace, f"deployment/{self.name}")
        done = self.place.context.cluster.kubectl(
            "exec", *where, "--", "sh", "-c", _MYSQL, "sh", *options, stdin=script
        )
        return done.returncode, done.stderr[-300:] if done.returncode else done.stdout

    def sql(self, statements: str) -> list[list[str]]:
        code, output = self.run(statements, self.schema)
        if code:
            raise RigError(f"{self.name} refused a statement.", evidence=output, next_step="sim cluster status")
        return [line.split("\t") for line in output.splitlines()]

    def write(self, first: int) -> list[int]:
        ids = list(range(first, first + _ROWS))
        self.sql("".join(f"INSERT INTO ledger VALUES ({one});" for one in ids))  # noqa: S608 - numbers
        return ids

    def lose_volume(self) -> None:
        """The same Deployment on a new claim."""
        place, pod = self.place, self.deployment["spec"]["template"]["spec"]
        claimed = pod["volumes"][0]["persistentVolumeClaim"]
        claim = place.named("PersistentVolumeClaim", claimed["claimName"])
        place.delete([self.deployment, claim])
        claim["metadata"]["name"] = claimed["claimName"] = f"{name_of(claim)}-new"
        place.create([claim, self.deployment])
        wait_for_rollout(place.context, self.deployment, _DEADLINE_S)
        if self.sql("SHOW TABLES"):
            raise RigError(f"{self.name} has tables on its new volume.")


def _start(place: Scratch, database: _Database) -> Object:
    """One database, the object store and the backups' bucket under all policies. Returns the spec of a backup's Job."""
    context, store = place.context, place.named("Deployment", place.context.topology.object_store.name)
    namespaces = (place.namespace, namespace_of(store))
    place.open(namespaces)
    # The documented probe waits 45 s. The server of a first start opens its port only when it is set up.
    container_of(database.deployment)["readinessProbe"] = {"tcpSocket": {"port": "mysql"}, "periodSeconds": 2}
    own = [
        each
        for each in place.objects
        if each["metadata"].get("labels", {}).get(NAME) in {database.name, name_of(store)}
        and namespace_of(each) in namespaces
    ]
    setup, cron_job = (
        place.with_own_hosts(place.named("Job", f"{_BACKUP}-setup")),
        place.with_own_hosts(place.named("CronJob", _BACKUP)),
    )
    template: Object = cron_job["spec"]["jobTemplate"]["spec"]
    used = json.dumps([own, setup, template])
    settings = [each for each in place.of_kind("ExternalSecret", "ConfigMap") if f'"{name_of(each)}"' in used]
    policies = place.of_kind("NetworkPolicy")
    place.create(each for each in (*policies, *settings) if namespace_of(each) in namespaces)
    place.create(sorted(own, key=lambda each: each["kind"] == "Deployment"))
    wait_for_rollout(context, store, _DEADLINE_S)
    _finish(place, setup)
    wait_for_rollout(context, database.deployment, _DEADLINE_S)
    for step in template["template"]["spec"]["initContainers"]:
        (listed,) = (variable for variable in step["env"] if variable["name"] == "DATABASES")
        listed["value"] = next(one for one in listed["value"].split() if one.startswith(f"{database.name}:"))
    return template | {"backoffLimit": 0}


def _finish(place: Scratch, job: Object) -> tuple[bool, str]:
    """Run a Job to its end, and record it: whether it succeeded, and its log."""
    context, namespace, name = place.context, namespace_of(job), name_of(job)
    place.create([job])

    def health() -> str:
        return health_of(context.cluster.api.get(place.resource(job), namespace, name))

    wait_until(
        lambda: None if health() in {HEALTHY, DEGRADED} else "it has not finished",
        f"The Job {name} has ended",
        context.clock,
        deadline_s=_DEADLINE_S,
        poll_s=POLL_S,
        next_step="sim cluster status",
    )
    log = context.cluster.kubectl("logs", "--namespace", namespace, f"job/{name}", "--all-containers").stdout
    succeeded = health() == HEALTHY
    context.record(ops.BACKUP, name, Outcome.OK if succeeded else Outcome.FAILED, log=log[-1000:])
    return succeeded, log


def _run_job(place: Scratch, template: Object, name: str) -> str:
    """As ``kubectl create job --from=cronjob``. Returns the folder that it wrote; empty if it failed."""
    metadata = {"name": f"{_BACKUP}-{name}", "namespace": place.namespace}
    succeeded, log = _finish(place, {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": template})
    found = _FOLDER.search(log)
    return found[1] if succeeded and found else ""


def _download(place: Scratch, template: Object, server: str, first: str, second: str) -> Object:
    """A pod with MySQL's programs, and in ``/backup`` the first run's dump and the second one's binary logs."""
    pod = copy.deepcopy(template["template"])
    (client,), reader = pod["spec"]["containers"], pod["spec"]["initContainers"][-1]
    log_in = client["command"][-1].splitlines()[0]
    copies = (f"--recursive {second}/{server}/", f"{first}/{server}/dump.sql.gz")
    client["command"][-1] = "\n".join((log_in, *(f"mc cp --quiet {source} /backup/" for source in copies)))
    reader["command"] = ["sleep", "3600"]
    pod["spec"] |= {"initContainers": [client], "containers": [reader], "terminationGracePeriodSeconds": 1}
    pod["metadata"] |= {"name": "restoring", "namespace": place.namespace}
    place.create([pod | {"apiVersion": "v1", "kind": "Pod"}])
    api = place.context.cluster.api
    wait_until(
        lambda: None if is_ready(api.get(PODS, place.namespace, name_of(pod)) or pod) else "its pod is not ready",
        "The backup is downloaded",
        place.context.clock,
        deadline_s=_DEADLINE_S,
        poll_s=POLL_S,
        next_step="sim cluster status",
    )
    return dict(pod)


def _restore(database: _Database, reader: Object, before: str, written: list[int]) -> None:
    """The steps of the manual's page on backups."""
    context = database.place.context

    def printed(script: str) -> str:
        where = ("--namespace", namespace_of(reader), name_of(reader))
        return kubectl(context, "exec", *where, "--", "bash", "-ec", f"cd /backup; {script}")

    def load(script: str, control: str = "") -> None:
        code, output = database.run(script)
        if not code:
            code, output = database.run("SELECT id FROM ledger", database.schema)
        found, message = ([], output) if code else ([int(line) for line in output.split()], "")
        outcome = Outcome.FAILED if code else Outcome.OK
        context.record(
            ops.RESTORE, database.name, outcome, control=control, written=written, found=found, message=message
        )

    dump = printed("gzip -dc dump.sql.gz")
    load(dump, DUMP_ALONE)
    if position := _POSITION.search(dump):
        logs = " ".join(name for name in printed("ls").split() if name >= position[1] and name != "dump.sql.gz")
        load(printed(f"TZ=UTC mysqlbinlog --start-position={position[2]} --stop-datetime='{before}' {logs}"))
    else:
        load("")
