"""Applies the rule for times (:mod:`sim.support.contention`) to the observations of a verification."""

from __future__ import annotations

from sim.checks.timed import Timed, shortage_in
from sim.result import Details
from sim.verify.events.common import NotReady


def undecided_by(measurement: Timed) -> Details:
    """The details of the UNKNOWN that stands in place of an error, which the run's verdict must not hide."""
    return {"shortage": shortage_in(measurement)}


def doubt_of(cause: NotReady) -> str:
    """Why a workload that is not Ready for that cause may only be late; empty if it may not."""
    return cause.doubt or shortage_behind(cause)


def shortage_behind(cause: NotReady) -> str:
    """What was short, if that cause is one that a delay can bring about."""
    may_be_a_delay = not cause.definite or cause.reason == "Unhealthy"
    return shortage_in(cause, cause.overdue_s) if may_be_a_delay else ""
