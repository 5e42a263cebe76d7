"""The events of the CronJobs' runs. Their target is the CronJob."""

from __future__ import annotations

from dataclasses import dataclass

from sim.servers.discovered.usage import DataPlace
from sim.verify.events import operations as ops
from sim.verify.events.event import Event
from sim.verify.events.start import Start


@dataclass(frozen=True, kw_only=True)
class CronJobSkipped(Event):
    op = ops.CRON_JOB_SKIPPED

    message: str
    fix: str = ""


@dataclass(frozen=True, kw_only=True)
class CronJobRun(Start):
    """Whether the Job that sim has made from a CronJob completed."""

    op = ops.CRON_JOB_RUN

    names_outside_host: bool = False
    """Its command or script has the URL of a host outside the cluster, or of a cloud's bucket."""
    down: tuple[str, ...] = ()
    """Those of its ``needs`` that a finding has reported as unable to work."""
    dropped_to: tuple[str, ...] = ()
    """Of one that is still running: the workloads from which it gets no answer to a TCP handshake."""


@dataclass(frozen=True, kw_only=True)
class WritesReadBack(Event):
    """A journey's writes from just before the run. FAILED if they could not be made, or read afterwards."""

    op = ops.CRON_JOB_WRITES

    journey: str
    written: int = 0
    missing: int = 0
    before: tuple[DataPlace, ...] = ()
    after: tuple[DataPlace, ...] = ()
    """The places that had all the ``missing`` ones before the run, and those that have them now."""
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class ContentsCompared(Event):
    """What a server, or an application's PVCs, held before and after the run. FAILED if it could not be read again."""

    op = ops.CRON_JOB_CONTENTS

    holder: str
    emptied: tuple[str, ...] = ()
    """The tables, buckets, keys and directories that had data, and are now empty or gone."""
    is_wiped: bool = False
    """The server has nothing left, not even an empty table or bucket."""
    is_flushed: bool = False
    """A test write is gone that the server had acknowledged just before."""
    holds_jobs: bool = False
