"""The images that really run: a tag says nothing of a rebuilt image, or of the build that sim runs in its place."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from docker.errors import APIError, DockerException
from requests import RequestException

from sim.cluster.documented_images import resolve_documented
from sim.cluster.drilled import is_stand_in
from sim.cluster.shared.limits import PYTHON_IMAGE
from sim.engine.connection import connect, no_answer
from sim.engine.images.reference import short_reference
from sim.topology.load import read_topology_file


def image_ids(references: Iterable[str], say: Callable[[str], None]) -> dict[str, str]:
    """What sim's own nodes run for each; empty for the stand-in. It needs no cluster. Raises SimError."""
    client = connect()
    topology = read_topology_file(None).topology

    def id_of(reference: str) -> str:
        if not reference or is_stand_in(reference):
            return ""
        if known := resolve_documented(client, topology, reference, say):
            return known.digest
        try:
            return str(client.api.inspect_image(reference)["Id"])
        except APIError:  # also a reference that is none
            return PYTHON_IMAGE if short_reference(reference) == PYTHON_IMAGE else ""  # sim's tools run for that
        except (DockerException, RequestException) as error:
            raise no_answer(error) from error

    return {reference: id_of(reference) for reference in set(references)}
