"""The servers that hold data: MySQL, RabbitMQ, MinIO and Redis (sections 5 to 8)."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from sim.topology.fields import (
    MAX_REPLICAS,
    Argument,
    DnsLabel,
    DurationS,
    Frozen,
    HostName,
    MemoryBytes,
    Port,
    Resources,
    Section,
)


class Probe(Frozen):
    """A kubelet probe for the rendered manifests. sim itself waits until a server accepts a login."""

    command: tuple[str, ...] | None = Field(
        default=None, description="The command of an `exec` probe. A probe without one is not rendered for Kubernetes."
    )
    http_path: str | None = Field(
        default=None, alias="httpPath", description="Documentation only: no `httpGet` probe is rendered from it."
    )
    initial_delay_s: int = Field(
        alias="initialDelaySeconds", ge=0, description="Seconds between the start of the container and the first probe."
    )
    period_s: int = Field(default=10, alias="periodSeconds", ge=1, description="Seconds between two probes.")


class Probes(Frozen):
    """The probes of a server's container."""

    liveness: Probe | None = Field(
        default=None,
        description="Rendered as `livenessProbe`. For Redis it also sets the timing of the Compose health check.",
    )
    readiness: Probe | None = Field(
        default=None, description="Rendered as `readinessProbe`. For MySQL it is also the Compose health check."
    )


class Database(Frozen):
    """The MySQL server of one service. Its key in ``databases`` is the key of that service."""

    deployment: DnsLabel = Field(description="The name of the server's Deployment and its Service.")
    schema_name: str = Field(
        alias="schema",
        pattern=r"^[a-z][a-z0-9_]*$",
        max_length=64,
        description="The database that is created on the server. The service gets it as `DB_DATABASE`.",
    )
    user: str = Field(
        pattern=r"^[a-z][a-z0-9_]*$",
        max_length=32,
        description="The MySQL account that the service uses. sim generates its password.",
    )
    secret: DnsLabel = Field(
        description="The name of the rendered Secret that holds the server's passwords. Each database needs its own."
    )
    volume_claim: DnsLabel | None = Field(
        default=None,
        alias="volumeClaim",
        description="The name of the rendered PersistentVolumeClaim. Default: `<deployment>-data`.",
    )
    host_names: tuple[HostName, ...] = Field(
        default=(),
        alias="hostNames",
        description="Additional DNS names for this server, such as a host name that your application already uses.",
    )
    section: Section = ""


class DatabaseCluster(Frozen):
    """A MySQL InnoDB Cluster with MySQL Router."""

    members: int = Field(
        ge=3, le=9, description="The number of Group Replication members, from 3 to 9. One of them is the primary."
    )
    read_replicas: int = Field(
        default=0,
        ge=0,
        le=MAX_REPLICAS,
        alias="readReplicas",
        description="The number of asynchronous read replicas, in addition to the members.",
    )
    expel_timeout_s: int = Field(
        default=5,
        ge=0,
        le=3600,
        alias="expelTimeoutSeconds",
        description="MySQL's `group_replication_member_expel_timeout`: the seconds for which the group keeps a member"
        " that it suspects has failed. A lower value shortens a failover.",
    )


class DatabaseServer(Frozen):
    """The settings that all MySQL servers share."""

    image: str = Field(
        description="The MySQL image, such as `mysql:8.4`. If it is not available, sim runs its closest build and"
        " reports that."
    )
    args: tuple[Argument, ...] = Field(
        description="Arguments for `mysqld`. sim omits those that the server's version has removed, and reports that."
    )
    port: Port = Field(description="The port on which each server listens. A `--port` in `args` must match it.")
    replicas: int = Field(
        ge=1,
        le=MAX_REPLICAS,
        description="Only `sim capacity` uses it. Each service always gets one server; for replication, see `cluster`.",
    )
    data_path: str = Field(
        alias="dataPath",
        description="Documentation only: the data directory is always `/var/lib/mysql`, and sim reports another value"
        " as a departure.",
    )
    init_config_map: DnsLabel | None = Field(
        default=None,
        alias="initConfigMap",
        description="The name of the rendered ConfigMap with the scripts for a server's first start. Default:"
        " `mysql-init-script`.",
    )
    resources: Resources = Field(description="The requests and limits of each MySQL server.")
    probes: Probes = Field(description="The liveness and readiness probes of each MySQL server.")
    cluster: DatabaseCluster | None = Field(
        default=None,
        description="A replicated cluster that `sim up --with mysql-cluster` starts. Without it, the scenarios that"
        " need one are skipped.",
    )
    section: Section = ""


class Exchange(Frozen):
    """A RabbitMQ exchange that exists when the broker has started."""

    name: str = Field(description="The name to which clients publish and bind.")
    type: Literal["direct", "topic", "fanout", "headers"] = Field(
        description="How it routes messages. Services that implement the contract use the first exchange of each type."
    )
    purpose: str = Field(description="Documentation only: what the exchange is for.")


class Broker(Frozen):
    """The RabbitMQ cluster."""

    name: DnsLabel = Field(
        description="The name of its RabbitmqCluster and its Service. The names of its nodes begin with it."
    )
    namespace: DnsLabel = Field(description="The namespace in which it runs, one of `namespaces`.")
    image: str = Field(
        description="The RabbitMQ image. If it is not available, sim runs its closest build and reports that."
    )
    replicas: int = Field(
        ge=1, le=MAX_REPLICAS, description="The number of nodes. A quorum queue needs three to survive the loss of one."
    )
    vhost: str = Field(description="The virtual host that holds all exchanges and queues.")
    partition_handling: Literal["autoheal", "ignore", "pause_minority"] = Field(
        alias="partitionHandling",
        description="RabbitMQ's `cluster_partition_handling`: what the nodes do about a network partition.",
    )
    default_queue_type: Literal["quorum", "classic", "stream"] = Field(
        alias="defaultQueueType",
        description="The virtual host's default queue type, which is also the type of the `queues` that sim declares"
        " for your applications.",
    )
    plugins: tuple[str, ...] = Field(description="The RabbitMQ plugins that are enabled on each node.")
    config: dict[str, str] = Field(description="Additional settings for `rabbitmq.conf`. Put numbers in quotes.")
    amqp_port: Port = Field(
        alias="amqpPort", description="The port for AMQP clients. Services get it as `RABBITMQ_PORT`."
    )
    management_port: Port = Field(alias="managementPort", description="The port of the management UI and the HTTP API.")
    metrics_port: Port = Field(alias="metricsPort", description="The port of the Prometheus plugin.")
    distribution_port: Port = Field(
        alias="distributionPort", description="The port for Erlang distribution, over which the nodes communicate."
    )
    epmd_port: Port = Field(
        alias="epmdPort", description="The port of the Erlang port mapper, through which the nodes find each other."
    )
    exchanges: tuple[Exchange, ...] = Field(description="The exchanges that are declared in the virtual host.")
    dead_letter_exchange: str = Field(
        alias="deadLetterExchange",
        description="The name of an additional exchange, to which a policy sends rejected and expired messages.",
    )
    message_ttl_s: DurationS = Field(
        alias="messageTtl",
        description="How long a message may wait in a queue before it is dead-lettered. Messages in dead-letter"
        " queues do not expire.",
    )
    storage_bytes: MemoryBytes = Field(
        alias="storage", description="The size of each node's PersistentVolumeClaim in the rendered manifests."
    )
    resources: Resources = Field(
        description="The requests and limits of each node. RabbitMQ's memory alarm is relative to the memory limit."
    )
    host_names: tuple[HostName, ...] = Field(
        default=(),
        alias="hostNames",
        description="Additional DNS names for the broker, such as a host name that your application already uses.",
    )
    section: Section = ""


class Bucket(Frozen):
    """An S3 bucket that belongs to one service."""

    name: DnsLabel = Field(description="The S3 name, which its owner gets as `AWS_BUCKET`.")
    purpose: str = Field(description="Documentation only: what the bucket holds. Reports show it.")
    owner: str = Field(
        description="The key of the only service that may write to it. That service must name it in `bucket`."
    )
    policy: Literal["public-read", "private"] = Field(
        description="`public-read` lets anybody download its objects; `private` requires credentials. `sim verify`"
        " compares your buckets with it."
    )
    versioning: bool = Field(description="Whether overwritten and deleted objects are kept as noncurrent versions.")
    noncurrent_expiry_days: int = Field(
        alias="noncurrentExpiryDays",
        ge=1,
        description="The number of days after which a lifecycle rule deletes a noncurrent version.",
    )
    section: Section = ""


class ObjectStore(Frozen):
    """The S3 server, MinIO."""

    name: DnsLabel = Field(description="The name of its Deployment and its Service.")
    namespace: DnsLabel = Field(description="The namespace in which it runs, one of `namespaces`.")
    image: str = Field(
        description="The MinIO image. If it is not available, sim runs its closest build or a stand-in, and reports"
        " that."
    )
    api_port: Port = Field(
        alias="apiPort", description="The port of the S3 API, on which MinIO also serves its metrics."
    )
    console_port: Port = Field(
        alias="consolePort", description="The port of MinIO's web console. A stand-in has no console."
    )
    replicas: int = Field(
        ge=1,
        le=MAX_REPLICAS,
        description="Keep it at 1: one server always runs, and sim reports a higher value as a departure. For a"
        " distributed store, see `plannedReplicas`.",
    )
    planned_replicas: int = Field(
        alias="plannedReplicas",
        ge=1,
        le=MAX_REPLICAS,
        description="The number of nodes that `sim up --with object-store-cluster` starts. Outside the range of 4 to"
        " 16 there is no such cluster.",
    )
    storage_bytes: MemoryBytes = Field(
        alias="storage",
        description="The size of its PersistentVolumeClaim in the rendered manifests. The PVCs of MySQL and Redis get"
        " the same size.",
    )
    resources: Resources = Field(description="The requests and limits of the server, and of each node of its cluster.")
    buckets: tuple[Bucket, ...] = Field(description="The buckets that are created when it has started.")
    host_names: tuple[HostName, ...] = Field(
        default=(),
        alias="hostNames",
        description="Additional DNS names for the object store, such as a host name that your application already"
        " uses.",
    )
    section: Section = ""


class Cache(Frozen):
    """The Redis server."""

    name: DnsLabel = Field(description="The name of its Deployment and its Service.")
    image: str = Field(
        description="The Redis image. If it is not available, sim runs its closest build and reports that."
    )
    port: Port = Field(description="The port on which it listens. A `--port` in `args` must match it.")
    data_path: str = Field(alias="dataPath", description="Its data directory, where the volume is mounted.")
    args: tuple[Argument, ...] = Field(
        description="The command line of `redis-server`. sim moves its options into a configuration file, and always"
        " sets a generated password. Without a `--maxmemory`, the rendered Redis gets 60 % of its memory limit."
    )
    resources: Resources = Field(description="The requests and limits of the server, and of each node of its cluster.")
    probes: Probes = Field(description="The liveness and readiness probes of the Redis server.")
    planned_masters: int | None = Field(
        default=None,
        alias="plannedMasters",
        ge=1,
        description="The number of masters that `sim up --with redis-cluster` starts. Without it there is no such"
        " cluster.",
    )
    planned_replicas: int | None = Field(
        default=None,
        alias="plannedReplicas",
        ge=1,
        le=MAX_REPLICAS,
        description="The total number of replicas in that cluster. For a failover, each master needs one.",
    )
    host_names: tuple[HostName, ...] = Field(
        default=(),
        alias="hostNames",
        description="Additional DNS names for Redis, such as a host name that your application already uses.",
    )
    section: Section = ""
