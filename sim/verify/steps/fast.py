"""Step 6: writes to one server at a time, in a burst and then at a steady rate, and loads the named Service."""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, replace
from functools import partial

from sim.checks import operations as ledger_ops
from sim.checks.statistics.histogram import Latencies
from sim.cluster.capabilities import Activity
from sim.engine.tunnel.sharing import CROSSED, is_tunnelled
from sim.errors import Refused, SimError
from sim.history import History, Outcome
from sim.load.direct import DirectLoad
from sim.load.writing import Entries, writing
from sim.manifests.discover.clusters import asked_by_clients
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.servers.ledger_store import LedgerStore
from sim.support.settings.objectives import ANY, Objective, objective_of
from sim.support.wording import counted, listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.start_record import restarts_of
from sim.verify.drills.shapes import program_of
from sim.verify.events import operations as ops
from sim.verify.events.load import LoadFigures, Rate, ServerLoad
from sim.verify.events.servers import Write
from sim.verify.observers.attempts import load_until_decided
from sim.verify.observers.http.http_load import load_service, steady_figures, target_of
from sim.verify.observers.servers.ledgers import first_write, open_ledger, why_not_written
from sim.verify.observers.turn_observer import record_disturbance
from sim.verify.steps.application_load import load_applications

_WRITERS = 4
_WARM_UP_S = 1.0
_MEASUREMENT_DURATION_S = 3.0
_UNBOUNDED_PER_S = 100_000.0
_STEADY_PER_S = 25.0
"""For an objective that names no rate."""
_STEADY_WRITERS = 16
_LEDGER = "rate"
_MAX_PARALLEL_STEADY_LOADS = 6
Objectives = Mapping[str, Objective]


def fast_enough(context: Verification) -> None:
    """Measures the servers' write rates, with ``--url`` a Service under load, and then the applications."""
    platform = context.once(deployed).without_supplied_servers()
    recorder = platform.recorder.of(ops.FAST)
    objectives = _objectives(context)
    if is_tunnelled():
        context.note(f"{CROSSED}, which adds to its times and lowers its rates")
    began_s = recorder.clock.now_s()
    try:
        _rate_servers(context, platform, recorder, objectives)
        if context.options.url:
            _load_url(context, platform, recorder, objectives)
    finally:
        record_disturbance(platform, began_s, hit=())
    load_applications(context, recorder)


def _rate_servers(context: Verification, platform: Deployed, recorder: Recorder, objectives: Objectives) -> None:
    if not platform.cluster.capabilities.controls_nodes:
        recorder.leave_out("the servers' rates", "they would be those of the API server's port-forward")
        return
    scope = context.scope
    servers = [server for server in platform.real_servers() if not scope or server.workload.id in scope.rated]
    written = _measure_servers(platform, recorder, servers, objectives)
    if platform.cluster.kept:  # only then: an object store takes longer over that than over the measurement
        _empty_ledgers(platform, written)


def _load_url(context: Verification, platform: Deployed, recorder: Recorder, objectives: Objectives) -> None:
    if why := platform.cluster.left_out.get(Activity.LOAD):
        recorder.leave_out("the HTTP load", why, on_purpose=False)
    elif not context.scope or context.scope.loads_url:
        service = target_of(context.options.url, platform.inventory).service.id
        load_service(platform, recorder, context.options, objective_of(objectives, service.name, service.created_in))


def _objectives(context: Verification) -> Objectives:
    """The project's objectives, and the topology's for all others."""
    of_project = context.options.objectives
    if context.topology is None:
        return of_project
    documented = context.topology.gateway.objectives
    return {ANY: Objective(documented.p99_s * 1000, error_share=documented.error_share), **of_project}


@dataclass(frozen=True, slots=True)
class _Measured:
    """A server after its burst. The figures are recorded once the steady rate is known, too."""

    server: Server
    objective: Objective | None
    restarts: int
    burst: LoadFigures


def _measure_servers(
    platform: Deployed, recorder: Recorder, servers: Sequence[Server], objectives: Objectives
) -> list[Server]:
    """Measures one server of each configuration, and returns those that were written to.

    The steady rate is measured on several at once if it is sim's own low one, and alone if it is the user's.
    """
    running = {workload.id for workload in platform.running()}
    first_with: dict[object, str] = {}
    at_low_rate: list[_Measured] = []
    for server in servers:
        objective = objective_of(objectives, server.workload.name, server.workload.namespace)
        subject = str(server.workload.id)
        settings = (rate_settings(server, platform.inventory), objective)
        if server.workload.id not in running:
            recorder.record(Rate(target=subject, outcome=Outcome.FAILED, message="it does not run"))
        elif obstacle := why_not_written(platform, server):
            recorder.record(Rate(target=subject, outcome=Outcome.INDETERMINATE, message=obstacle))
        elif settings in first_with:
            recorder.record(Rate(target=subject, outcome=Outcome.OK, same_as=first_with[settings]))
        elif measured := _burst(platform, recorder, server, objective):
            first_with[settings] = subject
            if objective and not objective.rate_per_s:
                at_low_rate.append(measured)
            else:
                _finish(platform, recorder, [measured])
    _finish_in_groups(platform, recorder, at_low_rate)
    return [server for server in servers if str(server.workload.id) in first_with.values()]


def _finish_in_groups(platform: Deployed, recorder: Recorder, measured: Sequence[_Measured]) -> None:
    for start in range(0, len(measured), _MAX_PARALLEL_STEADY_LOADS):
        _finish(platform, recorder, measured[start : start + _MAX_PARALLEL_STEADY_LOADS])


def rate_settings(server: Server, inventory: Inventory) -> str:
    """What decides a server's speed. Eleven databases from one template are measured once."""
    container = server.container
    volume = server.data.kind if server.data else ""
    parts = (program_of(container, is_server=True), container.spec.get("resources"), server.workload.replicas, volume)
    return json.dumps([parts, asked_by_clients(server, inventory)], sort_keys=True, default=str)


def _burst(platform: Deployed, recorder: Recorder, server: Server, objective: Objective | None) -> _Measured | None:
    """Writes to the server as fast as it answers. None if it refuses the first write."""
    subject = str(server.workload.id)
    platform.say(f"writing to {server.workload.name}")
    with closing(open_ledger(platform, server, _LEDGER, direct=True)) as store:
        if refusal := first_write(platform, store):
            recorder.record(Rate(target=subject, outcome=Outcome.FAILED, message=refusal))
            return None
    restarts = restarts_of(platform.view.pods(server.workload))
    burst = _measure_until_decided(platform, server, partial(_burst_figures, platform, recorder, server))
    return _Measured(server, objective, restarts, burst)


def _measure_until_decided(platform: Deployed, server: Server, load: Callable[[], LoadFigures]) -> LoadFigures:
    """Repeats the load while contention leaves it undecided, on an empty ledger: it writes the same entries."""
    return load_until_decided(platform, load, before_again=partial(_empty_ledgers, platform, [server]))


def _burst_figures(platform: Deployed, recorder: Recorder, server: Server) -> LoadFigures:
    aside = replace(recorder, history=History())
    entries = Entries(ledger_ops.WRITE, str(server.workload.id), _LEDGER, _UNBOUNDED_PER_S, _WRITERS)
    with writing(aside, entries, lambda: open_ledger(platform, server, _LEDGER, direct=True)) as progress:
        recorder.clock.sleep_s(_WARM_UP_S + _MEASUREMENT_DURATION_S)
    from_s = progress.began_s - recorder.origin_s + _WARM_UP_S
    # With those that were under way at the end: the slowest would otherwise be left out.
    writes = [write for write in Write.all_in(aside.history) if write.t_s >= from_s]
    good = [write for write in writes if write.is_ok]
    return LoadFigures(
        connections=_WRITERS,
        duration_s=round(max([from_s + _MEASUREMENT_DURATION_S, *(write.t_s for write in writes)]) - from_s, 3),
        acknowledged=len(good),
        failed=len(writes) - len(good),
        p99_s=Latencies(write.latency_s for write in good).quantile_s(0.99),
        message=next((write.message for write in writes if write.message), progress.failure),
    )


def _finish(platform: Deployed, recorder: Recorder, together: Sequence[_Measured]) -> None:
    """Measures the steady rate of those with an objective, all at once, and records each server's figures."""
    workloads = [measured.server.workload for measured in together]

    def finish(measured: _Measured) -> None:
        server = measured.server
        steady = None
        if measured.objective:
            steady = _measure_until_decided(
                platform, server, partial(_steady, platform, server, measured.objective, workloads)
            )
        load = ServerLoad(
            kind=server.kind,
            restarts=restarts_of(platform.view.pods(server.workload)) - measured.restarts,
            fidelity=platform.fidelity(server.workload),
            steady=steady,
            **vars(measured.burst),
        )
        recorder.record(Rate(target=str(server.workload.id), outcome=Outcome.OK, load=load))

    if any(measured.objective for measured in together):
        platform.say(f"writing at a steady rate to {listed(workload.name for workload in workloads)}")
    # The first in this thread, where Ctrl-C ends it at once: at a low rate of the user's it takes minutes.
    pool = ThreadPoolExecutor(len(together), thread_name_prefix="steady")
    try:
        others = pool.map(finish, together[1:])
        finish(together[0])
        list(others)
    finally:
        pool.shutdown(wait=False)


def _empty_ledgers(platform: Deployed, servers: Sequence[Server]) -> None:
    for server in servers:
        with suppress(SimError), closing(open_ledger(platform, server, _LEDGER, direct=True)) as store:
            store.clear()


def _steady(platform: Deployed, server: Server, objective: Objective, loaded: Sequence[Workload]) -> LoadFigures:
    """The figures of writes at a steady rate.

    The loop is open: a write's time counts from when it was due, so a server that falls behind shows it.
    """
    rate_per_s = objective.rate_per_s or _STEADY_PER_S
    with ExitStack() as closed:
        stores = [
            closed.enter_context(closing(open_ledger(platform, server, _LEDGER, direct=True)))
            for _ in range(_STEADY_WRITERS)
        ]
        for number, store in enumerate(stores):  # it connects at its first write
            store.write(f"connect-{number}")
        writers = [partial(_write, store) for store in stores]
        load = DirectLoad(writers, platform.recorder.clock, random.Random(0))  # noqa: S311
        figures = steady_figures(load, rate_per_s)
    how = f"{rate_per_s:g} a second for {figures.duration_s:.0f} s, on {_STEADY_WRITERS} connections"
    if len(loaded) > 1:
        how += f", beside {counted(len(loaded) - 1, 'other server')} under the same load"
    return replace(figures, how=how, objective=objective)


def _write(store: LedgerStore, number: int) -> str:
    written = store.write(f"steady-{number}")
    if written.outcome is not Outcome.OK:
        raise Refused(written.message or "no answer", "")
    return "write"
