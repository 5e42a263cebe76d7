"""``locustfile.py`` run by the ``locust`` command itself: statistics, web form and open requests."""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from pathlib import Path

import requests

import sim.load
from sim.cli.performance.load import load
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.tiny_gateway import tiny_gateway

_FILE = Path(sim.load.__file__).with_name("locustfile.py")
_ENDING = """
import gevent
from locust import events

@events.init.add_listener
def count_requests(environment, **_):
    @events.request.add_listener
    def end_when_enough(**_):
        if environment.stats.total.num_requests == 30:
            gevent.spawn(environment.runner.quit)
"""


def test_locust_statistics_list_each_request_by_name_without_failures(tmp_path: Path) -> None:
    """A second file ends the run after 30 requests: a time limit could pass before the first."""
    ending = tmp_path / "ending.py"
    ending.write_text(_ENDING)
    with tiny_gateway() as tiny:
        arguments = ["-f", f"{_FILE},{ending}", "--headless", "--host", tiny.url, "--json", "--loglevel", "ERROR"]
        load_options = ["-u", "10", "-r", "10", "--rate", "30", "--mix", "browse,search"]
        result = subprocess.run(
            [sys.executable, "-m", "locust", *arguments, *load_options],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
    assert result.returncode == 0, result.stderr
    stats = {entry["name"]: entry for entry in json.loads(result.stdout)}
    assert "site" in stats or "search" in stats
    assert not any(entry["num_failures"] for entry in stats.values())
    shown = sum(entry["num_requests"] for entry in stats.values())
    assert 30 <= shown <= len(tiny.seen)


def test_the_lines_of_the_help_work_in_any_folder(tmp_path: Path) -> None:
    """The shop has no route for questions, and a mix of which nothing is left ends the run."""
    echo = next(line for line in (load.epilog or "").splitlines() if line.startswith("echo"))
    subprocess.run(["sh", "-c", echo], cwd=tmp_path, check=True)
    (tmp_path / "ending.py").write_text(_ENDING)

    def locust(mix: str) -> subprocess.CompletedProcess[str]:
        words = ["-f", "shoppers.py,ending.py", "--headless", "--host", tiny.url, "--json", "--rate=30", f"--mix={mix}"]
        command = [sys.executable, "-m", "locust", *words]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)

    with tiny_gateway() as tiny:
        tiny.status = lambda _method, path: 404 if path.startswith(("/api/questions", "/api/sav")) else None
        searched, refused = locust("search"), locust("ticket")
    assert searched.returncode == 0, searched.stderr
    assert "left out, as this shop has no service questions: questions" in searched.stderr
    assert (refused.returncode, "no service sav" in refused.stderr) == (2, True)


def test_locust_web_form_has_defaults_that_work_at_once() -> None:
    """40 users are enough for twice the default rate."""
    command = [sys.executable, "-m", "locust", "-f", str(_FILE), "--web-host", "127.0.0.1", "--loglevel", "ERROR"]
    with (
        reserved_port() as port,
        subprocess.Popen([*command, "--web-port", str(port)], stdin=subprocess.DEVNULL) as program,
    ):
        try:
            page = _page(f"http://127.0.0.1:{port}/", program)
        finally:
            program.terminate()
    defaults = json.loads(re.search(r"templateArgs = (\{.*\})", page)[1])  # type: ignore[index] # None fails here
    assert defaults["host"] == "http://127.0.0.1:8100"
    assert defaults["num_users"] == defaults["spawn_rate"] == 40
    assert defaults["extra_options"]["rate"]["default_value"] == 10


def _page(url: str, program: subprocess.Popen[bytes]) -> str:
    deadline_s = time.monotonic() + 60
    with requests.Session() as session:
        session.trust_env = False
        while time.monotonic() < deadline_s and program.poll() is None:
            try:
                return session.get(url, timeout=20).text
            except requests.ConnectionError:
                time.sleep(0.1)
    raise AssertionError("Locust's page did not come up")


def test_request_behind_an_unanswered_one_is_kept_for_the_next_segment() -> None:
    """After the last segment it counts as never sent, since connections were free."""
    program = """
from collections import deque
from sim.documented.load.journeys import JOURNEYS
from sim.documented.load.people import People
from sim.documented.load.shop_user import SharedState, VisitState
crowd = SharedState(People.nobody(), {"browse": 1.0}, "0", 0)
crowd.users = 2
crowd.errands[1] = VisitState({}, "198.18.0.1", JOURNEYS["browse"].asks, busy=True, early=deque([(0.0, 1)]))
print(crowd._settle(0.0, goes_on=True), len(crowd.errands[1].early), crowd._settle(0.0, goes_on=False))
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=True)
    assert result.stdout.split() == ["0", "1", "1"]


def test_free_connection_takes_requests_that_were_handed_out_after_the_segments_end() -> None:
    """The generator woke late. Locust's own program allows no time for responses, yet none counts as never sent."""
    program = """
from sim.documented.load.shop_user import SharedState
import time, gevent
from sim.load.open_loop import Segment
from sim.documented.load.people import People
crowd, taken = SharedState(People.nobody(), {"browse": 1.0}, "0", 0), []
crowd.users = 1
gevent.spawn(lambda: [taken.append(crowd.ready.get()) for _ in range(10)])
played = crowd.play(Segment("late", 10.0, 1.0), time.monotonic() - 2.0, 0.0, goes_on=True)
print(played["unsent"], len(taken))
"""
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=True)
    assert result.stdout.split() == ["0", "10"]
