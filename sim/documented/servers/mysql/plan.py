"""The 11 MySQL servers (section 5): one common configuration, one server per database."""

from __future__ import annotations

from sim.documented.topology.plan.draft import Differences, PlanDraft, pod_name, secret_name
from sim.servers.mysql.startup import DATA_PATH, RIG_FLAGS, documented_flags, server_flags
from sim.topology.model import Database, DatabaseServer, EnvironmentName, Topology
from sim.topology.names import keeps_binary_log
from sim.topology.plan.model import FileSpec, Healthcheck, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import DATABASE, own_labels

INIT_FILE = "/run/sim/init.sql"
METADATA_SCHEMA = "mysql_innodb_cluster_metadata"
"""Where an InnoDB cluster lists its members and routers."""
EXPORTER_USER = "exporter"
EXPORTER_SECRET = secret_name("mysql-exporter", "password")

# For a user's own tests. Only the performance schema tells a reset which session holds a named lock or LOCK TABLES; its
# statistics would take 150 MiB. These flags leave the data directory as it is.
_LOCK_TRACKING = (
    "--performance-schema=ON",
    "--performance-schema-instrument=%=OFF",
    "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON",
    *(f"--performance-schema-{name}-size=0" for name in ("accounts", "digests", "error", "hosts", "users")),
    *(
        f"--performance-schema-events-{name}-history{length}-size=0"
        for name in ("stages", "statements", "transactions", "waits")
        for length in ("", "-long")
    ),
)
_USUAL_PORT = 3306
NO_BINARY_LOG = frozenset({"--skip-log-bin", "--disable-log-bin"})


def arguments_in(topology: Topology, environment: EnvironmentName) -> tuple[str, ...]:
    """The documented arguments, without those that contradict the recovery promised in this environment (C6)."""
    args = topology.database_server.args
    if not keeps_binary_log(topology, environment):
        return args
    return tuple(arg for arg in args if arg not in NO_BINARY_LOG)


def plan_mysql(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    declare = draft.differences_of("mysql", draft.topology.database_server.section)
    _declare_settings(draft, declare)
    _declare_accounts(declare)
    return tuple(_server(draft, service) for service in draft.topology.databases)


def _declare_settings(draft: PlanDraft, declare: Differences) -> None:
    image = draft.images["mysql"]
    shape = draft.topology.database_server
    _, dropped = documented_flags(image, shape.args)
    for flag in dropped:
        reason = f"{image.software} {image.version} does not know it"
        declare.correction("C2", f"{flag} is not passed", reason, "default_authentication_plugin")
    for flag in shape.args:
        if flag not in arguments_in(draft.topology, draft.environment_name):
            reason = "point-in-time recovery needs the binary log"
            declare.correction("C6", f"{flag} is not passed", reason, "*log_bin*", "log_*_updates")
    declare.departure(
        f"sim's settings {' '.join(RIG_FLAGS)}",
        "they keep eleven servers small; durability stays at its safe defaults",
        *("innodb_buffer_pool_size", "innodb_buffer_pool_chunk_size", "performance_schema*", "mysqlx*"),
        *("secure_file_priv", "skip_name_resolve", "innodb_use_native_aio"),
    )
    if _lock_tracking(draft):
        what = "the performance schema is on, for metadata locks only"
        declare.departure(what, "a reset between two tests ends the sessions that hold one")
    if not draft.environment_limits and draft.environment.limits != shape.resources.limits:
        what = "its own documented limits apply, not the environment's"
        declare.correction("C5", what, "those of development are too small; --limits environment applies them")
    if shape.data_path != DATA_PATH:
        what = f"data is kept in {DATA_PATH}, not in {shape.data_path}"
        declare.departure(what, "that is where its image has an initialised data directory")
    if shape.replicas > 1:
        what = f"one server for each service, not {shape.replicas}"
        declare.departure(what, "nothing in the topology replicates from one to the other")
    declare.departure(
        "it has no time zone tables, so it knows no named time zone",
        "it starts from a small data directory that was initialised once, without the image's entrypoint",
        "time zones",
    )
    declare.plumbing(
        "its host name, UUID, socket, PID file, log files, and the size of its unused host cache",
        *("hostname", "server_uuid", "socket", "pid_file", "host_cache_size"),
        *("*_log_file", "relay_log", "relay_log_basename", "relay_log_index"),
    )


def _declare_accounts(declare: Differences) -> None:
    declare.correction(
        "C1",
        "each server creates its own database and user, instead of running the shared init script",
        "that script fails on every server but one",
        "init_file",
    )
    declare.correction(
        "C10", "each server has passwords of its own", "the documented ExternalSecret has one set for all"
    )
    declare.departure(
        "root can log in from localhost only",
        "the documented image also creates a root account for every host, unless MYSQL_ROOT_HOST is set",
        "account root@%=absent",
    )
    declare.departure(
        f"an account {EXPORTER_USER} that reads statistics, and no data",
        "the document has a MySQL exporter, but no account for it",
        f"account {EXPORTER_USER}@%=*GRANT PROCESS, REPLICATION CLIENT ON [*].[*] TO ?{EXPORTER_USER}?@?%?",
    )


def _lock_tracking(draft: PlanDraft) -> tuple[str, ...]:
    return _LOCK_TRACKING if draft.backing and draft.images["mysql"].software == "mysql" else ()


def _server(draft: PlanDraft, service: str) -> ServerSpec:
    topology = draft.topology
    database, shape = topology.databases[service], topology.database_server
    image = draft.images["mysql"]
    name, args = database.deployment, arguments_in(topology, draft.environment_name)
    root_secret = secret_name(name, "root-password")
    user_secret = secret_name(name, "password")
    requests, limits = draft.limits(shape.resources)
    namespace = draft.environment.namespace
    readiness = shape.probes.readiness
    return ServerSpec(
        name=name,
        kind="mysql",
        namespace=namespace,
        app=name,
        hostname=pod_name(name),
        address=draft.next_address(),
        aliases=draft.names(name, namespace),
        image=image,
        command=(
            "mysqld",
            *server_flags(image, args),
            *_lock_tracking(draft),
            *_port(shape),
            f"--init-file={INIT_FILE}",
        ),
        environment={},
        files=(FileSpec(INIT_FILE, _init_sql(database, root_secret), 0o644),),
        ports=(PortSpec("mysql", shape.port),),
        requests=requests,
        limits=limits,
        section=database.section,
        data_path=DATA_PATH,
        persistent=draft.persistent,
        healthcheck=Healthcheck(readiness.command, float(readiness.initial_delay_s), float(readiness.period_s))
        if readiness and readiness.command
        else None,
        start_cost_cpu_s=1.3,
        labels=own_labels(name, DATABASE),
        facts={
            "service": service,
            "schema": database.schema_name,
            "user": database.user,
            "password_secret": user_secret,
            "root_password_secret": root_secret,
        },
    )


def _port(shape: DatabaseServer) -> tuple[str, ...]:
    return () if shape.port == _USUAL_PORT else (f"--port={shape.port}",)


def schema_sql(database: Database) -> tuple[str, ...]:
    """Repeatable statements that create a service's schema and its account."""
    schema, user, user_secret = database.schema_name, database.user, secret_name(database.deployment, "password")
    return (
        # An init file begins with the character set that the server was compiled with, whatever it is started with.
        "SET SESSION collation_server = @@GLOBAL.collation_server;",
        f"CREATE DATABASE IF NOT EXISTS `{schema}`;",
        f"CREATE USER IF NOT EXISTS '{user}'@'%' IDENTIFIED BY '${{{user_secret}}}';",
        f"GRANT ALL PRIVILEGES ON `{schema}`.* TO '{user}'@'%';",
    )


def _init_sql(database: Database, root_secret: str) -> str:
    """Create this server's own schema and user, instead of running the document's one shared script (contradiction C1).

    ``--init-file`` runs at every start, so each statement must be repeatable. MySQL needs each statement on one line.
    """
    lines = (
        f"ALTER USER 'root'@'localhost' IDENTIFIED BY '${{{root_secret}}}';",
        *schema_sql(database),
        f"CREATE USER IF NOT EXISTS '{EXPORTER_USER}'@'%' IDENTIFIED BY '${{{EXPORTER_SECRET}}}';",
        f"GRANT PROCESS, REPLICATION CLIENT ON *.* TO '{EXPORTER_USER}'@'%';",
    )
    return "\n".join(lines) + "\n"


PLANNERS = {"mysql": plan_mysql}
