"""Faults and logs on a stack of one server, with its policies: there is no other pod to prove anything from."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.clock import SystemClock
from sim.documented.containers.stack import DocumentedStack
from sim.stacks.saved import active_faults
from sim.support.waiting import poll
from sim.testing.platform import Platform
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import SIM, kept_stack


def _sim(stack: DocumentedStack, *words: str) -> int:
    return subprocess.run([*SIM, *words, "--stack", stack.id], check=False, timeout=DEADLINE_S).returncode


class TestFaults:
    @pytest.fixture(scope="class")
    @staticmethod
    def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
        with kept_stack(tmp_path_factory.mktemp("state"), "one-server-faults", "--only", "redis") as found:
            yield found

    def test_latency_is_proved_from_the_host_and_slows_its_clients(self, stack: DocumentedStack) -> None:
        with Platform(stack).faults.latency("redis", delay_s=0.1):
            began_s = time.monotonic()
            stack.servers.cache().set("key", "value")
            assert time.monotonic() - began_s >= 0.1

    def test_loss_of_every_packet_cuts_off_the_host(self, stack: DocumentedStack) -> None:
        with Platform(stack).faults.inject("loss", "redis", percent=100):
            assert not stack.control.ready("redis")
        stack.wait_ready("redis")

    @pytest.mark.parametrize("fault", ["loss --percent 0.1", "bandwidth --rate 1", "bandwidth --rate 100Mi"])
    def test_boundary_value_takes_effect(self, stack: DocumentedStack, fault: str) -> None:
        assert _sim(stack, "fault", "inject", *fault.split(), "redis", "--for", "0s") == 0

    def test_heal_takes_the_name_that_inject_took_and_rejects_a_typo(self, stack: DocumentedStack) -> None:
        assert _sim(stack, "fault", "inject", "zone-loss", "zone-a") == 0
        assert _sim(stack, "fault", "heal", "rediss") == 2
        assert active_faults.load(stack.id)
        assert _sim(stack, "fault", "heal", "zone-a") == 0
        assert not active_faults.load(stack.id)


def test_followed_log_has_each_line_once_through_restart_crash_and_replacement(tmp_path: Path) -> None:
    output = tmp_path / "output"
    with kept_stack(tmp_path, "one-server-logs", "--only", "redis") as stack, output.open("w") as file:
        command = [*SIM, "logs", "-f", "redis", "--stack", stack.id]
        follower = subprocess.Popen(command, stdout=file, stderr=subprocess.PIPE, text=True)

        def catch_up(earlier: str = "") -> None:
            stack.wait_ready("redis")
            assert poll(
                lambda: output.read_text() == earlier + stack.engine.logs("redis"), SystemClock(), deadline_s=DEADLINE_S
            ), output.read_text()

        catch_up()
        for end in (stack.control.stop, stack.control.kill):
            end("redis")
            stack.control.start("redis")
            catch_up()
        of_old_container = stack.engine.logs("redis")
        stack.control.renew("redis")
        catch_up(of_old_container)
    assert follower.communicate(timeout=DEADLINE_S)[1] == "Stack one-server-logs was removed.\n"
    assert follower.returncode == 0
