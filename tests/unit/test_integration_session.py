"""``nox -s integration`` succeeds only on results of its own run."""

from pathlib import Path
from unittest.mock import Mock

import pytest
from nox.command import CommandFailed

import noxfile

_ONE_PASSED = "<testsuite><testcase/></testsuite>"
_RESULTS = Path("reports/tests/integration.xml")


@pytest.fixture
def session(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    _RESULTS.parent.mkdir(parents=True)
    return Mock(error=Mock(side_effect=CommandFailed))


@pytest.mark.parametrize("has_run_before", [False, True])
def test_it_fails_if_pytest_writes_no_results(session, has_run_before):
    if has_run_before:
        _RESULTS.write_text(_ONE_PASSED)

    with pytest.raises(CommandFailed):
        noxfile._run_long_tests(session, ["--help"], {"integration": ()})

    assert "No test has run" in session.error.call_args.args[0]


def test_it_succeeds_on_a_test_that_has_passed(session):
    session.run.side_effect = lambda *_command, **_options: _RESULTS.write_text(_ONE_PASSED)

    assert noxfile._run_long_tests(session, [], {"integration": ()}) == 0
