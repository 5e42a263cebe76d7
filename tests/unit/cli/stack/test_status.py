"""What ``sim status`` says below its table about servers that are down on purpose."""

from __future__ import annotations

import pytest

from sim.cli.stack.status_view import fault_warnings
from sim.stacks.saved import active_faults
from sim.stacks.undo import ActiveFault


def test_service_replaced_by_sim_dev_is_not_called_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    faults = (ActiveFault(active_faults.DEV, ("orders-service",), (), ""), ActiveFault("pause", ("redis",), (), ""))
    monkeypatch.setattr(active_faults, "load", lambda _stack_id: faults)
    replaced, paused = fault_warnings("no-such-stack")
    assert replaced.startswith("A local process stands in for orders-service (sim dev). End it with Ctrl-C")
    assert paused == "Active fault: pause of redis. Heal it: sim fault heal --all --stack no-such-stack"
