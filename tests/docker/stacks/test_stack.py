"""A small real stack through the command line: up, looked at, down; and nothing of it left, however its rig ends.

Each test keeps its state in a folder of its own, so that it knows no stack but those it raised.
"""

from __future__ import annotations

import json
import os
import random
import re
import secrets
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import docker
import psutil
import pytest
from docker.errors import DockerException

from sim.clock import SystemClock
from sim.engine import labels
from sim.support.waiting import poll
from sim.topology.load import topology_text
from tests.docker.deadlines import DEADLINE_S

_SEED = int(os.environ.get("SIM_TEST_SEED", "3"))
_WATCHDOG = "sim.cli.watchdog"


@pytest.fixture(scope="module")
def engine() -> Iterator[docker.DockerClient]:
    try:
        client = docker.from_env(timeout=60)
        client.ping()
    except DockerException as error:
        pytest.skip(f"no container engine: {error}")
    yield client
    client.close()


class Rig:
    """``sim`` as its users run it, with a state folder of this test's own."""

    def __init__(self, engine: docker.DockerClient, home: Path) -> None:
        self.engine = engine
        self.home = home
        self._stacks: list[str] = []

    def name(self, kind: str) -> str:
        """A stack's name nobody else has; removed after the test, whatever became of it."""
        name = f"test-{kind}-{secrets.token_hex(3)}"
        self._stacks.append(name)
        return name

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [sys.executable, "-m", "sim", *arguments],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, "XDG_STATE_HOME": str(self.home), "NO_COLOR": "1"},
        )

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        with self.start(*arguments) as process:
            out, err = process.communicate(timeout=600)
        return subprocess.CompletedProcess(arguments, process.returncode, out, err)

    def up(self, stack: str, *more: str) -> subprocess.CompletedProcess[str]:
        return self.run("up", "--only", "redis", "--stack", stack, *more)

    def left(self, stack: str) -> list[str]:
        """Whatever still carries the stack's label, and its memory."""
        carries: Any = {"label": f"{labels.STACK}={stack}"}
        api = self.engine.api
        found = [f"container {c['Names'][0]}" for c in api.containers(all=True, filters=carries)]
        found += [f"network {n['Name']}" for n in api.networks(filters=carries)]
        found += [f"volume {v['Name']}" for v in api.volumes(filters=carries)["Volumes"] or ()]
        folder = self.home / "sim" / "stacks" / stack
        return [*found, *([f"folder {folder}"] if folder.exists() else [])]

    def kept(self, stack: str) -> bool:
        memory = self.home / "sim" / "stacks" / stack / "stack.json"
        return memory.exists() and bool(json.loads(memory.read_text())["kept"])

    def wait_gone(self, stack: str, since_s: float) -> float:
        """Until nothing is left; fails with what is, when its time is up. Returns the seconds it took."""
        while left := self.left(stack):
            if time.monotonic() - since_s > DEADLINE_S:
                pytest.fail(f"still there {DEADLINE_S:.0f} s later: {left}")
            time.sleep(0.05)
        return time.monotonic() - since_s

    def close(self) -> None:
        for stack in self._stacks:
            carries: Any = {"label": f"{labels.STACK}={stack}"}
            for container in self.engine.containers.list(all=True, filters=carries):
                container.remove(force=True, v=True)
            for network in self.engine.networks.list(filters=carries):
                network.remove()
            for volume in self.engine.volumes.list(filters=carries):
                volume.remove(force=True)


@pytest.fixture
def rig(engine: docker.DockerClient, tmp_path: Path) -> Iterator[Rig]:
    made = Rig(engine, tmp_path / "state")
    yield made
    made.close()


def _edited(path: Path, *edits: tuple[str, str]) -> str:
    """A topology of the user's own, with something in it changed."""
    text = topology_text()
    for old, new in edits:
        assert text.count(old) >= 1
        text = text.replace(old, new, 1)
    path.write_text(text)
    return str(path)


def test_up_status_logs_down(rig: Rig) -> None:
    """The whole life of a stack, by the contract's words; after ``down`` nothing of it is left."""
    stack = rig.name("life")
    up = rig.up(stack)
    assert up.returncode == 0, up.stderr
    assert "ready  redis  (1/1)" in up.stderr
    status = rig.run("status", "--stack", stack, "--json")
    document = json.loads(status.stdout)
    assert (status.returncode, document["stack"], document["state"]) == (0, stack, "ready")
    (row,) = document["servers"]
    assert {"name", "kind", "state", "address", "ports", "fidelity"} <= set(row)
    assert (row["name"], row["kind"], row["state"]) == ("redis", "redis", "ready")
    assert "redis" in rig.run("logs", "redis", "--stack", stack).stdout.lower()
    assert len(rig.run("logs", "redis", "--stack", stack, "--tail", "2").stdout.splitlines()) == 2
    down = rig.run("down", "--stack", stack)
    assert down.returncode == 0, down.stderr
    assert "2 containers, 1 network, " in down.stdout
    assert rig.left(stack) == []
    assert rig.run("status", "--stack", stack).returncode == 2


def test_up_json_is_one_document(rig: Rig) -> None:
    """Progress goes to standard error; standard output is what a program reads."""
    stack = rig.name("json")
    up = rig.up(stack, "--json")
    assert json.loads(up.stdout)["state"] == "ready"


def test_everything_of_a_stack_carries_its_label_and_listens_on_loopback(rig: Rig) -> None:
    """What may be swept can be told by the label alone, and no port is open to the street."""
    stack = rig.name("label")
    assert rig.up(stack, "--env", "staging").returncode == 0
    kinds = {line.split()[0] for line in rig.left(stack)}
    assert kinds == {"container", "network", "volume", "folder"}
    carries: Any = {"label": f"{labels.STACK}={stack}"}
    bound = [
        place["HostIp"]
        for container in rig.engine.containers.list(filters=carries)
        for places in (container.attrs["HostConfig"]["PortBindings"] or {}).values()
        for place in places
    ]
    assert bound
    assert set(bound) == {"127.0.0.1"}
    assert rig.run("down", "--stack", stack).returncode == 0
    assert rig.left(stack) == []


def test_credentials_are_shown_only_when_asked_for(rig: Rig) -> None:
    """Neither up nor status says a password; ``--secrets`` does, and it opens the server."""
    stack = rig.name("secret")
    up = rig.up(stack)
    told = rig.run("status", "--stack", stack, "--secrets").stdout
    [password] = re.findall("^REDIS_PASSWORD=([0-9a-f]{32})$", told, re.MULTILINE)
    status = rig.run("status", "--stack", stack)
    assert not [text for text in (up.stdout, up.stderr, status.stdout, status.stderr) if password in text]
    for container in rig.engine.containers.list(filters={"label": f"{labels.STACK}={stack}"}):
        assert password not in json.dumps(container.attrs), "an argument or a variable shows in docker inspect"


def test_a_second_up_finds_the_first(rig: Rig) -> None:
    """The same stack again, by name or by what is asked for: already up, nothing new."""
    stack = rig.name("again")
    assert rig.up(stack).returncode == 0
    before = rig.left(stack)
    by_name, by_kind = rig.up(stack), rig.run("up", "--only", "redis")
    for again in (by_name, by_kind):
        assert again.returncode == 0
        assert f"already up: stack {stack}" in again.stderr
    assert rig.left(stack) == before
    other = rig.run("up", "--only", "alert-sink", "--stack", stack)
    assert other.returncode == 2
    assert "another configuration" in other.stderr


def test_already_up_is_not_said_of_a_stopped_server(rig: Rig) -> None:
    """A server that was stopped by hand is started again."""
    stack = rig.name("stopped")
    assert rig.up(stack).returncode == 0
    rig.engine.containers.get(labels.container_name(stack, "redis")).kill()
    again = rig.up(stack)
    assert again.returncode == 0
    assert f"resumed: stack {stack}, 1 server started" in again.stderr
    assert rig.run("status", "--stack", stack).returncode == 0


def test_two_stacks_at_once(rig: Rig) -> None:
    """Raised side by side, each with its own network and ports; removing one leaves the other ready."""
    one, two = rig.name("one"), rig.name("two")
    with rig.start("up", "--only", "redis", "--stack", one) as first:
        second = rig.up(two)
        first.communicate(timeout=600)
    assert (first.returncode, second.returncode) == (0, 0), second.stderr
    rows = [json.loads(rig.run("status", "--stack", s, "--json").stdout)["servers"][0] for s in (one, two)]
    assert rows[0]["address"] != rows[1]["address"]
    assert rows[0]["ports"] != rows[1]["ports"]
    both = rig.run("status")
    assert both.returncode == 0
    assert f"stack {one}: ready" in both.stdout
    assert f"stack {two}: ready" in both.stdout
    ambiguous = rig.run("status", "--json")
    assert ambiguous.returncode == 2
    assert one in ambiguous.stderr
    assert rig.run("down", "--stack", one).returncode == 0
    assert rig.run("status", "--stack", two).returncode == 0
    assert rig.left(one) == []


def _moments() -> Iterator[object]:
    """(what is raised, whether time counts from the first trace of the stack, seconds), by the seed."""
    rng = random.Random(_SEED)  # noqa: S311 - reproducible, not secret
    for number in range(15):
        from_trace = number % 3 > 0
        only = "auth" if number % 5 == 4 else "redis"
        marks = [pytest.mark.gate] if only == "auth" else []
        yield pytest.param(only, from_trace, rng.uniform(0.0, 2.0 if from_trace else 3.0), marks=marks)


@pytest.mark.parametrize(("only", "from_trace", "moment_s"), tuple(_moments()), ids=range(15))
def test_a_killed_rig_leaves_nothing(rig: Rig, only: str, moment_s: float, *, from_trace: bool) -> None:
    """``kill -9`` at any moment of its life: soon nothing of its stack is left."""
    stack = rig.name("kill")
    with rig.start("up", "--only", only, "--env", "staging", "--stack", stack) as process:
        while from_trace and not rig.left(stack) and process.poll() is None:
            time.sleep(0.005)
        # Before the kill: afterwards the watchdog may be quicker than this test.
        assert not from_trace or rig.left(stack), "the moment was to be one with something there"
        try:
            process.wait(timeout=moment_s)
        except subprocess.TimeoutExpired:
            process.kill()
        killed_s = time.monotonic()
    there = rig.left(stack)
    print(f"SIM_TEST_SEED={_SEED}: exit {process.returncode} {moment_s:.3f} s in, there: {there}")  # noqa: T201 - to try again
    if process.returncode == 0 or rig.kept(stack):
        # Killed too late: it was up, and up is to stay.
        assert rig.run("down", "--stack", stack).returncode == 0
        killed_s = time.monotonic()
    print(f"gone after {rig.wait_gone(stack, killed_s):.2f} s")  # noqa: T201 - beside it
    # What was on its way to the engine when the rig died must not come up behind the watchdog's back.
    time.sleep(0.5)
    assert [line for line in rig.left(stack) if not line.startswith("folder")] == []
    # The watchdog of a rig that died before it had a folder creates one for its lock, and then removes it.
    rig.wait_gone(stack, killed_s)


def _interrupted(rig: Rig, stack: str, when: Callable[[], bool], number: signal.Signals) -> tuple[int, str]:
    with rig.start("up", "--only", "auth", "--stack", stack) as process:
        deadline_s = time.monotonic() + DEADLINE_S
        while not when() and process.poll() is None and time.monotonic() < deadline_s:
            time.sleep(0.01)
        process.send_signal(number)
        _, errors = process.communicate(timeout=DEADLINE_S)
    return process.returncode, errors


@pytest.mark.gate
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_rig_cleans_up_before_it_leaves(rig: Rig, number: signal.Signals) -> None:
    """Half-way up, with containers there and others to come: exit 130, one line, nothing left when it is gone."""
    stack = rig.name("int")
    code, errors = _interrupted(rig, stack, lambda: "container" in " ".join(rig.left(stack)), number)
    assert code == 130, errors
    assert "interrupted" in errors
    assert "Traceback" not in errors
    assert rig.left(stack) == []


def test_a_second_interrupt_hands_over_to_the_watchdog(rig: Rig) -> None:
    """Ctrl-C twice, the second time while it cleans up: it leaves at once, and all is gone soon after."""
    stack = rig.name("int2")
    with rig.start("up", "--only", "auth", "--stack", stack) as process:
        while "container" not in " ".join(rig.left(stack)) and process.poll() is None:
            time.sleep(0.01)
        process.send_signal(signal.SIGINT)
        time.sleep(0.3)
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=DEADLINE_S)
        ended_s = time.monotonic()
    assert process.returncode == 130
    assert "Traceback" not in errors
    rig.wait_gone(stack, ended_s)


def test_a_server_that_fails_is_told_and_all_is_removed(rig: Rig, tmp_path: Path) -> None:
    """Exit 3 with the server's own words and exit code, at once; its siblings go with it."""
    stack = rig.name("fail")
    topology = _edited(tmp_path / "mine.yaml", ("dataPath: /data", "dataPath: /nowhere/at/all"))
    up = rig.run("up", "--only", "redis,alertmanager", "--stack", stack, "--topology", topology)
    assert up.returncode == 3, up.stderr
    told = re.search(r"redis not ready after (\d+) s \(exited, code 1\)", up.stderr)
    assert told, up.stderr
    assert int(told[1]) < 100, "not at its deadline"
    assert "/nowhere/at/all" in up.stderr, "the log tail"
    assert "Try: again with --keep-on-failure" in up.stderr, "its log is gone with the stack"
    assert "Traceback" not in up.stderr
    assert rig.left(stack) == []


def test_a_flag_the_server_does_not_know_is_told(rig: Rig, tmp_path: Path) -> None:
    """Found before anything of the stack is there, in the server's own words."""
    stack = rig.name("flag")
    topology = _edited(tmp_path / "mine.yaml", ("- --skip-log-bin", "- --no-such-flag"))
    up = rig.run("up", "--only", "auth-service-mysql,redis", "--stack", stack, "--topology", topology)
    assert up.returncode == 3, up.stderr
    assert "no-such-flag" in up.stderr
    assert "Traceback" not in up.stderr
    assert rig.left(stack) == []


def test_a_server_that_dies_of_memory_is_told_so(rig: Rig, tmp_path: Path) -> None:
    """The kernel's doing is named, with the limit that is too small."""
    stack = rig.name("oom")
    topology = _edited(
        tmp_path / "mine.yaml",
        ("requests: {memory: 256Mi, cpu: 100m}\n    limits: {memory: 512Mi, cpu: 500m}", "limits: {memory: 24Mi}"),
    )
    up = rig.run("up", "--only", "auth-service-mysql", "--stack", stack, "--topology", topology)
    assert up.returncode == 3, up.stderr
    assert "OOM" in up.stderr or "137" in up.stderr
    assert str(24 * 2**20) in up.stderr
    assert rig.left(stack) == []


def test_keep_on_failure_keeps_it_for_a_look(rig: Rig, tmp_path: Path) -> None:
    """Its log can be read, the same name is not taken over, and ``down`` removes it."""
    stack = rig.name("keep")
    topology = _edited(tmp_path / "mine.yaml", ("dataPath: /data", "dataPath: /nowhere/at/all"))
    arguments = ("up", "--only", "redis", "--stack", stack, "--topology", topology, "--keep-on-failure")
    up = rig.run(*arguments)
    assert up.returncode == 3, up.stderr
    assert re.search(r"redis not ready after \d+ s \(exited, code 1\)", up.stderr), up.stderr
    assert "/nowhere/at/all" in rig.run("logs", "redis", "--stack", stack).stdout
    again = rig.run(*arguments)
    assert again.returncode == 2
    assert "failed to start" in again.stderr
    assert rig.run("sweep").returncode == 0
    assert [line for line in rig.left(stack) if line.startswith("container")], "kept is kept"
    assert rig.run("down", "--stack", stack).returncode == 0
    assert rig.left(stack) == []


def test_a_dead_rigs_name_can_be_used_at_once(rig: Rig) -> None:
    """Killed outright and raised again without waiting: the new stack is whole, and stays."""
    stack = rig.name("anew")
    with rig.start("up", "--only", "redis", "--stack", stack) as process:
        while "container" not in " ".join(rig.left(stack)) and process.poll() is None:
            time.sleep(0.01)
        process.kill()
    up = rig.up(stack)
    for _ in range(20):
        if up.returncode == 0:
            break
        assert "in use by another sim process" in up.stderr
        up = rig.up(stack)
    assert up.returncode == 0, up.stderr
    assert "already up" not in up.stderr
    time.sleep(4)  # longer than the dead rig's watchdog needs
    assert rig.run("status", "--stack", stack).returncode == 0


@pytest.mark.parametrize("killed", ["nothing", "sim", "sim and its watchdog"])
def test_a_run_leaves_no_test_pods_on_a_kept_stack(rig: Rig, tmp_path: Path, killed: str) -> None:
    """They would hold the names and addresses that the next run needs."""
    stack = rig.name("pods")
    assert rig.up(stack).returncode == 0
    before = set(rig.left(stack))
    arguments = ("run", "isolation/policy-both-ends", "--stack", stack, "--report", str(tmp_path))

    with rig.start(*arguments) as process:
        assert poll(lambda: "-bare-" in " ".join(rig.left(stack)), SystemClock(), deadline_s=DEADLINE_S)
        (watchdog,) = (child for child in psutil.Process(process.pid).children() if _WATCHDOG in child.cmdline())
        if killed == "sim and its watchdog":
            watchdog.kill()
        if killed != "nothing":
            process.kill()
        process.communicate(timeout=DEADLINE_S)
    watchdog.wait(DEADLINE_S)
    if killed != "sim and its watchdog":
        assert set(rig.left(stack)) == before

    again = rig.run(*arguments)
    assert again.returncode == 0, again.stdout + again.stderr
    assert set(rig.left(stack)) == before


def test_sweep_removes_orphans_and_nothing_else(rig: Rig) -> None:
    """What carries the label and has no owner; never a container without it, never a stack that was kept."""
    orphan, kept = rig.name("orphan"), rig.name("kept")
    assert rig.up(kept).returncode == 0
    image = rig.engine.containers.get(labels.container_name(kept, "redis")).image
    assert image is not None
    stranger = rig.engine.containers.create(
        image.id, ["sleep", "60"], labels={"sim.stacked": orphan, "other": "sim.stack"}
    )
    try:
        rig.engine.containers.run(image.id, ["sleep", "60"], labels={labels.STACK: orphan}, detach=True)
        rig.engine.networks.create(f"net-{orphan}", labels={labels.STACK: orphan})
        rig.engine.volumes.create(f"vol-{orphan}", labels={labels.STACK: orphan})
        assert len(rig.left(orphan)) == 3
        swept = rig.run("sweep")
        assert swept.returncode == 0, swept.stderr
        assert rig.left(orphan) == []
        stranger.reload()
        assert rig.run("status", "--stack", kept).returncode == 0
    finally:
        stranger.remove(force=True)


def test_another_users_stack_is_no_orphan(rig: Rig, tmp_path: Path) -> None:
    """Remembered in another state folder of this machine, it is neither swept nor taken over by name."""
    stack = rig.name("theirs")
    assert rig.up(stack).returncode == 0
    other = Rig(rig.engine, tmp_path / "other")
    assert other.run("sweep").returncode == 0
    assert rig.run("status", "--stack", stack).returncode == 0
    taken = other.up(stack)
    assert taken.returncode == 3, taken.stderr
    assert "another user" in taken.stderr
    assert rig.run("status", "--stack", stack).returncode == 0
