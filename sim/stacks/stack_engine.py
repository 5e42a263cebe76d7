"""What commands and undo steps can do to the pods of every stack."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Sequence

from sim.engine.host import load as host_load
from sim.engine.host_facts import HostLoad
from sim.stacks.saved import active_faults
from sim.stacks.stack_containers import StackContainers
from sim.stacks.undo import ActiveFault


class StackEngine(StackContainers):
    """Each ``server`` is a name from the stack's plan."""

    def host(self) -> HostLoad | None:
        return host_load(self._client)

    def record_fault(self, fault: ActiveFault) -> None:
        active_faults.record(self.stack_id, fault)

    def clear_fault(self, fault: ActiveFault) -> None:
        active_faults.clear(self.stack_id, fault)

    def release(self) -> None:
        """Ends what this process has started in the stack's pods."""

    @abstractmethod
    def ready(self, server: str) -> bool: ...
    @abstractmethod
    def in_network(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]: ...
    @abstractmethod
    def remove(self, server: str) -> None: ...
    @abstractmethod
    def renew(self, server: str) -> None: ...
    @abstractmethod
    def replace(self, server: str, image: str) -> None: ...
    @abstractmethod
    def restore_access(self, server: str, arguments: Sequence[str]) -> None: ...
