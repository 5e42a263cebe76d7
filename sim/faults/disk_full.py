"""Disk full: the volume that a server writes to has no space left.

Uses two bounded methods, never the host's own disk. A volume of limited size is filled completely. A RabbitMQ node gets
a free-disk limit above the available space, which raises its documented disk alarm (section 6, ``disk_free_limit``).
Elsewhere the fault has no effect and reports why.
"""

from __future__ import annotations

from dataclasses import dataclass

from sim.errors import RigError
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep

LARGEST_BYTES = 2 * 2**30
"""A larger volume is not filled: it may be the host's disk."""

_FILLER = "sim-disk-full"
_NO_ROOM_KIB = 64
_ALARM_SET, _ALARM_CLEARED = "disk resource limit alarm set", "disk resource limit alarm cleared"
_EXABYTE = str(10**18)


@dataclass(frozen=True, slots=True)
class DiskFull:
    target: str
    name: str = "disk full"

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        spec = context.plan.server(self.target)
        if spec.kind == "rabbitmq":
            return self._alarmed(context)
        return self._filled(context, spec.data_path or "/")

    def _alarmed(self, context: ScenarioContext) -> ActiveFaultHandle:
        # Restores the limit found before the fault, even when it differs from the documented one.
        found = context.servers.broker().thresholds().get(self.target, {}).get("disk_free_limit.relative", 1.0)
        limit = ("rabbitmqctl", "set_disk_free_limit")
        undo_steps = (UndoStep("inside", self.target, (*limit, "mem_relative", str(found))),)
        sets: list[int] = []

        def alarm(control: Control) -> None:
            sets.append(control.logs(self.target).count(_ALARM_SET))
            code, output = control.execute(self.target, (*limit, _EXABYTE))
            if code != 0:
                raise RigError(f"{self.target} did not accept the disk limit.", evidence=output[-300:])

        def alarmed(control: Control) -> EffectCheck:
            logs = control.logs(self.target)
            seen = logs.count(_ALARM_SET) > sets[0]
            return EffectCheck(seen, f"its log {'says' if seen else 'does not say'}: {_ALARM_SET}")

        def cleared(control: Control) -> EffectCheck:
            logs = control.logs(self.target)
            seen = logs.rfind(_ALARM_CLEARED) > logs.rfind(_ALARM_SET) or logs.count(_ALARM_SET) == 0
            return EffectCheck(seen, f"its log {'says' if seen else 'does not say'}: {_ALARM_CLEARED}")

        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(alarm, alarmed, 30.0),
            heal_by(undo_steps, cleared, 60.0),
            undo_steps,
        )

    def _filled(self, context: ScenarioContext, path: str) -> ActiveFaultHandle:
        filler = f"{path.rstrip('/')}/{_FILLER}"
        undo_steps = (UndoStep("inside", self.target, ("rm", "-f", filler)),)

        def fill(control: Control) -> None:
            size_kib, _ = self._room_kib(control, path)
            if size_kib * 1024 > LARGEST_BYTES:
                raise RigError(
                    f"The volume of {self.target} is not filled: {path} lies on {size_kib / 2**20:.1f} GiB, which may "
                    "be the host's own disk.",
                    next_step=f"a volume of at most {LARGEST_BYTES // 2**30} GiB",
                )
            # dd ends when the volume is full
            control.execute(self.target, ("dd", "if=/dev/zero", f"of={filler}", "bs=4k"))

        def full(control: Control) -> EffectCheck:
            size_kib, free_kib = self._room_kib(control, path)
            return EffectCheck(free_kib < _NO_ROOM_KIB, f"{free_kib} of {size_kib} KiB free under {path}")

        def roomy(control: Control) -> EffectCheck:
            size_kib, free_kib = self._room_kib(control, path)
            code, _ = control.execute(self.target, ("test", "-e", filler))
            return EffectCheck(code != 0, f"{free_kib} of {size_kib} KiB free under {path}")

        return fault_handle(
            context, self.name, self.target, FaultStep(fill, full), heal_by(undo_steps, roomy), undo_steps
        )

    def _room_kib(self, control: Control, path: str) -> tuple[int, int]:
        """(size, free space) of the file system under ``path``, in KiB."""
        code, output = control.execute(self.target, ("df", "-Pk", path))
        fields = output.splitlines()[-1].split() if output else []
        if code != 0 or len(fields) < 4 or not fields[1].isdigit():
            raise RigError(f"{self.target} does not report its free disk space.", evidence=output[-200:])
        return int(fields[1]), int(fields[3])
