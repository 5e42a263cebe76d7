"""Building blocks of the topology model: the immutable base class, Kubernetes quantities, ports, names, sections."""

from __future__ import annotations

from typing import Annotated

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field

from sim.support.quantities import parse_cpu_cores, parse_duration_s, parse_memory_bytes

MemoryBytes = Annotated[int, BeforeValidator(parse_memory_bytes)]
CpuCores = Annotated[float, BeforeValidator(parse_cpu_cores)]
DurationS = Annotated[float, BeforeValidator(parse_duration_s)]
Port = Annotated[int, Field(ge=1, le=65535)]
DnsLabel = Annotated[str, Field(pattern=r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", max_length=63)]
HostName = Annotated[str, Field(pattern=r"^[a-z0-9]([-_.a-z0-9]*[a-z0-9])?$", max_length=253)]
Section = Annotated[
    str,
    Field(
        pattern=r"^\d{1,2}$",
        description="The section of the platform's document that this entry comes from, as a number in quotes."
        " Reports cite it, and it changes nothing that runs.",
    ),
]


def _typed_dash(argument: str) -> str:
    """Refuse an option that begins with a typographic dash.

    Word processors replace the two hyphens of an option by one long dash, and a server would read that as a file name.
    """
    bare = argument.lstrip("\u2010\u2011\u2012\u2013\u2014\u2212-")
    if argument.startswith("-") or bare == argument:
        return argument
    raise ValueError(f"begins with a typographic dash (U+{ord(argument[0]):04X}), not a hyphen: write --{bare[:40]}")


Argument = Annotated[str, AfterValidator(_typed_dash)]
"""One command line argument."""

# An upper limit for every number of pods: each pod's name is generated, so a typing error must not create millions.
MAX_REPLICAS = 99


class Frozen(BaseModel):
    """An immutable value. Unknown keys are errors."""

    # defer_build: commands that read no topology do not pay for building its validators.
    model_config = ConfigDict(
        frozen=True, extra="forbid", populate_by_name=True, str_strip_whitespace=True, defer_build=True
    )


class ResourceList(Frozen):
    """Memory and CPU, as in a container's ``resources``."""

    memory_bytes: MemoryBytes | None = Field(
        default=None,
        alias="memory",
        description="An amount of memory, such as `512Mi` or `2Gi`. A limit must be at least `6Mi`.",
    )
    cpu_cores: CpuCores | None = Field(
        default=None, alias="cpu", description="An amount of CPU, in cores (`2`) or millicores (`250m`)."
    )


class Resources(Frozen):
    """The ``resources`` of a server's container."""

    requests: ResourceList = Field(
        default=ResourceList(),
        description="What the scheduler reserves for each pod in the rendered manifests. A request must not exceed"
        " its limit.",
    )
    limits: ResourceList = Field(
        default=ResourceList(),
        description="The most that each pod may use. A local stack enforces them too, unless `--limits` says"
        " otherwise.",
    )
