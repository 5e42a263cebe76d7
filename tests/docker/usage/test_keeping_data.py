"""Whatever a developer does to a stack, and whenever sim is killed, no acknowledged write is lost.

It uses only sim's commands, so with an earlier release in PYTHONPATH it tests that one.
"""

import json
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from operator import methodcaller

import psutil
import pytest

from sim.engine.connection import connect
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import write_manifests
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage import writers
from tests.docker.usage.borrowed_data import run

_TEST = """
import pytest

@pytest.mark.sim("cache")
def test_wrecks_the_cache(sim_service):
    import redis
    redis.Redis.from_url(sim_service.redis.url, protocol=2).flushall()
"""
_SAVE, _KEEP_DATA, _UP = ("snapshot", "save", "saved.sim"), ("down", "--keep-data"), ("up", "all.yaml")
_WORK_FOR_A_COMMAND = {"pytest", "sim", "sim.testing.agent", "sim.testing.keeper"}


class Developer:
    """Each public method is a step."""

    def __init__(self, folder, stack, seed):
        self._folder, self._stack, self._random = folder, stack, random.Random(seed)  # noqa: S311 - seeded
        self._edits, self._in_snapshot = {}, None
        # A kill falls anywhere in the time that the command last took.
        self._took_s = {_SAVE: 8.0, _KEEP_DATA: 15.0, _UP: 40.0, "pytest": 60.0}
        self._pytest = (sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--sim-stack", stack, "test_cache.py")
        (folder / "test_cache.py").write_text(_TEST)
        self._write_manifests()
        rows = json.loads(subprocess.run([*SIM, *_UP, "--json"], check=True, stdout=subprocess.PIPE).stdout)["servers"]
        self.writers = writers.Writers({row["app"]: next(iter(row["ports"].values())) for row in rows})

    def _write_manifests(self, **edits):
        write_manifests(self._folder, writers.objects(**(self._edits | edits)), "uploads_program.py")

    def _edit(self, **edits):
        self._edits |= edits
        self._write_manifests()
        run(*SIM, *_UP)

    def _timed(self, command):
        began_s = time.monotonic()
        run(*self._pytest) if command == "pytest" else run(*SIM, *command)
        self._took_s[command] = time.monotonic() - began_s

    def edit_an_application(self):
        self._edit(uploads_version=self._edits.get("uploads_version", 0) + 1)

    def edit_an_immutable_field(self):
        self._edit(store_policy="OrderedReady" if self._edits.get("store_policy") == "Parallel" else "Parallel")

    def edit_what_has_files_on_no_volume(self):
        self._write_manifests(notes_version=1)
        assert "--yes" in run(*SIM, *_UP, code=2)
        self._write_manifests()

    def save(self):
        before = self.writers.acknowledged_before(time.monotonic())
        self._timed(_SAVE)
        self._in_snapshot = before

    def restore(self):
        if self._in_snapshot is None:
            self.save()
        run(*SIM, "snapshot", "restore", "saved.sim", "--stack", self._stack)
        self.writers.return_to(self._in_snapshot)

    def keep_data(self):
        self._timed(_KEEP_DATA)
        self._timed(_UP)

    def run_tests(self):
        before = self.writers.acknowledged_before(time.monotonic())
        self._timed("pytest")
        self.writers.return_to(before)

    def reboot(self):
        for process in self._processes():
            with suppress(psutil.NoSuchProcess):
                process.kill()
        containers = connect().containers.list(filters={"label": f"sim.stack={self._stack}"})
        with ThreadPoolExecutor(len(containers)) as at_once:
            list(at_once.map(methodcaller("kill"), containers))
        said = " ".join(run(*SIM, *_UP).split())
        assert "cache has lost the keys" in said
        assert "sql has lost the rows of MEMORY tables" in said
        self.writers.return_to([], writers.ONLY_IN_MEMORY)

    def kill_a_save(self):
        self._kill((*SIM, *_SAVE[:-1], "other.sim"), self._took_s[_SAVE])
        self._go_on()

    def kill_keep_data(self):
        self._kill((*SIM, *_KEEP_DATA), self._took_s[_KEEP_DATA])
        self._go_on()

    def kill_the_up_after_keep_data(self):
        self._timed(_KEEP_DATA)
        self._kill((*SIM, *_UP), self._took_s[_UP])
        self._go_on()

    def kill_tests(self):
        before, began_s = self.writers.acknowledged_before(time.monotonic()), time.monotonic()
        self._kill(self._pytest, self._took_s["pytest"])
        killed_s = time.monotonic()
        if "has not restored" in " ".join(self._go_on().split()):
            assert "from before the tests" in run(*SIM, "reset", "--stack", self._stack)
            self.writers.return_to(before)
        else:
            self.writers.forget_between(began_s, killed_s)

    def _go_on(self):
        """With any command that is not meant to destroy data."""
        if command := self._random.choice([None, ("status",), _KEEP_DATA, (*_SAVE[:-1], "other.sim")]):
            print(f"  then sim {' '.join(command)}")  # noqa: T201
            run(*SIM, *command, code=None)
        return run(*SIM, *_UP)

    def _kill(self, command, takes_s):
        moment_s = self._random.random() * takes_s
        print(f"  killed after {moment_s:.1f} s of about {takes_s:.0f} s")  # noqa: T201
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as started:
            with suppress(subprocess.TimeoutExpired):
                started.wait(moment_s)
            victims = []
            for process in self._processes():
                with suppress(psutil.Error):
                    if _WORK_FOR_A_COMMAND.intersection(process.cmdline()):
                        process.suspend()  # so that none sees another end
                        victims.append(process)
            for process in victims:
                with suppress(psutil.NoSuchProcess):
                    process.kill()
        psutil.wait_procs(victims, timeout=30)

    def _processes(self):
        """Those of sim for this stack, except the one that removes it afterwards."""
        found = []
        for process in psutil.process_iter():
            with suppress(psutil.Error):
                if process.environ().get("SIM_STACK") == self._stack and "read -r _" not in str(process.cmdline()):
                    found.append(process)
        return found


_STEPS = [name for name in vars(Developer) if not name.startswith("_")]
# Each takes over twenty minutes on a stack of its own, so they need not share a part.
_LONG_SEQUENCES = [pytest.param(seed, 20, marks=pytest.mark.xdist_group(f"keeping-{seed}")) for seed in range(1, 6)]


@pytest.mark.parametrize(("seed", "steps"), [pytest.param(8, 4, marks=pytest.mark.gate), *_LONG_SEQUENCES])
def test_no_acknowledged_write_is_lost(seed, steps, tmp_path, monkeypatch):
    skip_without_cluster()
    stack = f"keeping-{seed}"
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setenv("SIM_STACK", stack)
    monkeypatch.chdir(tmp_path)
    sequence = random.Random(seed).sample(_STEPS * 2, steps)  # noqa: S311 - seeded
    with removed_afterwards(stack):
        developer = Developer(tmp_path, stack, seed)
        with developer.writers as clients:
            clients.await_writes()
            for number, step in enumerate(sequence, 1):
                print(f"seed {seed}, step {number}: {step}")  # noqa: T201
                getattr(developer, step)()
                clients.await_writes()
                lost = clients.lost()
                assert not lost, f"seed {seed}, after {sequence[:number]}"
    print(f"seed {seed}: {clients.acknowledged:,} writes were acknowledged")  # noqa: T201
