"""Applies the rule for times (:mod:`sim.support.contention`) to the observations of a verification."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.checks.attempts import released_cpu_share
from sim.result import Details
from sim.support.contention import Contention, Period


def shortage_in(detail: Mapping[str, Any]) -> str:
    """What kept the run waiting during the measurement with these details; empty if nothing outside it did."""
    if "contention" in detail:
        return str(Contention.from_rows(detail["contention"]).shortage())
    return str(Contention((Period(0.0, 1.0, cpu=released_cpu_share(detail.get("outside_share"))),)).shortage())


def undecided_by(detail: Mapping[str, Any]) -> Details:
    """For the UNKNOWN that stands in place of an error, which the run's verdict must not hide.

    Releases up to 0.4 counted the run's own pods as contention, and their reports keep it as "not checked".
    """
    return {"shortage": shortage_in(detail), "beyond_fidelity": "contention" not in detail}


def doubt_of(cause: Mapping[str, Any]) -> str:
    """Why a workload that is not Ready for that cause may only be late; empty if it may not."""
    return str(cause.get("doubt") or shortage_behind(cause))


def shortage_behind(cause: Mapping[str, Any]) -> str:
    """What was short, if that cause is one that a delay can bring about."""
    shortage = shortage_in(cause)
    return shortage if shortage and (not cause["definite"] or cause["reason"] == "Unhealthy") else ""
