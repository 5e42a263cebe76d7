"""Advice for databases, ReadWriteOnce volumes, caches, host ports and single pods."""

from __future__ import annotations

from tests.unit.samples.audit_mistakes import service, workload
from tests.unit.verify.advice.following import Case
from tests.unit.verify.advice.workloads import (
    A_PVC,
    APART,
    CACHE,
    MORE_PODS,
    MYSQL,
    OLD_DATA,
    ON_EMPTY_DIR,
    ON_PVC,
    POSTGRES,
    PVC,
    RECREATE,
    RECREATED,
    SURGE,
    TEMPLATE,
    TO_PVC,
    TO_RECREATE,
    TO_SHARED,
    database,
    env,
    headless,
    hpa,
    in_container,
    in_pod,
    in_spec,
    mount,
    on_host_port,
    pdb,
    uploads,
)

_STOPS_ONE = "strategy: {rollingUpdate: {maxUnavailable: 1}}"
_STOPS_ALL = "replicas: 3, strategy: {rollingUpdate: {maxUnavailable: 100%}}"
_STOP_FIRST = {f"accept the downtime … {RECREATE}": f"{_STOPS_ONE} => {RECREATED}"}
_ONE_POD = ("replicas: 2 => replicas: 1", TO_RECREATE)
_ALLOW_EVICTION = {"maxUnavailable: 1, and no minAvailable … stops the only pod": "minAvailable => maxUnavailable"}
_PGDATA = in_container(env(PGDATA=f"{OLD_DATA}/pgdata"))
_TO_TEMPLATE = (f"{ON_EMPTY_DIR} => ", in_spec(TEMPLATE))
_TO_HOME = f"mountPath: {OLD_DATA} => mountPath: /var/lib/postgresql"


def _on_pvc(container: str) -> str:
    return PVC + workload("db", container, ON_PVC, RECREATED)


def _on_empty_dir(container: str, path: str, spec: str = "", kind: str = "Deployment") -> str:
    return workload("db", f"{container}, {mount(path)}", ON_EMPTY_DIR, spec, kind=kind)


_ROLLOUTS = (
    Case("rollout-stops-all", "a database", database(_STOPS_ONE), _STOP_FIRST, (*MORE_PODS, *SURGE)),
    Case("rollout-stops-all", "a ReadWriteOnce volume", uploads(_STOPS_ONE), _STOP_FIRST, (*MORE_PODS, *SURGE)),
    Case("rollout-stops-all", "a hostPort", on_host_port(_STOPS_ONE), _STOP_FIRST, SURGE),
    Case(
        "rollout-stops-all",
        "a required anti-affinity",
        service("web") + workload("web", pod=APART, spec=_STOPS_ALL),
        {"maxUnavailable: 1 and maxSurge: 0": "100% => 1, maxSurge: 0"},
        SURGE,
    ),
    Case(
        "rollout-stops-all",
        "a ReadWriteMany volume",
        uploads(_STOPS_ONE).replace("ReadWriteOnce", "ReadWriteMany"),
        {"maxUnavailable: 0": "maxUnavailable: 1 => maxUnavailable: 0"},
    ),
    Case(
        "rollout-stops-all",
        "a cache",
        service("web") + workload("web", CACHE, spec=_STOPS_ONE),
        {"maxUnavailable: 0": "maxUnavailable: 1 => maxUnavailable: 0"},
        MORE_PODS,
    ),
    Case("single-writer-volume", "one pod", uploads(), {RECREATE: TO_RECREATE}),
    Case("single-writer-volume", "a database", database(), {RECREATE: TO_RECREATE}, ("ReadWriteMany",)),
    Case(
        "single-writer-volume",
        "two pods under a PDB",
        pdb("minAvailable: 1") + uploads("replicas: 2"),
        {
            "ReadWriteMany": TO_SHARED,
            f"replicas to 1 … maxUnavailable: 1 … {RECREATE}": (*_ONE_POD, "minAvailable => maxUnavailable"),
        },
    ),
    Case(
        "single-writer-volume",
        "an HPA",
        uploads() + hpa(2),
        {f"Remove its HPA … {RECREATE}": ("- HorizontalPodAutoscaler web", TO_RECREATE)},
    ),
    Case(
        "data-directory-shared",
        "two servers",
        database("replicas: 2"),
        {f"replicas to 1 … {RECREATE}": _ONE_POD},
        ("ReadWriteMany",),
        says="its own volume … replication",
    ),
    Case("drain-blocked", "a database", database(RECREATED) + pdb("minAvailable: 1", "db"), _ALLOW_EVICTION, MORE_PODS),
    Case("drain-blocked", "a volume", uploads(RECREATED) + pdb("minAvailable: 1"), _ALLOW_EVICTION, MORE_PODS),
)
_VOLUMES = (
    Case(
        "data-not-persistent",
        "a declared cache",
        _on_empty_dir(CACHE, "/data"),
        {'--save ""': "allkeys-lru => allkeys-lru, --save, ''"},
        A_PVC,
    ),
    *(
        Case(
            "data-not-persistent",
            f"no declared cache: {name}",
            _on_empty_dir(container, "/data"),
            {f"PersistentVolumeClaim at /data. … {RECREATE}": (*TO_PVC, TO_RECREATE)},
        )
        for name, container in {
            "it evicts nothing": "image: 'redis:7'",
            "it evicts only keys that expire": CACHE.replace("allkeys", "volatile"),
            "it has an append-only file": CACHE.replace("]", ", --appendonly, 'yes']"),
        }.items()
    ),
    Case(
        "data-not-persistent",
        "PostgreSQL that is not root",
        _on_empty_dir(f"{POSTGRES}, securityContext: {{runAsUser: 999}}", OLD_DATA),
        {
            f"PGDATA to {OLD_DATA}/pgdata … fsGroup … {RECREATE}": (
                *TO_PVC,
                _PGDATA,
                in_pod("securityContext: {fsGroup: 999}"),
                TO_RECREATE,
            )
        },
        ("subPath",),
    ),
    Case(
        "data-not-persistent",
        "PostgreSQL 18",
        workload("db", "image: 'postgres:18'", spec=RECREATED),
        {"at /var/lib/postgresql. ": (in_container(mount("/var/lib/postgresql")), in_pod(ON_PVC), f"+ {PVC}")},
        ("PGDATA", "fsGroup", "Recreate"),
    ),
    Case(
        "data-not-persistent",
        "Bitnami's PostgreSQL",
        workload("db", "image: 'bitnami/postgresql:17'", spec=RECREATED),
        {"at /bitnami/postgresql. … fsGroup": (in_container(mount("/bitnami/postgresql")), in_pod(ON_PVC), f"+ {PVC}")},
    ),
    Case(
        "data-not-persistent",
        "Kafka",
        _on_empty_dir("image: 'confluentinc/cp-kafka:7.6.0'", "/var/lib/kafka/data", RECREATED),
        {"fsGroup … subPath … ZooKeeper": (*TO_PVC, "kafka/data => kafka/data, subPath: data")},
    ),
    Case(
        "data-not-persistent",
        "a StatefulSet",
        _on_empty_dir(MYSQL, "/var/lib/mysql", kind="StatefulSet"),
        {"volumeClaimTemplate at /var/lib/mysql … --cascade=orphan": _TO_TEMPLATE},
        ("Recreate",),
    ),
    Case(
        "data-not-persistent",
        "a Deployment of two",
        _on_empty_dir(MYSQL, "/var/lib/mysql", "replicas: 2"),
        {
            "StatefulSet with a headless Service … volumeClaimTemplate": (
                *_TO_TEMPLATE,
                "Deployment => StatefulSet",
                in_spec("serviceName: db"),
                f"+ {headless('db', 'db')}",
            )
        },
    ),
    Case(
        "data-not-persistent",
        "an operator's server",
        "---\napiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaNodePool\nmetadata: {name: a}\nspec: {storage: {type: ephemeral}}",  # noqa: E501
        {"a PVC in the storage settings of the KafkaNodePool": "ephemeral => persistent-claim"},
    ),
    Case(
        "data-not-persistent",
        "a PVC beside the data directory",
        _on_pvc(f"{POSTGRES}, {mount('/data')}"),
        {
            f"mountPath to {OLD_DATA}. Set PGDATA … nor files on that PVC: dump it first": (
                f"mountPath: /data => mountPath: {OLD_DATA}",
                _PGDATA,
            )
        },
    ),
    Case(
        "data-not-persistent",
        "MySQL's PVC beside the data directory",
        _on_pvc(f"{MYSQL}, {mount('/data')}"),
        {"mountPath to /var/lib/mysql. … what that PVC holds": "mountPath: /data => mountPath: /var/lib/mysql"},
        ("subPath",),
    ),
    Case(
        "data-directory-not-empty",
        "PostgreSQL",
        _on_pvc(f"{POSTGRES}, {mount(OLD_DATA)}"),
        {f"If the PVC is new: Set PGDATA to {OLD_DATA}/pgdata. … would hide it": _PGDATA},
        ("subPath",),
    ),
    *(
        Case(
            "data-not-persistent",
            f"{image} on the PVC of an earlier version",
            _on_pvc(f"image: '{image}', {mount(OLD_DATA)}"),
            {
                "pin the image to the major version": f"{image} => postgres:17",
                "mountPath to /var/lib/postgresql, … pg_upgrade": _TO_HOME,
            },
        )
        for image in ("postgres:18", "postgres:alpine")
    ),
    Case(
        "data-not-persistent",
        "PostgreSQL 18 on an emptyDir at the old directory",
        _on_empty_dir("image: 'postgres:18'", OLD_DATA, RECREATED),
        {
            f"Remove the mount at {OLD_DATA}. Mount a PersistentVolumeClaim at /var/lib/postgresql. ": (
                _TO_HOME,
                *TO_PVC,
            )
        },
    ),
)
_SETTINGS = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: one, namespace: shop}}\ndata: {{LEVEL: {}}}\n"
_READS_SETTINGS = "envFrom: [{configMapRef: {name: one}}]"
_FORCED = "annotations: {argocd.argoproj.io/sync-options: 'Force=true,Replace=true'}, "
_UPGRADES = (
    Case(
        "upgrade-removes-what-served",
        "a worker",
        workload("web"),
        {"Put it back": f"+ {workload('worker')}"},
        old=workload("web") + workload("worker"),
    ),
    Case(
        "upgrade-leaves-old-settings",
        "a ConfigMap",
        workload("web", _READS_SETTINGS) + _SETTINGS.format("debug"),
        {"a name with a hash": "name: one ==> name: one-7c1e"},
        old=workload("web", _READS_SETTINGS) + _SETTINGS.format("info"),
    ),
    Case(
        "upgrade-recreates-object",
        "a forced sync",
        workload("web").replace("metadata: {name: web, ", f"metadata: {{name: web, {_FORCED}"),
        {"Remove its hook or force annotation": f"{_FORCED} => "},
        old=workload("web"),
    ),
    Case(
        "upgrade-loses-data",
        "a new subPath",
        _on_pvc(f"{MYSQL}, {mount('/var/lib/mysql', ', subPath: new')}"),
        {"Keep the PVC, the subPath": ", subPath: new => "},
        old=_on_pvc(f"{MYSQL}, {mount('/var/lib/mysql')}"),
    ),
    Case(
        "upgrade-rejected",
        "a Deployment's selector",
        workload("web", app="new"),
        {"Keep the immutable field": "app: new ==> app: web", "a new name": "name: web, => name: new,"},
        old=workload("web"),
    ),
    Case(
        "upgrade-rejected",
        "a StatefulSet's template",
        workload("db", spec=TEMPLATE, kind="StatefulSet"),
        {"Keep the immutable field": f"{TEMPLATE} => "},
        says="--cascade=orphan … new name it would get empty PVCs",
        old=workload("db", kind="StatefulSet"),
    ),
    Case(
        "upgrade-rejected",
        "a PVC's access mode",
        PVC.replace("Once", "Many"),
        {"Keep the immutable field": "Many => Once"},
        ("recreate", "new name"),
        says="copy the data",
        old=PVC,
    ),
    Case(
        "upgrade-breaks-login",
        "a new password",
        _on_pvc(f"{MYSQL}, {mount('/var/lib/mysql')}, {env(MYSQL_ROOT_PASSWORD='later-one')}"),
        {"ALTER USER in a Job": "+ " + workload("rotate", "args: [ALTER USER root]", kind="Job")},
        old=_on_pvc(f"{MYSQL}, {mount('/var/lib/mysql')}, {env(MYSQL_ROOT_PASSWORD='first-one')}"),
    ),
    Case(
        "upgrade-does-not-finish",
        "a new major version",
        database(RECREATED),
        {"Convert the data directory first": in_pod("initContainers: [{name: convert, image: 'convert:1'}]")},
        old=database(RECREATED).replace("postgres:17", "postgres:16"),
    ),
)
HARD_CASES = (*_ROLLOUTS, *_VOLUMES, *_UPGRADES)
