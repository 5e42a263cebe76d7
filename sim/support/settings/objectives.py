"""What a server, a service or a journey is held to under load: ``objectives`` in the project's settings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated

from msgspec import Meta

from sim.support.settings.keys import (
    Key,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath

ANY = "*"
_Milliseconds = Annotated[float, Meta(ge=0.001)]
# At a lower rate a 99th percentile would take minutes; a higher one is more than one Python process sends.
_Rate = Annotated[float, Meta(ge=5, le=2000)]
_Share = Annotated[float, Meta(ge=0, le=0.99)]


@dataclass(frozen=True, slots=True)
class Objective:
    """At ``rate_per_s``, 99 % are answered within ``p99_ms``. Without a rate, sim chooses one."""

    p99_ms: Annotated[
        float,
        Key(
            _Milliseconds,
            "50",
            "Required. The highest acceptable 99th percentile of response times, in milliseconds.",
            required=True,
        ),
    ]
    rate_per_s: Annotated[
        float | None,
        Key(
            _Rate,
            "100",
            "The requests per second at which it is measured, from 5 to 2000. Default in `sim verify`: 25 for a"
            " server, 40 for `--url`, and otherwise half of the rate that held, up to 40. There a journey or a Service"
            " must also meet it at that rate in a rollout, a drain and the loss of a pod. `sim docs throughput` has the"
            " defaults of `sim run`.",
        ),
    ] = None
    error_share: Annotated[
        float,
        Key(_Share, "0.001", "The highest acceptable fraction of failed requests. Default: `0.01`, which is 1 %."),
    ] = 0.01


def parse_objectives(given: object, where: KeyPath) -> dict[str, Objective]:
    """Raises BadInput."""
    objectives = {}
    for name, entry in where.table(given).items():
        objectives[name] = Objective(**read_fields(Objective, entry, where.at(name)))
    return objectives


def keys_for(name: str, namespace: str) -> tuple[str, ...]:
    """Under which the objective of a workload or Service may stand, the most specific first."""
    return f"{namespace}/{name}", name, ANY


def objective_of(objectives: Mapping[str, Objective], name: str, namespace: str) -> Objective | None:
    return next((objectives[key] for key in keys_for(name, namespace) if key in objectives), None)
