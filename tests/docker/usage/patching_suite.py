"""A user's tests that patch and fork. test_testing_patched.py runs a copy of this file."""

from __future__ import annotations

import multiprocessing
import os
import signal
import socket
import sys
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager

import pytest
import redis

import sim
from sim.errors import BadInput

pytestmark = pytest.mark.sim("redis")

_PATCHES = {
    "http": ("requests.adapters.HTTPAdapter.send", "urllib3.HTTPConnectionPool.urlopen"),
    "sockets": ("socket.socket", "socket.create_connection", "socket.getaddrinfo", "select.select"),
    "drivers": ("redis.Redis", "docker.DockerClient", "docker.APIClient", "pymysql.connect", "json.loads"),
    "time": ("time.sleep", "time.monotonic"),
    "processes": ("subprocess.Popen", "os.posix_spawn", "os.pipe", "os.waitpid", "threading.Thread.start"),
    "files": ("builtins.open", "io.open", "os.open", "os.read", "os.mkdir", "fcntl.flock"),
    "environment": (),
}


def _refuse(*_arguments, **_keywords):
    raise AssertionError("a mock was called")


@contextmanager
def _patched(*kinds):
    with pytest.MonkeyPatch.context() as patch:
        for target in (target for kind in kinds for target in _PATCHES[kind]):
            __import__(target.partition(".")[0])
        if "environment" in kinds:
            for name in list(os.environ):
                if not name.startswith("PYTEST_"):
                    patch.delenv(name)
            patch.setenv("DOCKER_HOST", f"unix://{os.getcwd()}/no-engine")  # noqa: PTH109
            patch.setattr(sys, "executable", "no-python")
            patch.chdir("/")
        for target in (target for kind in kinds for target in _PATCHES[kind]):
            patch.setattr(target, _refuse)
        yield


def _client(platform):
    return redis.Redis.from_url(platform.redis().url, socket_timeout=30)


def _is_paused(platform):
    with socket.create_connection(("127.0.0.1", platform.redis().port), timeout=2) as connection:
        connection.sendall(b"PING\r\n")
        try:
            return not connection.recv(1)
        except TimeoutError:
            return True


def _exit_code(child):
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def test_the_stack_starts_while_everything_is_patched(request):
    with _patched(*_PATCHES):
        platform = request.getfixturevalue("sim_platform")
        assert platform.redis().port
    assert _client(platform).set("left", "by the first test")


@pytest.mark.parametrize("kind", _PATCHES)
def test_reset_and_faults_while_patched(request, kind):
    with _patched(kind):
        platform = request.getfixturevalue("sim_platform")
        platform.faults.pause("redis").heal()
        with pytest.raises(BadInput, match="of which server") as caught:
            platform.faults.kill()
    assert caught.value.next_step == "one of redis"
    assert _client(platform).set("left", kind, nx=True), "the key of the test before is gone"


@pytest.fixture(scope="module")
def pool():
    with ProcessPoolExecutor(1, mp_context=multiprocessing.get_context("fork")) as workers:
        yield workers


@pytest.mark.parametrize("number", [1, 2])
def test_a_forked_worker_outlives_its_test(sim_platform, pool, number):
    assert pool.submit(abs, -number).result() == number
    assert not _client(sim_platform).exists("left")


def test_a_child_does_not_heal_its_parents_fault(sim_platform):
    with sim_platform.faults.pause("redis") as fault:
        if not (child := os.fork()):
            try:
                fault.__exit__(None, None, None)
                sim_platform.faults.heal_all()
                os._exit(0 if sim_platform.redis().port else 1)
            finally:
                os._exit(1)
        assert _exit_code(child) == 0
        assert _is_paused(sim_platform)
    assert _client(sim_platform).ping()


def test_a_time_limit_interrupts_a_call_and_the_next_one_works(sim_platform):
    def expire(*_):
        raise TimeoutError

    before = signal.signal(signal.SIGALRM, expire)
    try:
        with pytest.raises(TimeoutError):  # noqa: PT012
            signal.setitimer(signal.ITIMER_REAL, 0.02)
            while True:
                sim_platform.faults.pause("redis").heal()
    finally:
        signal.signal(signal.SIGALRM, before)
    sim_platform.reset()
    assert _client(sim_platform).ping()


def test_no_container_has_a_proxy_and_testcontainers_keeps_its_reaper(sim_platform):
    from testcontainers.core.config import testcontainers_config  # noqa: PLC0415

    from sim.engine.connection import connect  # noqa: PLC0415

    containers = connect().containers.list(filters={"name": sim_platform.name})
    assert len(containers) >= 2
    assert "proxy" not in str([each.attrs["Config"]["Env"] for each in containers]).lower()
    assert not testcontainers_config.ryuk_disabled


NAMES = (
    "test_the_stack_starts_while_everything_is_patched",
    *(f"test_reset_and_faults_while_patched[{kind}]" for kind in _PATCHES),
    "test_a_forked_worker_outlives_its_test[2]",
    "test_a_child_does_not_heal_its_parents_fault",
    "test_a_time_limit_interrupts_a_call_and_the_next_one_works",
    "test_no_container_has_a_proxy_and_testcontainers_keeps_its_reaper",
)


def use_platform_and_wait():
    """With gevent, and with a child that leaves through the ``with`` block and one that stays."""
    from gevent import monkey  # noqa: PLC0415

    monkey.patch_all(ssl=False)
    with pytest.MonkeyPatch.context() as patch:
        for target in (*_PATCHES["sockets"], *_PATCHES["time"], "subprocess.Popen", "builtins.open"):
            patch.setattr(target, _refuse)
        with sim.platform(only=["redis"]) as platform:
            platform.faults.kill("redis").heal()
            platform.reset()
            patch.undo()
            if not (child := os.fork()):
                sys.exit(0)
            assert _exit_code(child) == 0
            assert _client(platform).ping()
            if os.fork():
                os.write(1, f"{platform.name}\n".encode())
            os.read(0, 1)


def start_platform_and_wait():
    with sim.platform(only=["redis"]):
        os.read(0, 1)
