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
    """When a program is ready: at most one of ``http_path``, ``tcp_port`` and ``command``."""

    http_path: UrlPath | None = Field(
        default=None, alias="httpPath", description="A GET of it on the HTTP port answers 2xx or 3xx."
    )
    tcp_port: Port | None = Field(default=None, alias="tcpPort", description="This port accepts a connection.")
    command: tuple[Argument, ...] = Field(default=(), description="It ends with 0 in the container.")
    timeout_s: DurationS = Field(
        default=120.0, alias="timeout", gt=0, description="How long the start may take; the migration has as long."
    )


class DrillWrite(Frozen):
    """The request that stores one entry. ``${id}`` in its path or body is the entry's id."""

    method: Literal["POST", "PUT", "PATCH"] = "POST"
    path: UrlPath = Field(description="At the gateway.")
    body: str = Field(default="", description="Sent as JSON, unless `headers` has a content type.")


class ServiceDrill(Frozen):
    """The requests of the drill ``failover/service-<key>``."""

    write: DrillWrite = Field(description="An answer of 2xx promises that the entry is stored.")
    read: UrlPath = Field(description="A path with `${id}`: 2xx for a stored entry, 404 for any other.")
    processed: str = Field(
        default="", description="Text in the answer to `read` once the service has consumed the entry's message."
    )
    headers: dict[str, str] = Field(default_factory=dict, description="Sent with both requests.")


class Program(Frozen):
    """Without any of these fields a stand-in runs, which keeps the services' contract."""

    image: str | None = Field(default=None, min_length=1, description="Runs in place of the stand-in.")
    build: str | None = Field(
        default=None, min_length=1, description="A folder to build the image from, relative to this file."
    )
    dockerfile: str = Field(default="Dockerfile", min_length=1, description="Relative to `build`.")
    build_args: dict[VariableName, Text] = Field(
        default_factory=dict, alias="buildArgs", description="Values for the Dockerfile's `ARG`s."
    )
    build_target: str | None = Field(default=None, alias="buildTarget", description="The stage to build.")
    framework: Literal["laravel"] | None = Field(
        default=None, description="Sets the variables, port, readiness and migration that its programs expect."
    )
    transport: Transport | None = Field(
        default=None,
        description="How requests get from the gateway to a service. `amqp` is the services' contract, and the default"
        " without a `framework`; `none` is for a worker.",
    )
    command: tuple[Argument, ...] = Field(default=(), description="Replaces the image's `ENTRYPOINT` and `CMD`.")
    args: tuple[Argument, ...] = Field(default=(), description="Replaces the image's `CMD`.")
    env: dict[VariableName, Text] = Field(
        default_factory=dict,
        description="More variables. `${NAME}` is a variable that sim gives, `${secret.NAME}` a generated secret.",
    )
    ports: dict[PortName, Port] = Field(default_factory=dict, description="Further ports, by name.")
    readiness: Readiness = Field(
        default=Readiness(), description="Default: that of the contract or the framework, else its first port."
    )
    migration: tuple[Argument, ...] | None = Field(
        default=None, description="Runs to its end in the image before the program starts. `[]` for none."
    )
    host_names: tuple[HostName, ...] = Field(default=(), alias="hostNames", description="More DNS names.")
    memory_bytes: MemoryBytes | None = Field(
        default=None, alias="memory", description="Its limit, in place of the environment's."
    )
    queues: tuple[BrokerName, ...] = Field(
        default=(), description="Queues that it may consume and bind. `*` matches any text."
    )
    exchanges: tuple[BrokerName, ...] = Field(default=(), description="Exchanges that it may publish and bind to.")
    declares_queues: bool = Field(
        default=False,
        alias="declaresQueues",
        description="It may declare these queues and exchanges. Otherwise sim declares the queues.",
    )
    scraped: bool | None = Field(
        default=None, description="Whether it serves metrics. Default: only with the services' contract."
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
