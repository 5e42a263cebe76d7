"""The program of a worker process in tests: it has these scenarios in place of the real ones."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import psutil

from sim.checks.operations import RIG_FAULT
from sim.documented.run.workers.process import main
from sim.history import Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.verdict import Verdict, failed, passed
from tests.unit.samples.processes import is_running

FOLDER = "LANES_TEST_FOLDER"
"""The environment variable that names the folder in which these scenarios create files."""

_TIMEOUT_S = 90.0


def _file(name: str) -> Path:
    return Path(os.environ[FOLDER]) / name


def _wait_until_exists(path: Path) -> bool:
    deadline_s = time.monotonic() + _TIMEOUT_S
    while not path.exists():
        if time.monotonic() > deadline_s:
            return False
        time.sleep(0.005)
    return True


def _ping(context: ScenarioContext) -> None:
    context.record("ping", "redis", Outcome.OK)


def _meet(other: str) -> Callable[[ScenarioContext], None]:
    """OK only if the scenario ``other`` runs at the same time, in another process."""

    def run(context: ScenarioContext) -> None:
        here = _file(context.scenario.replace("/", "-"))
        here.with_suffix(".part").write_text(str(os.getpid()))
        here.with_suffix(".part").replace(here)
        met = _wait_until_exists(_file(f"together-{other}"))
        elsewhere = met and _file(f"together-{other}").read_text() != str(os.getpid())
        context.record("meet", "redis", Outcome.OK if elsewhere else Outcome.FAILED)

    return run


def _fail(context: ScenarioContext) -> None:
    context.record("get", "redis", Outcome.FAILED)


def _draw_number(context: ScenarioContext) -> None:
    context.record("draw", "redis", Outcome.OK, number=context.rng.random())


def _record_secrets(context: ScenarioContext) -> None:
    """Write all passwords of the stack into the history, as by mistake."""
    context.record(
        "leak", "redis", Outcome.OK, said=[context.servers.secret(name) for name in context.plan.secret_names]
    )


def _measure(context: ScenarioContext) -> None:
    """OK only if no other worker process is running."""
    others = {int(path.read_text()) for path in _file("x").parent.glob("together-*")} - {os.getpid()}
    left = [pid for pid in others if is_running(pid)]
    context.record("measure", "redis", Outcome.FAILED if left else Outcome.OK, others=len(others))


def _wait_for_interrupt(context: ScenarioContext) -> None:
    """Wait, and record that a fault was undone after an interrupt."""
    context.record("broke", "redis", Outcome.OK)
    try:
        _file(context.scenario.replace("/", "-")).touch()
        _wait_until_exists(_file("never"))
    finally:
        context.record("healed", "redis", Outcome.OK)


def _ignore_interrupts(context: ScenarioContext) -> None:
    """Run on after an interrupt, and create a file for each. The next may come as soon as a file exists."""
    context.record("broke", "redis", Outcome.OK)
    for name in (context.scenario.replace("/", "-"), "defied-1", "defied-2", "defied-3"):
        with suppress(KeyboardInterrupt):
            _file(name).touch()
            _wait_until_exists(_file("never"))


def _kill_redis_and_raise(context: ScenarioContext) -> None:
    """An error in a scenario that leaves the stack without a server."""
    context.control.kill("redis")
    raise RuntimeError("wrecked")


def _raise(context: ScenarioContext) -> None:
    _ping(context)
    raise RuntimeError("stumbled")


def _kill_own_process(context: ScenarioContext) -> None:
    """Die within a line of the history, as a process does that the kernel kills for lack of memory."""
    _ping(context)
    context.history.flush()
    (history,) = [file for file in psutil.Process().open_files() if "/history-" in file.path]
    os.write(history.fd, b'{"t_s": 1.5, "scen')
    os.kill(os.getpid(), signal.SIGKILL)


def _judge(evidence: Evidence) -> Verdict:
    failures = [o for o in evidence.observations if o.outcome is not Outcome.OK and o.op != RIG_FAULT]
    return failed(f"{failures[0].op} went wrong") if failures else passed("all went well")


def _scenario(name: str, run: Callable[[ScenarioContext], None], *, exclusive: bool = False) -> Scenario:
    return Scenario(name, f"{name} holds", "8", ("redis",), run, _judge, exclusive=exclusive)


TABLE: Mapping[str, Scenario] = {
    s.name: s
    for s in (
        _scenario("alone/measures", _measure, exclusive=True),
        _scenario("together/one", _meet("two")),
        _scenario("together/two", _meet("one")),
        _scenario("platform/loses", _fail),
        _scenario("draws/one", _draw_number),
        _scenario("draws/two", _draw_number),
        _scenario("draws/three", _draw_number),
        _scenario("leaks/secrets", _record_secrets),
        _scenario("waits/one", _wait_for_interrupt),
        _scenario("waits/two", _wait_for_interrupt),
        replace(_scenario("waits/early", _wait_for_interrupt), tolerates_load=True),
        replace(_scenario("pings/early", _ping), tolerates_load=True),
        replace(_scenario("pings/contained", _ping), tolerates_load=True, self_contained=True, expected_duration_s=60),
        replace(_scenario("pings/store", _ping), needs=("object-store",)),
        _scenario("waits/defies", _ignore_interrupts),
        _scenario("rig/wrecks", _kill_redis_and_raise),
        _scenario("rig/stumbles", _raise),
        _scenario("rig/dies", _kill_own_process),
        _scenario("rig/dies-too", _kill_own_process),
        *(_scenario(f"pings/{number}", _ping) for number in range(6)),
    )
}

if __name__ == "__main__":
    main(lambda _: TABLE)
