"""What the kernel's counters say that a run lost, and to whom the sampler books real processes."""

from __future__ import annotations

import os
import subprocess
import sys
from dataclasses import replace

import pytest

from sim.engine.contention.attribution import Attribution, HostSample
from sim.engine.on_host.sampler import OUTSIDE, RUN, SHARED, Accounts, machine_counters, timed_sync_s
from sim.support.contention import Period

_MIB = 2**20
_START = HostSample(100.0, 2, 0.0, 0.0, 0.0, 0.0, 0, 0.001, {}, {}, ["ours"])


def _lost(**counters: object) -> Period:
    """In one second on two cores. A container's id is the name of its stack."""
    return Attribution(str, origin_s=100.0).between(_START, replace(_START, at_s=101.0, **counters))


@pytest.mark.parametrize(
    ("counters", "share"),
    [
        pytest.param({"cpu_s_of": {"ours": 1.0, OUTSIDE: 1.0}, "cpu_stalled_s": 1.0}, 0.5, id="a busy loop"),
        pytest.param({"cpu_s_of": {"ours": 1.0, "theirs": 1.0}, "cpu_stalled_s": 1.0}, 0.5, id="another run"),
        pytest.param({"cpu_s_of": {"ours": 1.0}, "cpu_stalled_s": 1.0}, 0.5, id="processes that sim cannot see"),
        pytest.param({"cpu_s_of": {"ours": 1.0}, "cpu_stalled_s": None}, 0.5, id="a kernel without pressure"),
        pytest.param({"cpu_s_of": {"ours": 1.2, RUN: 0.4, SHARED: 0.4}, "cpu_stalled_s": 1.0}, 0.0, id="own load"),
        pytest.param({"cpu_s_of": {"ours": 1.0, OUTSIDE: 1.0}}, 0.0, id="nobody waited"),
        pytest.param({"cpu_s_of": {"ours": 1.8}, "stolen_s": 0.1, "cpu_stalled_s": 1.0}, 0.0, id="background"),
        pytest.param({"cpu_s_of": {"ours": 0.1}, "idle_s": 1.0, "cpu_stalled_s": 0.9}, 0.0, id="own limit"),
    ],
)
def test_cpu_is_lost_only_to_others_and_only_while_no_core_is_free(counters: dict, share: float) -> None:
    assert _lost(**counters) == Period(0.0, 1.0, cpu=pytest.approx(share))


def test_stolen_time_is_the_hypervisors_and_not_that_of_other_processes() -> None:
    assert _lost(stolen_s=0.5, cpu_s_of={"ours": 1.5}, cpu_stalled_s=1.0) == Period(0.0, 1.0, stolen=0.25)


@pytest.mark.parametrize(
    ("counters", "share"),
    [
        pytest.param({"written_bytes": 90 * _MIB}, 0.9, id="another writer"),
        pytest.param({}, 0.9, id="a neighbour on the host"),
        pytest.param({"written_bytes": 90 * _MIB, "written_bytes_of": {"ours": 9 * _MIB}}, 0.9, id="mostly another"),
        pytest.param({"written_bytes": 90 * _MIB, "written_bytes_of": {"ours": 80 * _MIB}}, 0.0, id="own writes"),
        pytest.param({"written_bytes": 90 * _MIB, "sync_s": 0.005}, 0.0, id="a disk that keeps up"),
        pytest.param({"io_stalled_s": 0.0}, 0.0, id="nobody waited"),
        pytest.param({"sync_s": None}, 0.0, id="no control operation"),
    ],
)
def test_a_slow_control_operation_counts_unless_the_run_itself_writes_most(counters: dict, share: float) -> None:
    assert _lost(**{"idle_s": 2.0, "sync_s": 0.3, "io_stalled_s": 0.9, **counters}).disk == pytest.approx(share)


def test_a_disk_that_is_always_slow_is_not_contended() -> None:
    slow = replace(_START, sync_s=0.04)
    assert Attribution(str, 0.0).between(slow, replace(slow, at_s=101.0, idle_s=2.0, io_stalled_s=0.9)).disk == 0


_BURN = "import time\nwhile time.process_time() < 0.3: pass"


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
@pytest.mark.parametrize("is_the_runs", [True, False])
def test_a_child_that_has_ended_between_two_readings_is_booked_to_its_parents_owner(is_the_runs: bool) -> None:
    waiting = [sys.executable, "-S", "-c", "input()"]
    with subprocess.Popen(waiting, stdin=subprocess.PIPE) as other:
        accounts = Accounts(os.getpid() if is_the_runs else other.pid, "ours")
        accounts.since_last_reading()
        subprocess.run([sys.executable, "-S", "-c", _BURN], check=True)
        cpu_s, _ = accounts.since_last_reading()
        other.communicate(b"\n")
    assert (cpu_s.get(RUN, 0.0) >= 0.25) is is_the_runs


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_a_stack_whose_watchdog_the_run_has_started_is_the_runs() -> None:
    like_a_watchdog = [sys.executable, "-S", "-c", "input()", "-m", "sim.cli.watchdog", "beside"]
    with subprocess.Popen(like_a_watchdog, stdin=subprocess.PIPE) as watchdog:
        ours, theirs = Accounts(os.getpid(), "ours"), Accounts(2**30, "theirs")
        ours.since_last_reading()
        theirs.since_last_reading()
        watchdog.communicate(b"\n")
    assert "beside" in ours.stacks
    assert theirs.stacks == {"theirs"}


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_the_samplers_counters_are_those_of_a_sample() -> None:
    sample = HostSample(**machine_counters(), sync_s=timed_sync_s(), cpu_s_of={}, written_bytes_of={}, stacks=[])
    assert sample.idle_s > 0
    assert sample.sync_s is not None
