"""The pytest hooks that select and order the long tests, and keep their results."""

from __future__ import annotations

import time
from collections.abc import Generator, Sequence
from pathlib import Path

import pytest

from tests.integration.durations import longest_first, read_durations_s
from tests.integration.groups import LONG_TEST, ON_SERVERS, LongTest, group_of, id_of
from tests.integration.parts import split
from tests.integration.results import (
    FAILED,
    PASSED,
    SKIPPED,
    UNCOMMITTED,
    Result,
    commit_of,
    keep_result,
    outcomes_at,
    results_folder,
)

_COMMIT, _RESULTS = pytest.StashKey[str](), pytest.StashKey[Path]()
_REPORTS = pytest.StashKey[list[pytest.TestReport]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--part", type=int, metavar="N", help="only that part of the long tests; nox -s parts lists them")
    parser.addoption("--not-passed", action="store_true", help="only long tests that have not passed at this commit")


def pytest_configure(config: pytest.Config) -> None:
    """Notes the commit before any test is imported, and keeps our order: pytest-xdist would sort groups by size."""
    config.stash[_COMMIT] = commit_of(config.rootpath)
    config.stash[_RESULTS] = results_folder(config.rootpath)
    config.option.loadscopereorder = False


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Runs before ``-m`` and ``-k`` deselect anything, so that a part is the same whatever else is chosen.

    The longest groups come first, so that neither worker waits long for the other at the end.
    """
    folder = config.rootpath / ON_SERVERS
    others = [item for item in items if not item.path.is_relative_to(folder)]
    long = [item for item in items if item.path.is_relative_to(folder)]
    for item in long:
        item.stash[LONG_TEST] = LongTest(id_of(item), group_of(item))
        item.add_marker(pytest.mark.xdist_group(item.stash[LONG_TEST].group))
    tests = [item.stash[LONG_TEST] for item in long]
    chosen = set(_chosen(config, tests))
    config.hook.pytest_deselected(items=[item for item in long if item.stash[LONG_TEST] not in chosen])
    order = [group.name for group in longest_first(tests, read_durations_s(config.rootpath))]

    def rank(item: pytest.Item) -> tuple[int, bool]:
        return order.index(item.stash[LONG_TEST].group), bool(item.get_closest_marker("removes_cluster"))

    items[:] = [*others, *sorted((item for item in long if item.stash[LONG_TEST] in chosen), key=rank)]


def _chosen(config: pytest.Config, tests: Sequence[LongTest]) -> Sequence[LongTest]:
    if (number := config.getoption("--part")) is not None:
        given = [(config.invocation_params.dir / path).resolve() for path in config.args]
        if given != [(config.rootpath / ON_SERVERS).resolve()]:
            raise pytest.UsageError("--part divides all of tests/docker, so it cannot be given with a group or file.")
        parts = split(tests, read_durations_s(config.rootpath))
        if not 1 <= number <= len(parts):
            raise pytest.UsageError(f"There is no part {number}. The parts: 1 to {len(parts)}.")
        groups = {group.name for group in parts[number - 1]}
        tests = [test for test in tests if test.group in groups]
    if config.getoption("--not-passed"):
        outcomes = outcomes_at(config.stash[_RESULTS], config.stash[_COMMIT])
        tests = [test for test in tests if outcomes.get(test.id) != PASSED]
    return tests


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Keeps a test's result after its teardown, which can fail it, too."""
    report = yield
    reports = item.stash.setdefault(_REPORTS, [])
    reports.append(report)
    if report.when == "teardown":
        config = item.config
        if commit_of(config.rootpath) != config.stash[_COMMIT]:
            config.stash[_COMMIT] = UNCOMMITTED  # for good: this process may have imported files of both trees
        duration_s = sum(phase.duration for phase in reports)
        result = Result(item.stash[LONG_TEST].id, _outcome(reports), duration_s, time.time())
        keep_result(config.stash[_RESULTS], config.stash[_COMMIT], result)
    return report


def _outcome(reports: Sequence[pytest.TestReport]) -> str:
    if any(report.failed for report in reports):
        return FAILED
    return PASSED if any(report.when == "call" and report.passed for report in reports) else SKIPPED
