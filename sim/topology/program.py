"""What the gateway and a service have in common: which image runs, how it is started, and what it needs."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import BeforeValidator, Field

from sim.topology.fields import Argument, DurationS, Frozen, HostName, MemoryBytes, Port
from sim.topology.frameworks import FRAMEWORKS, Framework

Transport = Literal["amqp", "http", "none"]
ENTRY_ID = "${id}"
"""In a drill's requests: the id of one entry."""


def _as_text(value: object) -> object:
    """Not for decimals: YAML reads the version 1.10 as 1.1."""
    return str(value).lower() if isinstance(value, int) else value


Text = Annotated[str, BeforeValidator(_as_text)]
VariableName = Annotated[str, Field(pattern=r"^[A-Za-z_][A-Za-z0-9_.]*$")]
UrlPath = Annotated[str, Field(pattern=r"^/[!-~]*$")]
PortName = Annotated[str, Field(pattern=r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", max_length=15)]
BrokerName = Annotated[str, Field(pattern=r"^[A-Za-z0-9*][-A-Za-z0-9_.:*]*$", max_length=200)]


class Readiness(Frozen):
    """When an application is ready. Set at most one of ``httpPath``, ``tcpPort`` and ``command``."""

    http_path: UrlPath | None = Field(
        default=None, alias="httpPath", description="Ready when a GET of this path on the HTTP port returns 2xx or 3xx."
    )
    tcp_port: Port | None = Field(
        default=None,
        alias="tcpPort",
        description="Ready when this port accepts a connection. It must be `httpPort` or one of `ports`.",
    )
    command: tuple[Argument, ...] = Field(
        default=(), description="Ready when this command exits with code 0 in the container."
    )
    timeout_s: DurationS = Field(
        default=120.0,
        alias="timeout",
        gt=0,
        description="How long the application may take to become ready. Its migration has the same timeout.",
    )


class DrillWrite(Frozen):
    """The request that stores one entry. sim replaces ``${id}`` in its path or body with a new id each time."""

    method: Literal["POST", "PUT", "PATCH"] = Field(default="POST", description="The HTTP method of the request.")
    path: UrlPath = Field(description="The path at the gateway, such as `/api/products`.")
    body: str = Field(
        default="", description="The request body. It is sent as JSON, unless `headers` sets another content type."
    )


class ServiceDrill(Frozen):
    """The requests of a journey through one service."""

    write: DrillWrite = Field(
        description="The request that stores an entry. After a 2xx response, the entry must never be lost."
    )
    read: UrlPath = Field(
        description="A path that contains `${id}`. It must return 2xx for a stored entry and 404 for any other."
    )
    processed: str = Field(
        default="",
        description="Text that the response to `read` contains once the service has consumed the entry's message.",
    )
    headers: dict[str, str] = Field(default_factory=dict, description="HTTP headers for both requests.")


class Program(Frozen):
    """The keys with which the gateway or a service runs your own application.

    Without ``image`` or ``build``, sim runs a stand-in that implements the services' contract.
    """

    image: str | None = Field(
        default=None, min_length=1, description="Your image, which runs in place of the stand-in."
    )
    build: str | None = Field(
        default=None, min_length=1, description="A folder from which sim builds the image, relative to this file."
    )
    dockerfile: str = Field(
        default="Dockerfile", min_length=1, description="The path of the Dockerfile, relative to `build`."
    )
    build_args: dict[VariableName, Text] = Field(
        default_factory=dict, alias="buildArgs", description="Values for the Dockerfile's `ARG` instructions."
    )
    build_target: str | None = Field(
        default=None,
        alias="buildTarget",
        description="The stage of a multi-stage Dockerfile to build. Default: the last.",
    )
    framework: Literal["laravel"] | None = Field(
        default=None,
        description="Sets the environment variables, port, readiness check and migration that an application of this"
        " framework expects.",
    )
    transport: Transport | None = Field(
        default=None,
        description="How requests get from the gateway to a service: `amqp` is the services' contract, `http` a"
        " reverse proxy, and `none` is for a worker. Default: `http` with a `framework`, otherwise `amqp`.",
    )
    command: tuple[Argument, ...] = Field(default=(), description="Replaces the image's `ENTRYPOINT` and `CMD`.")
    args: tuple[Argument, ...] = Field(default=(), description="Replaces the image's `CMD`.")
    env: dict[VariableName, Text] = Field(
        default_factory=dict,
        description="Additional environment variables, which take precedence over sim's. In a value, `${NAME}` is a"
        " variable that sim provides and `${secret.NAME}` is a generated secret.",
    )
    ports: dict[PortName, Port] = Field(
        default_factory=dict,
        description="Additional container ports, by name. The names `http` and `metrics` are reserved.",
    )
    readiness: Readiness = Field(
        default=Readiness(),
        description="How sim and the rendered probes tell that it is ready. Default: the check of the contract or the"
        " framework, otherwise a connection to its first port.",
    )
    migration: tuple[Argument, ...] | None = Field(
        default=None,
        description="A command that must succeed in the image before the application starts; it is rendered as an"
        " init container. `[]` turns the framework's off.",
    )
    host_names: tuple[HostName, ...] = Field(
        default=(),
        alias="hostNames",
        description="Additional DNS names for this application, such as a host name that its clients already use.",
    )
    memory_bytes: MemoryBytes | None = Field(
        default=None, alias="memory", description="Its memory limit, in place of the environment's."
    )
    queues: tuple[BrokerName, ...] = Field(
        default=(), description="The queues that its RabbitMQ user may consume and bind. `*` matches any text."
    )
    exchanges: tuple[BrokerName, ...] = Field(
        default=(), description="The exchanges that its RabbitMQ user may publish to and bind to. `*` matches any text."
    )
    declares_queues: bool = Field(
        default=False,
        alias="declaresQueues",
        description="Whether it may declare its `queues` and `exchanges` itself. Otherwise sim declares the queues.",
    )
    scraped: bool | None = Field(
        default=None,
        description="Whether Prometheus scrapes its `metricsPort`. Default: only if it implements the services'"
        " contract.",
    )

    @property
    def preset(self) -> Framework | None:
        return FRAMEWORKS[self.framework] if self.framework else None

    @property
    def reached_by(self) -> Transport:
        return self.transport or ("http" if self.framework else "amqp")

    @property
    def keeps_contract(self) -> bool:
        return self.reached_by == "amqp"

    @property
    def serves_metrics(self) -> bool:
        return self.keeps_contract if self.scraped is None else self.scraped

    @property
    def named_queues(self) -> tuple[str, ...]:
        """Its queues without those that are patterns."""
        return tuple(queue for queue in self.queues if "*" not in queue)
