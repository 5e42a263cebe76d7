"""``sim snapshot save`` pauses the stack while it copies the data; a restored stack has other addresses."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from docker.errors import APIError

from sim.clock import SteppedClock
from sim.documented.backends.preparing import StackOptions
from sim.documented.containers.data.snapshot import save, stack_spec
from sim.errors import BadInput, RigError
from sim.stacks.saved import active_faults
from sim.stacks.saved.snapshot_file import Snapshot, opened
from sim.stacks.saved.state import StackState
from sim.stacks.undo import ActiveFault
from tests.memory.backend import fake_stack
from tests.memory.platform import FakePlatform
from tests.unit.samples.topologies.plan_sample import packaged

_KINDS: Any = frozenset({"redis", "mysql", "rabbitmq", "service"})


class _FakeEngine:
    """A container engine that returns data directories, and records the state of all servers at each copy."""

    def __init__(self, platform: FakePlatform) -> None:
        self.platform = platform
        self.copied: dict[str, set[str]] = {}
        self.fails = False

    def containers(self, **_options: object) -> list[object]:
        """No pause container has exited."""
        return []

    def get_archive(self, container: str, path: str) -> tuple[Iterator[bytes], object]:
        if self.fails:
            raise APIError("disk on fire")
        self.copied[container] = {self.platform.control.state(s.name).state for s in self.platform.plan.servers}
        return iter([path.encode()]), None


@pytest.fixture
def engine() -> _FakeEngine:
    return _FakeEngine(fake_stack(packaged(), StackOptions(kinds=_KINDS), SteppedClock(), 1))


@pytest.fixture
def stack(engine: _FakeEngine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    platform, control = engine.platform, engine.platform.control
    saved = StackState(
        "dev",
        "now",
        kept=True,
        ready=True,
        configuration="",
        topology="",
        plan=platform.plan,
        secrets=platform.secrets,
    )
    given: dict[str, Any] = {
        name: getattr(control, name) for name in ("pause", "unpause", "state", "record_fault", "clear_fault")
    }
    given["states"] = lambda: {s.name: control.state(s.name).state for s in platform.plan.servers}
    return SimpleNamespace(
        id="dev",
        plan=platform.plan,
        saved=saved,
        clock=SteppedClock(),
        engine=SimpleNamespace(client=SimpleNamespace(api=engine), **given),
        servers=SimpleNamespace(
            cache=lambda: SimpleNamespace(save=lambda: None), connector=SimpleNamespace(execute=lambda *_: (0, "3\n"))
        ),
    )


def test_data_directories_are_copied_while_all_servers_are_paused(
    stack: Any, engine: _FakeEngine, tmp_path: Path
) -> None:
    save(stack, tmp_path / "s")
    assert len(engine.copied) == len([s for s in stack.plan.servers if s.data_path]) > 3
    assert all(states == {"paused"} for states in engine.copied.values())
    assert set(stack.engine.states().values()) == {"running"}
    assert engine.platform.control.active_faults == []


def test_failed_copy_leaves_a_running_stack_and_no_file(stack: Any, engine: _FakeEngine, tmp_path: Path) -> None:
    engine.fails = True
    with pytest.raises(RigError, match="could not be copied"):
        save(stack, tmp_path / "s")
    assert set(stack.engine.states().values()) == {"running"}
    assert not (tmp_path / "s").exists()


@pytest.mark.parametrize("answer", [(0, "2\n"), (69, "Error: unable to perform an operation on node")])
def test_nothing_is_copied_unless_every_broker_node_wrote_its_queues(
    stack: Any, engine: _FakeEngine, tmp_path: Path, answer: tuple[int, str]
) -> None:
    stack.servers.connector.execute = lambda *_: answer
    with pytest.raises(RigError, match="Not all 3 broker nodes"):
        save(stack, tmp_path / "s")
    assert not engine.copied
    assert not (tmp_path / "s").exists()


def test_stack_with_a_stopped_server_or_an_active_fault_is_not_saved(
    stack: Any, engine: _FakeEngine, tmp_path: Path
) -> None:
    engine.platform.control.kill("redis")
    with pytest.raises(BadInput, match=r"redis \(exited\)"):
        save(stack, tmp_path / "s")
    engine.platform.control.start("redis")
    active_faults.record("dev", ActiveFault("latency", ("redis",), (), "now", by_hand=True))
    with pytest.raises(BadInput, match="latency"):
        save(stack, tmp_path / "s")


def test_restored_stack_has_the_same_servers_and_secrets_in_another_subnet(stack: Any, tmp_path: Path) -> None:
    save(stack, tmp_path / "s")
    with opened(tmp_path / "s") as file:
        found = Snapshot(file)
        order = stack_spec(found, "again", found.state.stack.plan)
        moved = order.plan_on("10.213.7.0/24")
    assert order.secrets == stack.saved.secrets
    assert "192.0.2." not in repr(moved)
    assert [s.name for s in moved.servers] == [s.name for s in stack.plan.servers]
    assert {s.address.rpartition(".")[0] for s in moved.servers} == {"10.213.7"}
    assert all(server.persistent for server in moved.servers if server.data_path)
