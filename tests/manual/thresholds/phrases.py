"""The phrases of the reference that state a threshold, by page."""

from __future__ import annotations

from sim.checks.climb import bottleneck, rates
from sim.engine.on_host import resources
from sim.load.stages import MAX_IN_FLIGHT
from sim.support.settings import load_settings
from sim.verify.checks.load import growth
from sim.verify.cluster import wait_timer
from sim.verify.drills import loads
from sim.verify.drills.faults import cold_start, early_jobs, hang, holding, memory, power_loss, severing
from sim.verify.events.application_load import Holding
from sim.verify.observers import last_look, polling, reconnection, rejected_logins
from sim.verify.observers.http import http_load, http_requests, route_checks
from sim.verify.observers.journeys import backlog, settling
from sim.verify.observers.load import batches, climb
from sim.verify.observers.servers import failover
from sim.verify.observers.storage import file_snapshots
from sim.verify.steps import application_load, cron_jobs, drills_at_rate, fast


def _percent(share: float) -> str:
    return f"{100 * share:g} %"


def _mib(size_bytes: int) -> str:
    return f"{size_bytes / 2**20:g} MiB"


_LOAD_STEPS = (
    f"connections for {fast._MEASUREMENT_DURATION_S:g} s",
    f"rate for at least {http_load._MEASUREMENT_DURATION_S:g} s and {http_load._MIN_SAMPLES} writes",
    f"The first {application_load._MAX_FLOWS} get batches",
    f"stages of {climb._STAGE_RANGE_S[0]} to {climb._STAGE_RANGE_S[1]} s",
    f"up to {load_settings.MAX_RATE_PER_S:,} reads or {application_load._MAX_WRITES_PER_S:g} writes a second",
    f"with {MAX_IN_FLIGHT} in flight",
    f"has held if at most {_percent(rates._MAX_ERROR_SHARE)} fail",
    f"An objective is measured for at least {climb._OBJECTIVE_RANGE_S[0]} s",
    f"A container used {_percent(bottleneck._NEARLY_ALL)} of its limit",
    f"the cores were {_percent(bottleneck._BUSY_MACHINE_SHARE)} busy",
    f"the generator took {_percent(bottleneck._BUSY_GENERATOR_CORES)} of one",
    f"{_percent(bottleneck._FULL_MEMORY_SHARE)} of the limit counts too",
    f"a server had {_percent(bottleneck._NEARLY_ALL)} of its limit open",
    f"an overload of at least {climb._OVERLOAD_RANGE_S[0]} s",
    f"at {_percent(drills_at_rate._SHARE_OF_HELD)} of the rate that held",
    f"at most {batches._MAX_DURATION_S:g} s, {batches._MAX_READS:,} reads or {batches._MAX_WRITES:,} writes",
    f"without the page cache | {_mib(growth._NOISE[Holding.MEMORY])}",
    f"Erlang | {_mib(growth._GARBAGE_BYTES)}",
    f"shows it | {_mib(growth._NOISE[Holding.HEAP])}",
    f"Open files | {growth._NOISE[Holding.FILES]}",
    f"Connections | {growth._NOISE[Holding.CONNECTIONS]}",
    f"at most {resources._MAX_FILES:,} files | {_mib(growth._NOISE[Holding.VOLUME])}",
    f"{growth._BYTES_OF_A_WRITE // 1024} KiB of memory for each write",
)
_DRILL_METHOD = (
    f"the servers {cold_start._HEAD_START_S:g} to {early_jobs._SERVER_OUTAGE_DURATION_S:g} s later",
    f"at most {memory._FILL_TO_LIMIT_RATIO:g} times its limit, for {memory._FILL_TIMEOUT_S:g} s",
    f"a memory limit of at most {memory._MAX_LIMIT_BYTES / 2**30:g} GiB",
    f"During {power_loss._WRITES_PER_S:g} writes a second",
    f"up to {holding._MARGIN_S:g} s longer than the clients' liveness",
    f"tolerate, and at most {holding._MAX_FAULT_DURATION_S:g} s",
    f"lasts at least {holding.MIN_FAULT_DURATION_S:g} s, and a hang {hang.MIN_DURATION_S:g} s",
    f"still fails {reconnection.RECONNECT_TIMEOUT_S:g} s later",
    f"follows {loads._FULL_BASELINE_ANSWERS} good answers",
    f"later ones only {loads._SHORT_BASELINE_ANSWERS}",
    f"less often than every {polling.MAX_POLL_INTERVAL_S:g} s",
    f"receives nothing for {severing._LISTENING_DURATION_S:g} s",
    f"`partition` lasts {failover._DEFAULT_FAILOVER_TIMEOUT_S:g} s",
)
_DRILL_EVIDENCE = (
    f"at most {http_requests.MAX_REQUESTS_PER_S:g} a second in total",
    f"for {rejected_logins._MIN_DURATION_S:g} s or longer",
    f"consume again within {reconnection.RECONNECT_TIMEOUT_S:g} s",
    f"polled at least every {polling.MAX_POLL_INTERVAL_S:g} s",
    f"more than {file_snapshots._START_UP_S:g} s after the pod became Ready",
)
_JOURNEY_COUNTING = (
    f"and {settling._SAMPLED_READS} earlier ones, and up to {settling._MAX_READS} if",
    f"waits up to {backlog._TIMEOUT_S:g} s for a backlog",
    f"acknowledged within {reconnection.RECONNECT_TIMEOUT_S:g} s",
    f"Lost after {settling.LOSS_TIMEOUT_S:g} s",
    f"Set aside: a warning after {settling._REDELIVERY_TIMEOUT_S:g} s",
    f"Stuck after {settling._STUCK_TIMEOUT_S:g} s",
)
_SYMPTOMS = (
    f"no answer in {route_checks._REQUEST_TIMEOUT_S:g} s",
    f"until the applications have run for {last_look._MIN_UPTIME_S:g} s",
    f"goes on for at most {last_look._MAX_DURATION_S:g} s",
)
_VERIFY_STARTUP = (
    f"such as CrashLoopBackOff, for {wait_timer._CONFIRMATION_PERIOD_S:g} s",
    f"After {wait_timer._MAX_WAIT_S / 60:g} minutes the result is UNKNOWN",
)
_CRON_JOBS = (
    f"sim waits {cron_jobs._RUN_TIMEOUT_S:g} s for each",
    f"or {cron_jobs._COMPLETE_RUN_TIMEOUT_S:g} s with `--complete`",
)
PHRASES = {
    "load-steps.md": _LOAD_STEPS,
    "drill-method.md": _DRILL_METHOD,
    "drill-evidence.md": _DRILL_EVIDENCE,
    "journey-counting.md": _JOURNEY_COUNTING,
    "cronjobs.md": _CRON_JOBS,
    "symptoms.md": _SYMPTOMS,
    "verify-startup.md": _VERIFY_STARTUP,
}
