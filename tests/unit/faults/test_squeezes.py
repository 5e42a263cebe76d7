"""CPU limit, memory limit and full disk: applied, restored, and recorded as failed if nothing happened."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from sim.errors import RigError
from sim.faults.cpu_squeeze import CpuSqueeze
from sim.faults.disk_full import LARGEST_BYTES, DiskFull
from sim.faults.memory_squeeze import MemorySqueeze
from sim.history import Outcome
from sim.scenario import ScenarioContext, ServerState
from tests.unit.samples.contexts import StubbornControl, make_context, phases, platform_context

_OK = [("inject", Outcome.OK), ("heal", Outcome.OK)]
_LIMITED = ServerState("running", memory_limit_bytes=2**30, cpu_limit_cores=0.5)


def test_cpu_squeeze_counts_throttled_periods_and_restores_the_limit() -> None:
    control = StubbornControl(states={"redis": _LIMITED})
    context = make_context(control)
    with CpuSqueeze("redis", 0.05).inject(context) as effective:
        assert effective
        assert control.state("redis").cpu_limit_cores == 0.05
        control.throttled = 42
    assert control.state("redis") == _LIMITED
    assert phases(context) == _OK
    assert list(context.history)[-1].detail["throttled_periods"] == 42


def test_memory_squeeze_limits_relative_to_usage_and_restarts_an_oom_killed_server() -> None:
    control = StubbornControl(states={"redis": _LIMITED})
    context = make_context(control)
    with MemorySqueeze("redis", lambda: True, share=1.5).inject(context) as effective:
        assert effective
        assert control.state("redis").memory_limit_bytes == round(1.5 * 2**26)
        control.states["redis"] = ServerState("exited", 137, oom_killed=True, memory_limit_bytes=3)
    assert control.state("redis").state == "running"
    assert control.state("redis").memory_limit_bytes == 2**30
    assert "OOMKilled" in list(context.history)[-1].detail["evidence"]


@pytest.mark.parametrize("refusal", [{"ignores": frozenset({"limit"})}, {"refuses": frozenset({"limit"})}])
def test_memory_limit_that_is_ignored_or_refused_is_recorded_as_failed(refusal: dict[str, frozenset[str]]) -> None:
    """If restoring the limit is refused as well, healing raises an error."""
    control = StubbornControl(states={"redis": _LIMITED}, **refusal)
    context = make_context(control)
    squeeze = MemorySqueeze("redis", lambda: True, ready_deadline_s=1.0)
    if "refuses" in refusal:
        with pytest.raises(RigError, match="did not recover"), squeeze.inject(context) as effective:
            assert not effective
    else:
        with squeeze.inject(context) as effective:
            assert not effective
    assert phases(context)[0] == ("inject", Outcome.FAILED)


class _Disk(StubbornControl):
    """A volume of ``size_kib`` that ``dd`` fills and ``rm`` empties."""

    size_kib = 16_384

    def execute(self, server: str, argv: Sequence[str]) -> tuple[int, str]:
        program = argv[0]
        full = self.log.get(server) == "full"
        if program == "df":
            return (
                0,
                f"Filesystem 1024-blocks Used Available\ntmpfs {self.size_kib} 0 {0 if full else self.size_kib} 0%",
            )
        if program == "dd":
            self.log[server] = "full"
            return 1, "No space left on device"
        if program == "rm":
            self.log[server] = "empty"
            return 0, ""
        return (0, "") if full else (1, "")


def _disk_context(control: StubbornControl) -> ScenarioContext:
    context, _ = platform_context()
    return replace(context, control=control)


def test_disk_full_fills_a_small_volume_and_empties_it_afterwards() -> None:
    control = _Disk()
    context = _disk_context(control)
    with DiskFull("redis").inject(context) as effective:
        assert effective
        assert control.log["redis"] == "full"
    assert control.log["redis"] == "empty"
    assert phases(context) == _OK


def test_disk_full_writes_nothing_to_a_large_volume() -> None:
    """It may be the host's own disk."""
    control = _Disk()
    control.size_kib = LARGEST_BYTES // 1024 + 1
    context = _disk_context(control)
    with DiskFull("redis").inject(context) as effective:
        assert not effective
        assert "redis" not in control.log


def test_disk_full_on_rabbitmq_raises_its_disk_alarm_until_healed() -> None:
    context, platform = platform_context()
    node = "rabbitmq-cluster-server-0"
    with DiskFull(node).inject(context) as effective:
        assert effective
        assert platform.processes[node].disk_full
    assert not platform.processes[node].disk_full
    assert phases(context) == _OK
