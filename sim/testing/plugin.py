"""The pytest plug-in: ``sim_service``, ``sim_platform`` and ``sim_faults``, for tests marked ``sim``.

pytest imports this file in every test run where sim is installed, so everything else is imported by the first test that
uses a fixture.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from sim.errors import SimError
    from sim.testing.faults import Faults
    from sim.testing.platform import Platform, Service
    from sim.testing.shared import SharedStack

_MARK = "sim"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("sim", "servers of the documented platform").addoption(
        "--sim-keep",
        metavar="DURATION",
        default="0s",
        help="How long the servers keep running for the next test run, such as 10m. Default: remove them at once.",
    )
    parser.addini(
        "sim_topology", "The topology file that the test servers are started from.", type="string", default=""
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        f"{_MARK}(*services, broker_cluster=False): start what these services use; see sim_service and sim_platform",
    )


@pytest.fixture(scope="session")
def _sim_shared(request: pytest.FixtureRequest) -> Iterator[SharedStack]:
    """One stack with what all marked tests of the session need."""
    from sim.errors import SimError  # noqa: PLC0415 - see above
    from sim.testing.marks import request_for  # noqa: PLC0415
    from sim.testing.shared import join  # noqa: PLC0415

    marks = [mark for item in request.session.items for mark in item.iter_markers(_MARK)]
    try:
        shared = join(request_for(marks, _topology(request.config), request.config.getoption("--sim-keep")))
    except SimError as error:
        raise _failure(error) from None
    yield shared
    shared.leave()


@pytest.fixture
def sim_platform(request: pytest.FixtureRequest) -> Iterator[Platform]:
    """The servers that the test's ``sim`` mark asks for, reset to their initial state and locked for this test."""
    from sim.errors import SimError  # noqa: PLC0415
    from sim.testing.marks import names_of  # noqa: PLC0415

    try:
        names_of(request.node.get_closest_marker(_MARK), _topology(request.config))
        shared: SharedStack = request.getfixturevalue("_sim_shared")
        with shared.exclusive_use() as platform:
            yield platform
    except SimError as error:
        raise _failure(error) from None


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


def _topology(config: pytest.Config) -> Path | None:
    """The topology file named in the ini file, relative to pytest's root directory; else the project's."""
    from sim.support.project import find_project  # noqa: PLC0415

    given = str(config.getini("sim_topology"))
    found = config.rootpath / given if given else find_project(config.rootpath).topology
    return found and found.resolve()


def _failure(error: SimError) -> BaseException:
    """A test failure with the message only: a traceback through sim would not help the user."""
    return pytest.fail.Exception(str(error), pytrace=False)
