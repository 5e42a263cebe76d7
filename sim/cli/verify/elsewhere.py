"""``sim verify`` on a machine where sim's nodes cannot run: the way to a cluster that kind makes."""

from __future__ import annotations

from sim.cluster.control_plane.prerequisites import why_no_nodes
from sim.support.wrapping import wrapped


def kind_commands(command: str) -> str:
    """The commands that run the live steps with kind; empty where sim's nodes can run.

    ``command`` verifies the same manifests.
    """
    if not (why := why_no_nodes()):
        return ""
    lines = (
        wrapped(f"sim's Kubernetes nodes cannot run here: {why}. For steps 3 to 6, use kind:"),
        "  kind create cluster --name sim",
        "  kind load docker-image --name sim IMAGE",
        f"  {command} --context kind-sim --deploy",
        "Load each IMAGE that is in no registry.",
    )
    return "\n".join(lines)
