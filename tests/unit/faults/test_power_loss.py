"""Power loss: only the canary shows its effect, and the servers end on their own volumes on every way out."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from sim.errors import RigError
from sim.faults.power_loss import on_volatile_disks
from sim.history import Outcome
from sim.stacks.power_loss import Canary, NoDiskError
from tests.unit.samples.contexts import StubbornControl, make_context

_PROOF = Canary(synced_kept=True, unsynced_kept=False)


@dataclass
class _Disks:
    control: StubbornControl
    canary: Canary
    is_open: bool = True

    def sync(self):
        pass

    def cut(self, now_s):
        return now_s()

    def restore(self):
        return self.canary

    def close(self):
        if self.is_open:
            self.control.kill("redis")
        self.is_open = False


def _context(disks_of):
    class Control(StubbornControl):
        def volatile_disks(self, _servers):
            return disks_of(self)

    return make_context(Control())


@pytest.mark.parametrize(
    "canary", [_PROOF, Canary(synced_kept=True, unsynced_kept=True), Canary(synced_kept=False, unsynced_kept=False)]
)
def test_it_took_effect_only_if_just_the_synced_file_survived(canary):
    context = _context(lambda control: _Disks(control, canary))
    with on_volatile_disks(context, ["redis"], lambda _: True) as fault, fault.inject(context) as effective:
        assert effective is (canary == _PROOF)
    assert [each.outcome for each in context.history] == [Outcome.OK if effective else Outcome.FAILED, Outcome.OK]
    assert context.control.state("redis").state == "running"


def test_an_interrupt_before_the_cut_restarts_the_server_on_its_volume():
    context = _context(lambda control: _Disks(control, _PROOF))
    with pytest.raises(KeyboardInterrupt), on_volatile_disks(context, ["redis"], lambda _: True) as fault:
        raise KeyboardInterrupt
    assert (fault.disks.is_open, context.control.state("redis").state) == (False, "running")


def test_a_host_without_loop_devices_says_so():
    def refuse(_):
        raise NoDiskError("no loop device")

    with pytest.raises(RigError, match="No power loss: no loop device"):
        on_volatile_disks(_context(refuse), ["redis"], lambda _: True).__enter__()
