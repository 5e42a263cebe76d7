"""Which image of the local engine a node gets for a reference."""

from __future__ import annotations

import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from docker.errors import APIError, DockerException
from requests.exceptions import RequestException

from sim.cluster.cluster import Cluster
from sim.cluster.documented_images import resolve_documented
from sim.cluster.drilled import STAND_IN, is_stand_in
from sim.cluster.nodes.configuration import PAUSE
from sim.cluster.shared.limits import PYTHON_IMAGE
from sim.engine.connection import no_answer
from sim.engine.images.layers import exported
from sim.engine.images.reference import repository_of, short_reference
from sim.topology.load import load_topology, parse_topology
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class NodeImage:
    """The image that a node pulls for a reference.

    ``manifest`` is a digest in the registry. ``replacement``: what runs in place of an image that sim knows.
    """

    manifest: str
    replacement: ResolvedImage | None = None


def prepare_for_nodes(client: docker.DockerClient, reference: str, say: Callable[[str], None]) -> None:
    """Does the slow part of :meth:`NodeImages.find` for a new cluster, before that is there. Raises RigError."""
    known = None if is_stand_in(reference) else resolve_documented(client, load_topology(), reference, say)
    if found := _id(client, known.reference if known else reference):
        exported(client, found)


class NodeImages:
    """Safe to share between threads."""

    def __init__(self, client: docker.DockerClient, cluster: Cluster, say: Callable[[str], None]) -> None:
        self._client = client
        self._cluster = cluster
        self._say = say
        self._topology = parse_topology(cluster.topology, "the cluster's topology")
        self._resolved: dict[str, ResolvedImage | None] = {}
        self._resolving: dict[str, threading.Lock] = {}

    def find(self, reference: str) -> NodeImage | None:
        """Returns the image for that reference.

        None if the engine does not have it and sim cannot build it. Raises RigError when a build fails.
        """
        name = short_reference(reference)
        if repository_of(name) in {STAND_IN, repository_of(PAUSE)}:
            return self._local(self._cluster.pause_image)
        with self._resolving.setdefault(name, threading.Lock()):
            known = self._resolved.get(name)
            if name not in self._resolved or (known and _id(self._client, known.reference) is None):
                known = resolve_documented(self._client, self._topology, reference, self._say, self._cluster)
                self._resolved[name] = known
        if known:
            return self._local(known.reference, known)
        return self._local(reference) or (self._local(self._cluster.tools_image) if name == PYTHON_IMAGE else None)

    def _local(self, reference: str, replacement: ResolvedImage | None = None) -> NodeImage | None:
        found = _id(self._client, reference)
        return NodeImage(exported(self._client, found), replacement) if found else None


def _id(client: docker.DockerClient, reference: str) -> str | None:
    try:
        return str(client.api.inspect_image(reference)["Id"])
    except APIError:  # also a reference that is none
        return None
    except (DockerException, RequestException) as error:
        raise no_answer(error) from error
