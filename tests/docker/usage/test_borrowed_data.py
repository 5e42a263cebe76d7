"""Whatever tests do to a borrowed stack, and whenever they are killed, its servers' own dumps stay the same."""

import json
import os
import random
import secrets
import subprocess
import sys
import textwrap
import time
import zipfile
from contextlib import suppress

import psutil
import pytest

from sim.clock import SystemClock
from sim.cluster.lifecycle import stop_cluster
from sim.develop.checkpoints import survey
from sim.develop.opening import open_manifests
from sim.engine.connection import connect
from sim.errors import BadInput
from sim.stacks.saved import checkpoints
from sim.support.waiting import poll
from tests.docker.kept import removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage import borrowed_data
from tests.docker.usage.borrowed_data import dumps, run, sim

_STACK, _COLLEAGUES = "borrowed-test", "borrowed-test-2"
_PYTEST = (sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--sim-stack", _STACK)
_SEED = int(os.environ.get("SEED") or secrets.randbelow(2**31))
_KILLS = 5


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("borrowed")
    (folder / "all.yaml").write_text(borrowed_data.manifests())
    (folder / "test_wrecking.py").write_text(textwrap.dedent(borrowed_data.WRECKING_TESTS))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setenv("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", "false")
        patch.chdir(folder)
        with removed_afterwards(_STACK):
            sim("up", "all.yaml", "--stack", _STACK)
            yield folder


@pytest.fixture(scope="module")
def before(project):  # noqa: ARG001 - it is in that folder
    borrowed_data.fill()
    return dumps(_STACK)


@pytest.fixture(scope="module")
def whole_run(before):  # noqa: ARG001 - it needs the data
    began_s = time.monotonic()
    return run(*_PYTEST, "test_wrecking.py"), time.monotonic() - began_s


def _restarts():
    return sim("cluster", "kubectl", "--stack", _STACK, "--", "get", "pods", "-o", "jsonpath={..restartCount}")


def _pytest(project, source, *options, code=0):
    (project / "test_other.py").write_text(textwrap.dedent(borrowed_data.WRECKING_TESTS.partition("    @")[0] + source))
    return run(*_PYTEST, *options, "test_other.py", code=code)


@pytest.mark.gate
def test_tests_wreck_everything_and_the_dumps_stay_the_same(before, whole_run):
    output, _ = whole_run
    assert "2 passed" in output
    assert output.index("cannot hold the memory of cache") < output.index("test_wrecking.py")
    assert "A reset returned to the checkpoint" in output
    assert dumps(_STACK) == before
    assert checkpoints.names(_STACK) == [checkpoints.FIRST_START]
    assert "not restored" not in sim("status")


def _kill_test_run(project):
    """With all of sim's processes that work for it."""
    victims = []
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            is_ours = process.environ().get("XDG_STATE_HOME") == str(project / "state") and process.pid != os.getpid()
            if is_ours and {"pytest", "shell", "sim.testing.agent", "sim.testing.keeper"} & set(process.cmdline()):
                process.suspend()
                victims.append(process)
    for process in victims:
        with suppress(psutil.NoSuchProcess):
            process.kill()
    psutil.wait_procs(victims, timeout=30)


@pytest.mark.parametrize("part", range(_KILLS))
def test_a_run_that_is_killed_at_any_moment_loses_nothing(project, before, whole_run, part):
    """One moment in each fifth of the run."""
    moment_s = whole_run[1] * (part + random.Random(f"{_SEED} {part}").random()) / _KILLS  # noqa: S311 - seeded
    print(f"SEED={_SEED}: killed after {moment_s:.1f} s of {whole_run[1]:.1f} s")  # noqa: T201
    with subprocess.Popen([*_PYTEST, "test_wrecking.py"], stdout=subprocess.DEVNULL) as tests:
        with suppress(subprocess.TimeoutExpired):
            tests.wait(moment_s)
        _kill_test_run(project)
    if "sim reset" in " ".join(sim("env", code=None).split()):
        assert "from before the tests" in sim("reset")
    assert dumps(_STACK) == before


def test_commands_wait_for_the_return_when_only_pytest_is_killed(before):
    with subprocess.Popen([*_PYTEST, "test_wrecking.py"], stdout=subprocess.DEVNULL) as tests:
        _await_damage()
        tests.kill()
    assert "warning" not in sim("env")
    assert dumps(_STACK) == before


def _await_damage():
    assert poll(lambda: sim("shell", "cache", "GET", "visits", code=None) == "\n", SystemClock(), deadline_s=300)


def test_after_a_reboot_the_return_is_offered_and_no_test_runs_before_it(project, before):
    with subprocess.Popen([*_PYTEST, "test_wrecking.py"], stdout=subprocess.DEVNULL):
        _await_damage()
        _kill_test_run(project)
    stop_cluster(connect(), _STACK)
    assert "A test run has not restored" in sim("status", code=3)
    assert "A test run has not restored" in sim("up", "--stack", _STACK, code=None)
    assert "sim: A test run has not restored" in run(*_PYTEST, "test_wrecking.py", code=1)
    sim("reset")
    assert dumps(_STACK) == before


def test_changed_rows_come_back_without_a_restart_and_a_mark_asks_for_one(project, before):
    source = """
    STARTS = []

    @pytest.mark.sim("web")
    @pytest.mark.parametrize("turn", [1, 2, pytest.param(3, marks=pytest.mark.sim("web", reset="none"))])
    def test_rows(sim_platform, turn):
        STARTS.append(shell("web", "-c", "cut -d ' ' -f 22 /proc/1/stat"))
        assert STARTS[0] == STARTS[-1]
        sessions = shell("pg", "-qAtc", "INSERT INTO sessions VALUES ('')", "-c", "SELECT count(*) FROM sessions")
        assert int(sessions) == (2 if turn < 3 else 3)
        facts = shell("mysql", "-Ne", "SELECT facts FROM prices; DELETE FROM prices")
        assert facts == ('{"net": 1.50, "since": "2020-01-02"}\\n' if turn < 3 else "")

    @pytest.mark.sim("web", reset="restart")
    def test_restarted(sim_platform):
        assert shell("web", "-c", "cut -d ' ' -f 22 /proc/1/stat") != STARTS[0]
    """
    output = _pytest(project, source)
    assert "4 passed" in output
    assert "returned to the checkpoint" not in output
    assert "failed after a quick reset" not in output
    assert dumps(_STACK) == before


@pytest.mark.usefixtures("before")
def test_a_failure_after_a_quick_reset_names_the_setting(project):
    source = """
    @pytest.mark.sim("web")
    @pytest.mark.parametrize("turn", [1, 2])
    def test_memory(sim_platform, turn):
        assert shell("cache", "CONFIG", "GET", "timeout").split() == ["timeout", "0"]
        shell("cache", "CONFIG", "SET", "timeout", "900")
    """
    assert "set sim_reset = restart" in _pytest(project, source, code=1)
    assert "2 passed" in _pytest(project, source, "-o", "sim_reset=restart")


@pytest.mark.parametrize(
    ("command", "why"),
    [
        ("mkdir /uploads/once /scratch/once /srv/once /once && echo >/once/file", ""),
        ("grep -qx mine /uploads/scan && echo other >/uploads/scan", "/uploads/scan of web was changed"),
        ("rm /srv/note", "/srv/note of web was deleted"),
        ("rm /bin/vi", "/bin/vi of web was changed"),
    ],
)
def test_added_files_are_deleted_and_for_other_changes_the_checkpoint_takes_over(project, before, command, why):
    source = f"""
    @pytest.mark.sim("web")
    @pytest.mark.parametrize("turn", [1, 2])
    def test_files(sim_platform, turn):
        shell("web", "-c", {command!r})
    """
    output = " ".join(_pytest(project, source).split())
    assert "2 passed" in output
    assert ("returned to the checkpoint" in output) is bool(why)
    assert why in output
    assert dumps(_STACK) == before


@pytest.mark.usefixtures("before")
def test_too_little_disk_is_refused_before_anything_stops(monkeypatch):
    restarts = _restarts()
    monkeypatch.setattr(survey, "_SPARE_BYTES", 2**60)
    with pytest.raises(BadInput, match="no room"):
        open_manifests(_STACK).checkpoints.set_aside("A test")
    assert (_restarts(), checkpoints.names(_STACK)) == (restarts, [checkpoints.FIRST_START])


def test_a_stack_that_is_stopped_with_its_data_resumes_with_it(before):
    sim("down", "--keep-data")
    assert not connect().containers.list(filters={"label": f"sim.stack={_STACK}"})
    assert "warning" not in sim("up")
    assert dumps(_STACK) == before


@pytest.mark.usefixtures("before")
def test_another_projects_folder_does_not_take_the_only_stack(tmp_path):
    (tmp_path / "sim.toml").touch()
    restarts = _restarts()
    for command in ("reset", "down", "cluster down"):
        assert f"--stack {_STACK}, or --yes" in sim(*command.split(), cwd=tmp_path, code=2)
    assert _restarts() == restarts


@pytest.fixture(scope="module")
def snapshot(project, before):
    restarts = _restarts()
    assert "Secret default/passwords: db" in sim("snapshot", "save", "bug.sim")
    assert (dumps(_STACK), _restarts()) == (before, restarts)
    return project / "bug.sim"


def test_a_damaged_or_foreign_snapshot_changes_nothing(snapshot, tmp_path):
    restarts, content = _restarts(), bytearray(snapshot.read_bytes())
    content[len(content) // 2] ^= 1
    (tmp_path / "damaged.sim").write_bytes(content)
    assert "damaged.sim" in sim("snapshot", "restore", tmp_path / "damaged.sim", "--yes", code=2)

    with zipfile.ZipFile(snapshot) as ours, zipfile.ZipFile(tmp_path / "foreign.sim", "w") as foreign:
        header = json.loads(ours.read("snapshot.json"))
        header["stack"]["checkpoint"]["servers"]["StatefulSet default/pg"]["software"] = "postgresql 12"
        foreign.writestr("snapshot.json", json.dumps(header))
        for name in set(ours.namelist()) - {"snapshot.json"}:
            foreign.writestr(name, ours.read(name))
    assert "pg has another software" in sim("snapshot", "restore", tmp_path / "foreign.sim", "--yes", code=2)
    assert "--yes" in sim("snapshot", "restore", snapshot, code=2)
    assert _restarts() == restarts


@pytest.mark.parametrize("has_own_stack", [True, False])
def test_a_colleague_gets_the_data_and_its_passwords(snapshot, before, tmp_path, monkeypatch, has_own_stack):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SIM_STACK", _COLLEAGUES)
    with removed_afterwards(_COLLEAGUES):
        if has_own_stack:
            (tmp_path / "all.yaml").write_text(borrowed_data.manifests())
            sim("up", "all.yaml")
        sim("snapshot", "restore", snapshot, "--stack", _COLLEAGUES)
        assert dumps(_COLLEAGUES) == before
        sim("shell", "mysql", "-e", "DROP TABLE pictures")
        sim("reset")
        assert dumps(_COLLEAGUES) == before


@pytest.mark.usefixtures("before")
def test_a_reset_returns_to_the_first_start_and_a_server_with_another_password_starts_empty(project):
    sim("reset")
    assert sim("shell", "mysql", "-Ne", "SHOW TABLES; SELECT count(*) FROM users") == "users\n0\n"
    assert sim("shell", "web", "-c", "ls /uploads /scratch /srv").split() == [
        "/scratch:",
        "/srv:",
        "/uploads:",
        "schema.sql",
    ]
    assert (borrowed_data.object_store().list_buckets(), sim("shell", "cache", "DBSIZE")) == ([], "0\n")

    (project / "all.yaml").write_text(borrowed_data.manifests())
    assert "scratch-db" in sim("up", "all.yaml", code=2)  # the new password replaces a pod whose data is on no volume
    sim("up", "all.yaml", "--yes")
    assert "default/mysql has changed since" in sim("reset")
    assert sim("shell", "mysql", "-Ne", "SHOW TABLES") == "users\n"
