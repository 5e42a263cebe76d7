"""What the advice asks for in step 1's rules beside the audit."""

from __future__ import annotations

from tests.unit.samples import cluster_manifests as clusters
from tests.unit.samples.audit_mistakes import service, workload
from tests.unit.verify.advice.following import Case, as_text
from tests.unit.verify.advice.workloads import (
    MYSQL,
    SECRET,
    database,
    env,
    from_secret,
    in_container,
)

_ACCOUNT = env(MYSQL_ROOT_PASSWORD="root-one", MYSQL_USER="till", MYSQL_PASSWORD="right-one", MYSQL_DATABASE="shop")
_MYSQL = workload("db", f"{MYSQL}, {_ACCOUNT}") + service("db", "port: 3306")
_REDIS = workload("db", f"image: 'redis:7', env: [{from_secret('KEY')}], args: [--requirepass, $(KEY)]")
_REDIS += service("db", "port: 6379") + SECRET
_POSTGRES = database("strategy: {type: Recreate}").replace("port: 80, targetPort: 8080", "port: 5432")
_SMALL_PVC = "[ReadWriteOnce], resources: {requests: {storage: 500Mi}}"


def _client(kind: str = "Deployment", name: str = "web", **variables: str) -> str:
    return workload(name, env(DB_HOST="db", **variables), kind=kind)


def _waiting(name: str, host: str) -> str:
    init = f"initContainers: [{{name: wait, image: 'wait:1', command: [sh, -c, 'until nc -z {host} 80; do :; done']}}]"
    return workload(name, pod=init) + service(name)


def _secret_in_place_of(variable: str, value: str) -> str:
    return f"{{name: {variable}, value: '{value}'}} => {from_secret(variable)}"


PREDICTION_CASES = (
    Case(
        "readiness-probe-missing",
        "an application",
        workload("web") + service("web"),
        {"Add a readinessProbe": in_container("readinessProbe: {tcpSocket: {port: 8080}}")},
    ),
    Case(
        "client-default-assumed",
        "acks=all",
        workload("db", "image: 'apache/kafka:4.1.0'", spec="replicas: 3", kind="StatefulSet")
        + service("db", "port: 9092")
        + workload("web", env(KAFKA_BROKERS="db:9092")),
        {"KAFKA_ACKS=all": "env: [ => env: [{name: KAFKA_ACKS, value: all}, "},
    ),
    Case(
        "client-password-differs",
        "MySQL",
        _MYSQL + _client(DB_USER="till", DB_PASSWORD="other-one"),
        {
            "both from the same key of one Secret": (
                _secret_in_place_of("MYSQL_PASSWORD", "right-one"),
                _secret_in_place_of("DB_PASSWORD", "other-one"),
                f"+ {SECRET}",
            )
        },
    ),
    Case(
        "client-without-password",
        "Redis",
        _REDIS + workload("web", env(REDIS_HOST="db")),
        {
            "the password from the server's Secret": f"'db'}} => 'db'}}, {from_secret('REDIS_PASSWORD')}",
            "remove the variable": f"{env(REDIS_HOST='db')} => ",
        },
    ),
    Case(
        "client-account-unknown",
        "another user",
        _MYSQL + _client(DB_USER="clerk"),
        {
            "the user and database that the server is started with": "clerk => till",
            "create them in … a Job": "+ " + workload("accounts", "args: [CREATE USER clerk]", kind="Job"),
        },
    ),
    Case(
        "client-is-administrator", "root", _MYSQL + _client(DB_USER="root"), {"an account for each": "'root' => 'till'"}
    ),
    Case(
        "server-password-weak",
        "root",
        workload("db", f"{MYSQL}, {env(MYSQL_ROOT_PASSWORD='root')}"),
        {"from a Secret … ALTER USER": (_secret_in_place_of("MYSQL_ROOT_PASSWORD", "root"), f"+ {SECRET}")},
    ),
    Case(
        "job-cannot-fail",
        "a last echo",
        workload("seed", "command: [sh, -c, 'seed; echo done']", kind="Job"),
        {"Begin the script with 'set -e'": "'seed; => 'set -e; seed;"},
    ),
    Case(
        "job-uses-other-database",
        "a migration",
        _MYSQL + _client(DB_DATABASE="shop") + _client("Job", "migrate", DB_DATABASE="other"),
        {"the Job's database name from the same": "'other' => 'shop'"},
    ),
    Case(
        "pools-exceed-connections",
        "one large pool",
        _client(DB_POOL_SIZE="200") + _MYSQL,
        {
            "Lower DB_POOL_SIZE": "'200' => '20'",
            "raise max_connections above 400": in_container("args: [--max_connections=401]"),
        },
    ),
    Case(
        "log-fills-volume",
        "PostgreSQL's WAL",
        _POSTGRES.replace("[ReadWriteOnce]", _SMALL_PVC),
        {"Lower max_wal_size": in_container("args: [-c, max_wal_size=200MB]"), "a larger PVC": "500Mi => 5Gi"},
    ),
    Case(
        "unsafe-flush",
        "fsync",
        _POSTGRES.replace("{name: main, ", "{name: main, args: [-c, fsync=off], "),
        {"fsync": "fsync=off => fsync=on"},
    ),
    Case(
        "cache-outgrows-limit",
        "no maxmemory",
        workload("cache", "image: 'redis:7', resources: {limits: {memory: 256Mi}}"),
        {"--maxmemory 153mb": in_container("args: [--maxmemory, 153mb]")},
    ),
    Case(
        "database-evicted-first",
        "no memory request",
        workload("web", env(DB_HOST="db")) + _MYSQL,
        {"requests.memory": in_container("resources: {requests: {memory: 1Gi}}")},
    ),
    Case(
        "liveness-cascades",
        "a probe of the database",
        _MYSQL + workload("web", f"{env(DB_HOST='db')}, livenessProbe: {{tcpSocket: {{host: db, port: 3306}}}}"),
        {"check only the process itself": "host: db, port: 3306 => port: 8080"},
    ),
    Case(
        "traffic-before-ready",
        "a slow start",
        service("web") + workload("web", "livenessProbe: {initialDelaySeconds: 60}", spec="replicas: 2"),
        {"Add a readinessProbe": in_container("readinessProbe: {tcpSocket: {port: http}}")},
    ),
    Case(
        "sigterm-ignored",
        "a shell",
        workload("web", "command: [sh, -c, 'serve; echo stopped']"),
        {"with exec": "serve; echo stopped => exec serve"},
    ),
    Case(
        "job-gives-up",
        "no retry",
        _MYSQL
        + workload("migrate", f"{env(DB_HOST='db')}, command: [sh, -c, migrate]", spec="backoffLimit: 0", kind="Job"),
        {
            "wait for the server, in its script": "-c, migrate => -c, 'until migrate; do sleep 2; done'",
            "raise backoffLimit": "backoffLimit: 0 => backoffLimit: 6",
        },
    ),
    Case(
        "start-up-deadlock",
        "two init containers",
        _waiting("web", "api") + _waiting("api", "web"),
        {"Remove the wait … of one of them": "until nc -z web 80; do :; done => true"},
    ),
    Case(
        "no-failover",
        "one Sentinel",
        as_text(*clusters.redis(), *clusters.sentinels(replicas=1)),
        {"Run three Sentinels … 2 of 3": "replicas: 1 => replicas: 3"},
    ),
    Case(
        "writes-reach-replicas",
        "Redis",
        as_text(*clusters.redis(), clusters.client("shop", REDIS_HOST="both", REDIS_PASSWORD=clusters.PASSWORD)),
        {
            "select only the primary": "selector: {port: '6379'} => selector: {app: main}",
            "NAME-read": "both ==> both-read",
        },
    ),
    Case(
        "restart-deadlock",
        "RabbitMQ",
        as_text(*clusters.broker(policy="OrderedReady")),
        {"podManagementPolicy to Parallel … --cascade=orphan": "OrderedReady => Parallel"},
    ),
    Case(
        "split-brain",
        "RabbitMQ",
        as_text(*clusters.broker(handling="ignore")),
        {"cluster_partition_handling to pause_minority": "= ignore => = pause_minority"},
    ),
    Case(
        "queue-on-one-node",
        "a classic queue",
        as_text(*clusters.broker(queues=({"name": "orders"},))),
        {
            "x-queue-type: quorum": '"arguments": {} => "arguments": {"x-queue-type": "quorum"}',
            "default_queue_type to quorum": '{"name": "/"} => {"name": "/", "default_queue_type": "quorum"}',
        },
    ),
    Case(
        "queue-not-durable",
        "in a cluster",
        as_text(*clusters.broker(queues=({"name": "orders", "durable": False},))),
        {
            "durable: true … x-queue-type: quorum": (
                '"durable": false => "durable": true',
                '"arguments": {} => "arguments": {"x-queue-type": "quorum"}',
            )
        },
    ),
)
