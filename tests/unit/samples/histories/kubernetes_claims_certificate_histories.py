"""Histories of ``kubernetes/cert-manager``."""

from __future__ import annotations

from collections.abc import Sequence

from sim.scenarios.kubernetes.checks.certificates import NO_SOLVER_POLICY

from sim.checks import operations as ops
from sim.history import Observation
from tests.unit.samples.histories.kubernetes_claims_histories import FAILED, OK, UNSURE, Case, Change, change, seen

_ISSUANCE, _PROBE = {"op": ops.CERTIFICATE_ISSUANCE}, {"op": ops.SOLVER_REQUEST}


def _blocked(control: str = "", for_s: int = 20, ingress_status: int = 301) -> list[Observation]:
    probe = {"control": control, "isolated": True, "ingress_status": ingress_status, "status": 0, "error": "timed out"}
    return [
        *(seen(ops.SOLVER_REQUEST, "solver", FAILED, t_s, **probe) for t_s in range(for_s)),
        seen(ops.CERTIFICATE_ISSUANCE, "it", UNSURE, control=control, message="waiting", waited_s=30, validations=0),
    ]


def _trial(observations: Sequence[Observation]) -> Change:
    return lambda _: [*observations, *_blocked(NO_SOLVER_POLICY)]


CERT_MANAGER = Case(
    [
        seen(ops.SOLVER_REQUEST, isolated=True, ingress_status=301, status=200, error=""),
        seen(ops.CERTIFICATE_ISSUANCE, message="", waited_s=20, validations=1),
        *(seen(ops.HTTPS_REQUEST, f"at {t}", OK, t, status=200, error="", serial="AB"[t // 20]) for t in range(40)),
        seen(ops.CERTIFICATE_RENEWAL, t_s=40, message="", waited_s=40, validations=2),
        *_blocked(NO_SOLVER_POLICY),
    ],
    {
        "Traefik did not reach it in 20 requests over 19 s (timed out)": _trial(_blocked()),
        "violates PodSecurity": change(_ISSUANCE, FAILED, message="violates PodSecurity"),
        "1 of 40 HTTPS requests failed: reset": change({"target": "at 20"}, FAILED, status=None, error="reset"),
        "failed: status 404": change({"target": "at 20"}, FAILED, status=404),
        "still gets the serial A": change({"serial": "B"}, serial="A"),
    },
    [change({"control": NO_SOLVER_POLICY}, OK)],
    {
        "no known cause": _trial(_blocked(ingress_status=0)),
        "is not issued after 30 s": _trial(_blocked(for_s=5)),
        "validated no challenge": change(_ISSUANCE, validations=0),
        "isolate the solver": change(_PROBE, isolated=False),
        "fewer than 10 requests": change({"target": "at 0"}, serial="C"),
        "no renewal was watched": lambda history: [o for o in history if o.op != ops.HTTPS_REQUEST],
    },
)
