"""The pytest plug-in: ``sim_service``, ``sim_platform`` and ``sim_faults``, for tests marked ``sim``.

pytest imports this file in every test run where sim is installed, so everything else is imported only when a test has
the mark. The work is done by the agent (:mod:`.agent`), out of reach of what tests patch.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from sim.testing import CAVEAT, QUICK, RESETS, before_tests

if TYPE_CHECKING:
    from sim.testing.faults import Faults
    from sim.testing.platform import Platform, Service
    from sim.testing.turns import Turns

_MARK = "sim"
_TURNS: dict[pytest.Session, Turns] = {}


def pytest_addhooks(pluginmanager: pytest.PytestPluginManager) -> None:
    from sim.testing import hooks  # noqa: PLC0415 - see above

    pluginmanager.add_hookspecs(hooks)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("sim", "servers of the documented platform").addoption(
        "--sim-keep",
        metavar="DURATION",
        default="0s",
        help="How long the servers keep running for the next test run, such as 10m. Default: remove them at once.",
    )
    parser.getgroup("sim").addoption(
        "--sim-stack", metavar="ID", default="", help="Borrow that stack of sim up, and restore its data afterwards."
    )
    parser.addini("sim_manifests", "What to start, as for sim up. Default: the deployment of sim.toml.", type="args")
    parser.addini("sim_reset", f"The reset before each test: {', '.join(RESETS)}.", type="string", default=QUICK)
    parser.addini("sim_images", "With sim_manifests: lines of NAME=REF, as for --image.", type="linelist")
    parser.addini(
        "sim_topology", "The topology file that the test servers are started from.", type="string", default=""
    )


def pytest_configure(config: pytest.Config) -> None:
    if config.getini("sim_manifests") and config.getoption("--sim-keep") != "0s":
        raise pytest.UsageError("--sim-keep would test outdated images. Try: sim up PATH, then --sim-stack ID")
    if config.getini("sim_reset") not in RESETS:
        raise pytest.UsageError(f"sim_reset = {config.getini('sim_reset')}: it must be one of {', '.join(RESETS)}")
    config.addinivalue_line(
        "markers",
        f"{_MARK}(*names, services=False, broker_cluster=False, reset='quick'): start what these services use",
    )


def pytest_sessionstart(session: pytest.Session) -> None:
    """Before anything of a borrowed stack stops."""
    config, reporter = session.config, session.config.pluginmanager.get_plugin("terminalreporter")
    if (stack := config.getoption("--sim-stack")) and reporter and not hasattr(config, "workerinput"):
        from sim.testing.turns import beyond_checkpoints  # noqa: PLC0415 - see above

        for line in beyond_checkpoints(stack):
            reporter.write_line(f"sim: {line}", yellow=True)


def pytest_collection_finish(session: pytest.Session) -> None:
    """Ini files and conftest.py have set their variables by now, and no test or fixture has run."""
    before_tests.append((sys.executable, dict(os.environ)))
    session.config.add_cleanup(before_tests.pop)  # type: ignore[arg-type]
    if any(item.get_closest_marker(_MARK) for item in session.items):
        _turns(session)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Iterator[None]:
    """pytest-forked runs a test in a child. Its parent has to hold the stack, or each test would start a new one."""
    forked = item.config.getoption("forked", default=False) or item.get_closest_marker("forked")
    if forked and item.get_closest_marker(_MARK) and "sim_platform" in getattr(item, "fixturenames", ()):
        _turns(item.session).hold(item)
    yield


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds the servers' logs to a failure, after other plug-ins have decided whether it was expected."""
    report = (yield).get_result()
    if report.failed and (turns := _TURNS.get(item.session)):
        report.sections.extend(turns.log_sections())


def pytest_terminal_summary(terminalreporter: Any) -> None:
    reports = (report for some in terminalreporter.stats.values() for report in some)
    caveats = (text for report in reports for title, text in getattr(report, "sections", ()) if CAVEAT in title)
    for caveat in dict.fromkeys(caveats):
        terminalreporter.write_line(f"sim: {caveat}", yellow=True)
    if stack := terminalreporter.config.getoption("--sim-stack"):
        from sim.stacks.saved import (  # noqa: PLC0415 - see above
            checkpoints,
            cluster_state,
            freshness,
            state,
        )

        if stack not in (*cluster_state.remembered(), *state.remembered()):
            return
        for note in checkpoints.take_notes(stack):
            terminalreporter.write_line(f"sim: {note}", yellow=True)
        if warning := freshness.unreturned_data_warning(stack):
            terminalreporter.write_line(f"sim: {warning}", red=True)


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    if turns := _TURNS.pop(session, None):
        turns.close()


@pytest.fixture
def sim_platform(request: pytest.FixtureRequest) -> Iterator[Platform]:
    """The servers that the test's ``sim`` mark asks for, reset to their initial state and locked for this test."""
    with _turns(request.session).turn(request.node) as platform:
        yield platform


@pytest.fixture
def sim_service(request: pytest.FixtureRequest, sim_platform: Platform) -> Service:
    """What the program of the marked service is given: its accounts, variables and queues."""
    names = request.node.get_closest_marker(_MARK).args
    if len(names) != 1:
        pytest.fail(f"sim_service is for one service, the mark names {len(names)}.\nTry: sim_platform", pytrace=False)
    return sim_platform.service(names[0])


@pytest.fixture
def sim_faults(sim_platform: Platform) -> Faults:
    """Injects faults; those still active at the end of the test are healed."""
    return sim_platform.faults


def _turns(session: pytest.Session) -> Turns:
    if session not in _TURNS:
        from sim.testing.turns import Turns  # noqa: PLC0415 - see above

        _TURNS[session] = Turns(session, _MARK)
    return _TURNS[session]
