"""Answers the nodes' pulls, and tells each waiting pod in an Event what it gets, or why it gets nothing."""

from __future__ import annotations

import logging

from sim.cluster.agent_context import AgentContext
from sim.cluster.drilled import STAND_IN
from sim.cluster.events import Events
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.images import NodeImages
from sim.cluster.nodes.registry import DIGEST_TAG, registry_handler, serve_in_folder
from sim.cluster.nodes.registry_tunnel import serve_through_tunnel
from sim.cluster.nodes.shared_layers import SharedLayers
from sim.cluster.resources import PODS, Object
from sim.engine.images.reference import short_reference
from sim.errors import SimError

_log = logging.getLogger(__name__)


def serve_pulls(context: AgentContext, events: Events) -> None:
    images = NodeImages(context.engine, context.cluster, _log.info)
    pods = context.cache.store(PODS)

    def tell(reference: str, kind: str, reason: str, message: str) -> None:
        for pod in pods.objects():
            if pod["status"].get("phase") == "Pending" and short_reference(reference) in _images_of(pod):
                events.record(pod, kind, reason, f'Image "{short_reference(reference)}" {message}')

    def manifest_of(reference: str) -> str | None:
        try:
            found = images.find(reference)
        except SimError as error:
            tell(reference, "Warning", "ImageMissing", f"is not available: {error.what} {error.evidence}")
            raise
        if found is None:
            advice = f"docker pull or docker build it, or use the image {STAND_IN}"
            tell(reference, "Warning", "ImageMissing", f"is not in the local engine: {advice}")
        elif used := found.replacement:
            about = f"runs as {used.reference}, {used.software} {used.version}; {used.reason}"
            tell(reference, "Normal", "ImageReplaced", about.removesuffix("; "))
        return found.manifest if found else None

    layers = SharedLayers(Nodes(context.engine, context.cluster).run, context.cluster.nodes)
    handler = registry_handler(manifest_of, layers.before_pull)
    if context.cluster.publishes_ports:
        serve_through_tunnel(context.engine, context.cluster, handler)
    else:
        serve_in_folder(context.cluster.folder / "registry", handler)


def _images_of(pod: Object) -> set[str]:
    containers = (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"])
    return {short_reference(container["image"]).replace(f":{DIGEST_TAG}", "@sha256:") for container in containers}
