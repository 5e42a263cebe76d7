"""Runs ``nft_program`` in the agent where that may enter the pods' namespaces, else in one container that stays."""

from __future__ import annotations

import inspect
import json
import os
import shutil
from collections.abc import Sequence

import docker

from sim.backends.containers.prober import ContainerConnection
from sim.backends.kubernetes.cluster import Cluster
from sim.backends.kubernetes.network import nft_program
from sim.errors import RigError


def can_enter_namespaces() -> bool:
    return os.geteuid() == 0 and all(shutil.which(name, path=nft_program.PATH) for name in ("nft", "nsenter"))


class ContainerWriter:
    """For one thread at a time."""

    def __init__(self, engine: docker.DockerClient, cluster: Cluster) -> None:
        self._engine = engine
        self._cluster = cluster
        self._connection: ContainerConnection | None = None

    def write_all(self, batch: Sequence[nft_program.Write]) -> list[str]:
        """Raises RigError when the container has ended; the next call starts another."""
        if self._connection is None:
            program = ("-S", "-c", inspect.getsource(nft_program))
            self._connection = ContainerConnection(
                self._engine, self._cluster.tools_image, self._cluster.labels(), program
            )
        try:
            self._connection.send(json.dumps(batch).encode() + b"\n")
            answers: list[str] = json.loads(self._connection.receive())
        except (OSError, ValueError) as error:
            self.close()
            raise RigError("The container that loads the pods' rules has ended.", evidence=str(error)[:200]) from error
        return answers

    def close(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None
