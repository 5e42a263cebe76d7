"""Local programs that help to build an image."""

from __future__ import annotations

import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from sim.clock import SystemClock
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import run_tool, stop_tools
from sim.support.waiting import poll

_ENDLESS = (sys.executable, "-c", "import signal; signal.pause()")


def test_a_failure_has_the_end_of_the_programs_output() -> None:
    with pytest.raises(ImageUnavailableError, match="go failed") as raised:
        run_tool((sys.executable, "-c", "raise SystemExit('no such module')"), 60, "go failed")
    assert "no such module" in raised.value.evidence


def test_a_program_is_ended_at_its_deadline() -> None:
    with pytest.raises(ImageUnavailableError, match="go failed within 1 s"):
        run_tool(_ENDLESS, 1, "go failed")


def test_an_interrupted_build_does_not_wait_for_its_programs() -> None:
    with ThreadPoolExecutor(1) as pool:
        build = pool.submit(run_tool, _ENDLESS, 60, "go failed")

        def has_stopped() -> bool:
            stop_tools()
            return build.done()

        assert poll(has_stopped, SystemClock(), deadline_s=30.0)
    assert "within" not in str(build.exception())


def test_what_a_slow_program_has_logged_is_told_before_it_ends(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("sim.engine.images.toolchain.tools._PROGRESS_INTERVAL_S", 0.01)
    told = tmp_path / "told"
    script = 'echo compiling >&2; until grep -qs compiling "$0"; do sleep 0.01; done; echo done'
    assert run_tool(("sh", "-c", script, str(told)), 60, "go failed", on_progress=told.write_text) == "done\n"
