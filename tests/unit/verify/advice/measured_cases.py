"""The advice of steps 3 to 6. It is judged from the inventory that a report stores, as in a real run."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sim.history import Observation
from sim.verify.events import operations as ops
from sim.verify.events.drill_names import DRAINED, ROLLOUT
from tests.unit.samples.audit_mistakes import service, workload
from tests.unit.samples.verifications.verify_live_sample import deployment, seen
from tests.unit.verify.advice.following import Case
from tests.unit.verify.advice.workloads import (
    A_PVC,
    APART,
    CACHE,
    MORE_PODS,
    MYSQL,
    OLD_DATA,
    ON_EMPTY_DIR,
    POSTGRES,
    RECREATE,
    RECREATED,
    SECRET,
    SURGE,
    TEMPLATE,
    TO_PVC,
    TO_RECREATE,
    TO_SHARED,
    database,
    env,
    from_secret,
    hpa,
    in_container,
    in_pod,
    in_spec,
    mount,
    on_host_port,
    pdb,
    policy,
    uploads,
)
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, WEB, drill, with_ledger

_ONE_WEB = deployment("web")
_WEB, _TWO = service("web") + workload("web"), service("web") + workload("web", spec="replicas: 2")
_ADD_PDB = f"+ {pdb('maxUnavailable: 1')}"
_READY = in_container("readinessProbe: {tcpSocket: {port: http}}")
_TWO_RECREATED = f"replicas: 2, {RECREATED}"
_SURGING = "strategy: {rollingUpdate: {maxUnavailable: 0}}"
_ONE_AT_A_TIME = "strategy: {rollingUpdate: {maxUnavailable: 1, maxSurge: 0}}"

_DOWN_ALONE, _DATABASE_DOWN = drill(_ONE_WEB, gap_s=5), drill(DATABASE, gap_s=5)
_ROLLED, _DRAINED, _LOST = drill(WEB, gap_s=5, name=ROLLOUT), drill(WEB, gap_s=5), with_ledger(loses=True)


def _stuck(target: dict, reason: str, message: str = "") -> list[Observation]:
    return drill(target, gap_s=5, name=ROLLOUT, reason=reason, message=message, definite=True)


def _refused(history: Sequence[Observation]) -> list[Observation]:
    return [
        replace(event, detail={**event.detail, "by_budget": True}) if event.detail.get("phase") == "inject" else event
        for event in history
    ]


def _lost_file(kind: str) -> list[Observation]:
    where = {"directory": "/data", "mount_path": "/data", "volume": "data", "volume_type": "emptyDir"}
    files = {"kind": kind, "name": "/data/shop", "container": "main", "files": 1, "lost": 1, **where}
    return [seen(ops.FILES, _ONE_WEB, when="its pod was deleted", listed_s=0.0, data=[files])]


DRILLED_CASES = (
    (
        _lost_file("database"),
        Case(
            "files-lost",
            "a database file",
            workload("web", mount("/data"), ON_EMPTY_DIR),
            {f"Mount a PersistentVolumeClaim at /data … {RECREATE}": (*TO_PVC, TO_RECREATE)},
            MORE_PODS,
        ),
    ),
    (
        _lost_file("directory"),
        Case(
            "files-lost",
            "the uploads of two pods",
            workload("web", mount("/data"), ON_EMPTY_DIR, spec="replicas: 2"),
            {"Mount a ReadWriteMany PVC at /data": (*TO_PVC, TO_SHARED)},
        ),
    ),
    (
        _DOWN_ALONE,
        Case(
            "single-point-of-failure",
            "an application that starts slowly",
            service("web") + workload("web", "livenessProbe: {initialDelaySeconds: 60}"),
            {"replicas to 2 … readinessProbe … maxUnavailable: 1": (in_spec("replicas: 2"), _READY, _ADD_PDB)},
        ),
    ),
    (
        _DOWN_ALONE,
        Case(
            "single-point-of-failure",
            "an HPA",
            _WEB + hpa(1),
            {"minReplicas to 2 … maxUnavailable: 1": ("minReplicas: 1 => minReplicas: 2", _ADD_PDB)},
            ("set replicas",),
        ),
    ),
    (
        [*_DOWN_ALONE, *(replace(event, scenario=DRAINED) for event in _lost_file("database"))],
        Case(
            "single-point-of-failure",
            "a database file",
            _WEB,
            {},
            (*MORE_PODS, "ReadWriteMany"),
            says="cannot share the database /data/shop … a database server",
        ),
    ),
    (
        _DOWN_ALONE,
        Case("single-point-of-failure", "a hostPort", on_host_port(), says="hostPort 80 … a node of its own"),
    ),
    (
        _DOWN_ALONE,
        Case(
            "single-point-of-failure",
            "a ReadWriteOnce volume",
            uploads(RECREATED),
            {"first move that data to a ReadWriteMany volume": (TO_SHARED, in_spec("replicas: 2"))},
            (*MORE_PODS, "PodDisruptionBudget"),
            says="object storage … accept the downtime",
        ),
    ),
    (
        _DOWN_ALONE,
        Case(
            "single-point-of-failure",
            "a ReadWriteMany volume",
            uploads().replace("Once", "Many"),
            {"replicas to 2": (in_spec("replicas: 2"), _ADD_PDB)},
        ),
    ),
    (
        drill(_ONE_WEB | {"kind": "StatefulSet"}, gap_s=5),
        Case(
            "single-point-of-failure",
            "a volumeClaimTemplate",
            workload("web", mount("/uploads"), spec=TEMPLATE, kind="StatefulSet"),
            never=MORE_PODS,
            says="ReadWriteMany",
        ),
    ),
    (
        _DATABASE_DOWN,
        Case(
            "single-point-of-failure",
            "a database",
            database(RECREATED),
            never=(*MORE_PODS, "PodDisruptionBudget", "ReadWriteMany"),
            says="replication with failover … operator … accept the downtime",
        ),
    ),
    (
        _ROLLED,
        Case(
            "service-interrupted",
            "Recreate",
            service("web") + workload("web", spec=_TWO_RECREATED),
            {"RollingUpdate with maxUnavailable: 0": f"{RECREATED} => {_SURGING}"},
        ),
    ),
    (
        _ROLLED,
        Case(
            "service-interrupted",
            "Recreate with a hostPort",
            on_host_port(_TWO_RECREATED),
            {"maxUnavailable: 1 and maxSurge: 0": f"{RECREATED} => {_ONE_AT_A_TIME}"},
            SURGE,
        ),
    ),
    (_DRAINED, Case("service-interrupted", "a drain", _TWO, {"Add a PodDisruptionBudget": _ADD_PDB})),
    (
        _DRAINED,
        Case(
            "service-interrupted",
            "a drain of pods with one volume",
            uploads(_TWO_RECREATED),
            {"ReadWriteMany": TO_SHARED},
            ("PodDisruptionBudget", "podAntiAffinity"),
        ),
    ),
    (
        _refused(_DATABASE_DOWN),
        Case(
            "drain-blocked",
            "a database",
            database(RECREATED) + pdb("minAvailable: 1", "db"),
            {"maxUnavailable: 1, and no minAvailable": "minAvailable => maxUnavailable"},
            MORE_PODS,
        ),
    ),
    (
        _stuck(_ONE_WEB, "FailedAttachVolume"),
        Case("does-not-recover", "a held volume", uploads(), {RECREATE: TO_RECREATE}),
    ),
    (
        _stuck(_ONE_WEB, "Unschedulable", "didn't have free ports"),
        Case("does-not-recover", "a hostPort", on_host_port(), {f"a free node … {RECREATE}": TO_RECREATE}, SURGE),
    ),
    (
        _stuck(WEB, "Unschedulable", "didn't match pod anti-affinity rules"),
        Case(
            "does-not-recover",
            "an anti-affinity",
            service("web") + workload("web", pod=APART, spec="replicas: 2"),
            {"maxUnavailable: 1 and maxSurge: 0": in_spec(_ONE_AT_A_TIME)},
            SURGE,
        ),
    ),
    (
        _LOST,
        Case(
            "writes-lost",
            "PostgreSQL that is not root",
            workload("db", f"{POSTGRES}, {mount(OLD_DATA)}, securityContext: {{runAsUser: 999}}", ON_EMPTY_DIR),
            {
                f"PersistentVolumeClaim at {OLD_DATA}. Set PGDATA … fsGroup … dump it first … {RECREATE}": (
                    *TO_PVC,
                    in_container(env(PGDATA=f"{OLD_DATA}/pgdata")),
                    in_pod("securityContext: {fsGroup: 999}"),
                    TO_RECREATE,
                )
            },
        ),
    ),
    (_LOST, Case("writes-lost", "a declared cache", workload("db", CACHE), never=A_PVC, says="a cache … accept")),
    (
        _LOST,
        Case(
            "writes-lost",
            "a Redis that saves nothing, and evicts nothing",
            workload("db", "image: 'redis:7', args: [--save, '']"),
            says="PersistentVolumeClaim at /data. … --appendonly yes … if it is only a cache",
        ),
    ),
    (
        [*with_ledger(loses=False), seen(ops.SHARED, DATABASE, ok=False, part=ops.SURVIVES)],
        Case(
            "replicas-diverge",
            "MySQL",
            workload("db", MYSQL, spec="replicas: 2"),
            {"Dump each pod's data … replicas to 1": "replicas: 2 => replicas: 1"},
        ),
    ),
)
"""Each with the history of step 5 that shows it."""

_CLIENT = workload("db") + service("db") + workload("web", env(DB_HOST="db"))
_FROM = "ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 8080}]}]"
_ADMIT_WEB = f"+ {policy('db', 'db', _FROM)}"
_FROM_INGRESS = "ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress}}}]}]"
_LIMITED = workload("web", "resources: {limits: {cpu: 100m, memory: 64Mi}}")
_MORE_MEMORY = {"resources.limits … memory": "64Mi => 1Gi"}
GENERAL_CASES = (
    Case("server-crashed-at-start", "OOMKilled", _LIMITED, _MORE_MEMORY),
    Case("server-restarted", "OOMKilled", _LIMITED, _MORE_MEMORY),
    Case("server-too-slow", "limits", _LIMITED, {"cpu if it is slow": "100m => 1", "memory if": "64Mi => 1Gi"}),
    Case("service-too-slow", "limits", _LIMITED, {"limits.cpu": "100m => 1", "add replicas": in_spec("replicas: 2")}),
    Case("disruption-takes-capacity", "one pod", _LIMITED, {"Add replicas": in_spec("replicas: 2")}),
    Case("image-missing", "a tag", _WEB, {"Correct the image's name or tag": "web:1 => web:2"}),
    Case(
        "service-port-dead",
        "80",
        workload("web") + service("web", "port: 80"),
        {"targetPort": "80} => 80, targetPort: 8080}"},
    ),
    Case("host-unreachable", "a name", _CLIENT.replace("'db'", "'dv'"), {"Correct the Service's name": "'dv' => 'db'"}),
    Case(
        "login-rejected",
        "another password",
        SECRET + _CLIENT.replace("'db'}", "'db'}, {name: DB_PASSWORD, value: old}"),
        {"from the same Secret": f"{{name: DB_PASSWORD, value: old}} => {from_secret('DB_PASSWORD')}"},
    ),
    Case(
        "server-not-set-up",
        "another password",
        SECRET + _CLIENT.replace("'db'}", "'db'}, {name: DB_PASSWORD, value: old}"),
        {"from the same Secret": f"{{name: DB_PASSWORD, value: old}} => {from_secret('DB_PASSWORD')}"},
    ),
    Case(
        "readiness-cascades",
        "a probe of every dependency",
        service("web") + workload("web", "readinessProbe: {httpGet: {path: /health, port: http}}"),
        {"check only the pod itself": "/health => /alive"},
    ),
    Case(
        "hang-not-restarted",
        "no probe",
        service("web") + workload("web"),
        {"livenessProbe … httpGet": in_container("livenessProbe: {httpGet: {path: /alive, port: http}}")},
    ),
    Case("foreign-database-reached", "no policy", _CLIENT, {"only from the service that owns it": _ADMIT_WEB}),
    Case("service-reaches-service", "no policy", _CLIENT, {"only from the gateway": _ADMIT_WEB}),
    Case("server-open-to-cluster", "no policy", _CLIENT, {"only from its clients' pods": _ADMIT_WEB}),
    Case(
        "gateway-reached-from-inside",
        "no policy",
        _WEB,
        {"only from the ingress controller's namespace": f"+ {policy('web', 'web', _FROM_INGRESS)}"},
    ),
    Case(
        "bucket-open",
        "a script",
        workload("setup", "args: ['mc anonymous set download store/bills']", kind="Job"),
        {"mc anonymous set none": "download => none"},
    ),
    Case(
        "bucket-missing",
        "a blocked Job",
        _CLIENT + policy("db", "db", "policyTypes: [Ingress]"),
        {"Allow its connection": f"policyTypes: [Ingress] => {_FROM}"},
    ),
    Case(
        "pod-cannot-move",
        "a nodeSelector",
        workload("web", pod="nodeSelector: {kubernetes.io/hostname: a}"),
        {"Relax the nodeSelector": "nodeSelector: {kubernetes.io/hostname: a} => "},
    ),
    Case(
        "requests-dropped",
        "no pause",
        _TWO,
        {"a preStop sleep": in_container("lifecycle: {preStop: {sleep: {seconds: 5}}}")},
    ),
    Case(
        "upgrade-downtime",
        "a new port name",
        workload("web").replace("http", "new") + service("web", "port: 80, targetPort: new"),
        {"targetPort valid for both old and new pods": "targetPort: new => targetPort: 8080"},
        SURGE,
    ),
)
"""Rules with one advice for every workload."""
