"""The real operators, in the order in which they are installed."""

from __future__ import annotations

from collections.abc import Mapping

from sim.cluster.operators.real import (
    cert_manager,
    cloudnative_pg,
    external_secrets,
    gatekeeper,
    prometheus_operator,
    traefik,
)
from sim.cluster.operators.real.operator import RealOperator

REAL_OPERATORS: Mapping[str, RealOperator] = {
    operator.name: operator
    for operator in (
        traefik.OPERATOR,
        gatekeeper.OPERATOR,
        cert_manager.OPERATOR,
        external_secrets.OPERATOR,
        prometheus_operator.OPERATOR,
        cloudnative_pg.OPERATOR,
    )
}
