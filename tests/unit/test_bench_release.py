"""Which runs count when whole commands are timed beside those of an earlier commit."""

import sys

import pytest

from tests.bench import release


def _python_that_fails(folder, times):
    python = folder / "python"
    python.write_text(f'#!/bin/sh\necho >> runs\n[ "$(wc -l < runs)" -gt {times} ] || exit 3\n')
    python.chmod(0o755)
    return python


@pytest.mark.parametrize("failures", [0, 2])
def test_a_void_run_of_the_earlier_commit_is_reported_and_repeated(tmp_path, capsys, failures):
    cost = release._sim(_python_that_fails(tmp_path, failures), tmp_path, ["run"], good=[0])

    assert cost.peak_bytes > 0
    assert capsys.readouterr().err.count("its time is void") == failures


@pytest.mark.parametrize(("is_present_code", "failures"), [(True, 1), (False, 3)])
def test_the_benchmark_ends_when_a_side_has_no_attempt_left(tmp_path, monkeypatch, is_present_code, failures):
    python = _python_that_fails(tmp_path, failures)
    if is_present_code:
        monkeypatch.setattr(sys, "executable", str(python))

    with pytest.raises(SystemExit, match="1"):
        release._sim(python, tmp_path, ["run"], good=[0])
