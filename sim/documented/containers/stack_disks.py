"""A power loss for the volumes of a stack's servers; see :class:`sim.stacks.power_loss.VolatileDisks`.

A container's volumes cannot be changed. So each server is stopped, and a second container of it runs on the disk, among
the processes of the disk's container. If sim dies, both end and remove themselves, and the server only has to start.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from docker.errors import DockerException
from docker.types import DriverConfig, Mount

from sim.documented.containers.pod.pod_containers import PodContainers
from sim.engine import labels
from sim.engine.connection import engine_message
from sim.errors import RigError
from sim.stacks.loop_disks.disk import LoopDisk, Volume, at_once, cut_power, restore_volumes
from sim.stacks.power_loss import Canary, NoDiskError
from sim.stacks.stack_containers import StackContainers
from sim.topology.plan.model import ServerSpec


class StackDisks:
    def __init__(self, stack: StackContainers, containers: PodContainers, image: str) -> None:
        self._stack, self._containers, self._image = stack, containers, image
        self._disks: dict[str, LoopDisk] = {}

    def move_onto_disks(self, servers: Sequence[ServerSpec]) -> None:
        """Raises NoDiskError before it has touched a server."""
        at_once(self._create, servers)
        at_once(lambda server: self._stack.stop(server.name), servers)
        at_once(lambda disk: disk.ask("fill"), self._disks.values())
        at_once(self._start, servers)

    def _create(self, server: ServerSpec) -> None:
        if not server.persistent or not server.data_path:
            raise NoDiskError(f"{server.name} has no persistent volume")
        volume = Volume(labels.volume_name(self._stack.stack_id, server.name), server.data_path)
        marks = self._containers.stack_labels()
        self._disks[server.name] = LoopDisk.create(self._stack.client, self._image, marks, volume)

    def _start(self, server: ServerSpec) -> None:
        """The engine mounts the device for as long as the container runs, which cannot outlive the device's owner."""
        disk, marks = self._disks[server.name], self._containers.stack_labels()
        driver = DriverConfig("local", {"type": "ext4", "device": disk.device, "o": "noinit_itable"})
        mount = Mount(server.data_path, None, no_copy=True, labels=marks, driver_config=driver)
        further = {"mounts": [mount], "pid_mode": f"container:{disk.container}", "auto_remove": True}
        try:
            second = self._containers.server(replace(server, persistent=False), labels.ROLE_ON_DISK, further).start()
        except (DockerException, OSError) as error:
            raise RigError(f"{server.name} did not start on sim's disk.", evidence=engine_message(error)) from error
        self._stack.substitutes[server.name] = second.get_wrapped_container().id

    def sync(self) -> None:
        at_once(lambda disk: disk.ask("sync"), self._disks.values())

    def cut(self, now_s: Callable[[], float]) -> float:
        try:
            return cut_power(list(self._disks.values()), now_s)
        finally:
            self._forget_substitutes()

    def restore(self) -> Canary:
        return restore_volumes(list(self._disks.values()))

    def _forget_substitutes(self) -> None:
        for server in self._disks:
            self._stack.substitutes.pop(server, None)

    def close(self) -> None:
        self._forget_substitutes()
        disks, self._disks = self._disks, {}
        at_once(LoopDisk.close, disks.values())
        for server in disks:
            name = f"{labels.container_name(self._stack.stack_id, server)}.{labels.ROLE_ON_DISK}"
            with suppress(DockerException, OSError):  # only one that never started is still there
                self._stack.client.api.remove_container(name, v=True, force=True)
