"""``python -m tests.integration results|parts|durations``, which the nox sessions of those names run."""

from __future__ import annotations

import io
import sys
from collections import Counter
from collections.abc import Sequence
from contextlib import redirect_stdout
from pathlib import Path

import click
import pytest

from tests.integration.durations import (
    DEFAULT_START_S,
    DEFAULT_TEST_S,
    DURATIONS_FILE,
    read_durations_s,
    update_durations,
)
from tests.integration.groups import LONG_TEST, ON_SERVERS, LongTest
from tests.integration.parts import PART_LIMIT_S, split
from tests.integration.results import PASSED, UNCOMMITTED, commit_of, measured_durations_s, outcomes_at, results_folder


@click.group()
def main() -> None:
    """Reads the long tests' results and durations. It runs no test."""


@main.command(context_settings={"ignore_unknown_options": True})
@click.argument("selection", nargs=-1, required=True)
def results(selection: Sequence[str]) -> None:
    """List the tests of pytest's SELECTION that have not passed at this commit; exit code 1 if there are any."""
    commit = commit_of(Path.cwd())
    if commit == UNCOMMITTED:
        raise click.ClickException("The work tree is not a commit, so no result counts for it. See git status.")
    tests, outcomes = _collect(selection), outcomes_at(results_folder(Path.cwd()), commit)
    open_tests = {test.id: outcomes.get(test.id, "not run") for test in tests if outcomes.get(test.id) != PASSED}
    for test, outcome in sorted(open_tests.items(), key=lambda pair: (pair[1] != "not run", pair[0])):
        click.echo(f"{outcome:8} {test}")
    counts = "".join(f", {count} {outcome}" for outcome, count in Counter(open_tests.values()).items())
    click.echo(f"At {commit[:8]}: {len(tests) - len(open_tests)} of {len(tests)} tests passed{counts}.")
    if open_tests:
        click.echo("To run the others, give nox -s integration the same selection and --not-passed.")
        sys.exit(1)


@main.command()
def parts() -> None:
    """List the parts with their groups and durations; exit code 1 if one is longer than an hour."""
    too_long = []
    for number, part in enumerate(split(_collect([str(ON_SERVERS)]), read_durations_s(Path.cwd())), start=1):
        measured_s, assumed_s = sum(group.measured_s for group in part), sum(group.assumed_s for group in part)
        line = f"--part={number}: {measured_s / 60:.0f} min measured"
        if unmeasured := sum(group.unmeasured for group in part):
            line += f", and {assumed_s / 60:.0f} min assumed for {unmeasured} tests"
        click.echo(f"{line}\n    {', '.join(group.name for group in part)}")
        if measured_s + assumed_s > PART_LIMIT_S:
            too_long.append(part[0].name)
    click.echo(f"Without a recorded duration a test counts {DEFAULT_TEST_S} s, and its group {DEFAULT_START_S} s more.")
    if too_long:
        raise click.ClickException(f"These groups take more than an hour, so divide them: {', '.join(too_long)}.")


@main.command()
def durations() -> None:
    """Record how long each test took when it last passed in this clone."""
    tests = _collect([str(ON_SERVERS)])
    recorded = update_durations(Path.cwd(), tests, measured_durations_s(results_folder(Path.cwd())))
    click.echo(f"{DURATIONS_FILE} has the durations of {recorded} of {len(tests)} tests.")


def _collect(selection: Sequence[str]) -> list[LongTest]:
    tests = []

    class Collector:
        def pytest_collection_finish(self, session: pytest.Session) -> None:
            tests.extend(item.stash[LONG_TEST] for item in session.items)

    with redirect_stdout(io.StringIO()) as output:
        exit_code = pytest.main(["--collect-only", "-qq", *selection], plugins=[Collector()])
    if exit_code != pytest.ExitCode.OK:
        raise click.ClickException(f"The selection has no test, or cannot be collected.\n{output.getvalue()}")
    return tests


if __name__ == "__main__":
    main()
