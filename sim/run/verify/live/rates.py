"""Step 6: writes to one server at a time as fast as it acknowledges, and then loads the Service that the user named."""

from __future__ import annotations

import json
from contextlib import closing, suppress
from dataclasses import replace

from sim.actions.load.writing import Entries, writing
from sim.backends.kubernetes.drilled import Activity
from sim.checks import operations as ledger_ops
from sim.checks.statistics.histogram import Latencies
from sim.checks.verify.live import operations as ops
from sim.errors import SimError
from sim.history import History, Outcome, only
from sim.manifests.discover.model import Server
from sim.run.verify.context import Verification
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.http_load import load_service
from sim.run.verify.live.ledgers import first_write, open_ledger, why_not_written
from sim.run.verify.live.recording import Recorder
from sim.run.verify.live.starting import deployed

_WRITERS = 4
_WARM_UP_S, _MEASURED_S = 1.0, 3.0
_UNBOUNDED_PER_S = 100_000.0
_LEDGER = "rate"
_OF_ACCOUNTS = ("_USER", "_PASS", "_PASSWORD", "_DATABASE")


def fast_enough(context: Verification) -> None:
    platform = context.once(deployed)
    recorder, running = platform.recorder.of(ops.FAST), {each.id for each in platform.running()}
    measured: dict[str, str] = {}
    if platform.cluster.shared:
        recorder.leave_out("the servers' rates", "they would be those of the API server's port-forward")
    for server in () if platform.cluster.shared else platform.real_servers():
        subject, settings = str(server.workload.id), _settings(server)
        if server.workload.id not in running:
            recorder.record(ops.RATE, subject, Outcome.FAILED, message="it does not run")
        elif obstacle := why_not_written(platform, server):
            recorder.record(ops.RATE, subject, Outcome.INDETERMINATE, message=obstacle)
        elif settings in measured:
            recorder.record(ops.RATE, subject, Outcome.OK, same_as=measured[settings])
        elif _measure(platform, recorder, server):
            measured[settings] = subject
    if context.options.url and (why := platform.cluster.left_out.get(Activity.LOAD)):
        recorder.leave_out("the HTTP load", why, on_purpose=False)
    elif context.options.url:
        load_service(platform, recorder, context.options)


def _settings(server: Server) -> str:
    """What decides a server's speed. Eleven databases from one template are measured once."""
    container = server.container
    files = {path: file.text for path, file in container.files.items()}
    others = {name: value.text for name, value in container.variables.items() if not name.endswith(_OF_ACCOUNTS)}
    words, volume = [word.text for word in container.words], server.data.kind if server.data else ""
    parts = (container.image, container.spec.get("resources"), server.workload.replicas, words, files, others, volume)
    return json.dumps(parts, sort_keys=True, default=str)


def _measure(platform: Deployed, recorder: Recorder, server: Server) -> bool:
    subject, clock = str(server.workload.id), recorder.clock
    platform.say(f"writing to {server.workload.name}")
    with closing(open_ledger(platform, server, _LEDGER, direct=True)) as store:
        if refusal := first_write(platform, store):
            recorder.record(ops.RATE, subject, Outcome.FAILED, message=refusal)
            return False
        aside, restarts = replace(recorder, history=History()), _restarts(platform, server)
        entries = Entries(ledger_ops.WRITE, subject, _LEDGER, _UNBOUNDED_PER_S, _WRITERS)
        outside_share = platform.measure_outside_load([server.workload])
        with writing(aside, entries, lambda: open_ledger(platform, server, _LEDGER, direct=True)) as progress:
            clock.sleep_s(_WARM_UP_S + _MEASURED_S)
        from_s = progress.began_s - recorder.origin_s + _WARM_UP_S
        # With those that were under way at the end: the slowest would otherwise be left out.
        writes = [each for each in only(aside.history, ledger_ops.WRITE) if each.t_s >= from_s]
        good = [each for each in writes if each.outcome is Outcome.OK]
        recorder.record(
            ops.RATE,
            subject,
            Outcome.OK,
            kind=server.kind,
            connections=_WRITERS,
            duration_s=round(max([from_s + _MEASURED_S, *(each.t_s for each in writes)]) - from_s, 3),
            acknowledged=len(good),
            failed=len(writes) - len(good),
            p99_s=Latencies(each.detail["latency_s"] for each in good).quantile_s(0.99),
            restarts=_restarts(platform, server) - restarts,
            message=next((each.detail["message"] for each in writes if "message" in each.detail), progress.failure),
            fidelity=platform.fidelity(server.workload).value,
            outside_share=outside_share(),
        )
        with suppress(SimError):
            store.clear()
    return True


def _restarts(platform: Deployed, server: Server) -> int:
    pods = platform.view.pods(server.workload)
    return sum(each["restartCount"] for pod in pods for each in pod["status"].get("containerStatuses", ()))
