"""More pods of a Deployment on a real engine: they come, are let in, are measured, and leave nothing behind."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from sim.documented.containers.stack import DocumentedStack
from sim.engine import labels
from sim.errors import Unreachable
from sim.stacks.network.policy_enforcement import MISSING
from sim.stacks.saved import active_faults
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import kept_stack
from tests.docker.readiness import is_ready

STACK = "replicas-test"
APP = "redis"


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """A cache alone, up for this module, in a state folder of its own."""
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", APP) as found:
        yield found


def _containers(stack: DocumentedStack) -> set[str]:
    found = stack.engine.client.api.containers(all=True, filters={"label": f"{labels.STACK}={STACK}"})
    return {name.lstrip("/") for c in found for name in c["Names"]}


def _until_ready(stack: DocumentedStack, pod: str) -> None:
    ends_s = time.monotonic() + DEADLINE_S
    while not stack.control.ready(pod):
        assert time.monotonic() < ends_s, stack.logs(pod)
        time.sleep(0.1)


def test_pods_come_and_go(stack: DocumentedStack) -> None:
    """Three are reserved, two are made and answer; one goes, then whatever is left; the first stays as it was."""
    before = _containers(stack)
    names = stack.control.reserve_pods(APP, 3)
    assert names == (APP, f"{APP}-1", f"{APP}-2")
    try:
        assert not stack.control.ready(names[1])
        for pod in names[1:]:
            stack.control.add(pod)
        for pod in names:
            _until_ready(stack, pod)
        first, again = (stack.control.usage(names[1]) for _ in range(2))
        assert 0 < first.cpu_s <= again.cpu_s
        assert first.memory_bytes > 0
        stack.control.remove(names[2])
        assert stack.control.state(names[2]).state == "missing"
        with pytest.raises(Unreachable):
            stack.control.usage(names[2])
    finally:
        stack.control.release_pods(APP)
    assert _containers(stack) == before
    assert is_ready(stack, APP)


def test_a_name_can_be_used_again(stack: DocumentedStack) -> None:
    """A replica that went may come back: another container, counted from nothing."""
    name = stack.control.reserve_pods(APP, 2)[1]
    try:
        stack.control.add(name)
        _until_ready(stack, name)
        first = stack.control.state(name).pid
        stack.control.remove(name)
        stack.control.add(name)
        _until_ready(stack, name)
        assert stack.control.state(name).pid != first
        assert stack.control.usage(name).cpu_s > 0
    finally:
        stack.control.release_pods(APP)


def test_more_pods_leave_the_policies_as_they_were_found(stack: DocumentedStack) -> None:
    """Deleted ones are not put back on the way, and what was in force is so again once the pods are gone."""
    networking = stack.engine.networking
    assert networking.changed_pods() == {}
    assert stack.control.in_network(APP, ("nft", "delete", "table", "inet", "sim_policy"))[0] == 0
    try:
        stack.control.reserve_pods(APP, 2)
        assert active_faults.load(STACK), "whoever finds the stack after a rig that died puts them back"
        stack.control.release_pods(APP)
        assert networking.changed_pods() == {APP: MISSING}
        assert active_faults.load(STACK) == ()
    finally:
        networking.restore()
