"""The documented platform's own manifests, which ``sim render`` writes and ``sim verify`` compares others with."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path

from sim.cli.terminal.spinner import say
from sim.documented.backends.preparing import StackOptions, on_single_servers, planner
from sim.documented.render.documented import documented_images
from sim.topology.load import read_topology_file
from sim.topology.plan.model import Plan

ANY_SUBNET = "10.0.0.0/24"
ANY_REPOSITORY = "https://git.example.com/platform.git"


def kustomize_files(
    topology_path: Path | None, repository: str = ANY_REPOSITORY
) -> tuple[Mapping[str, str], Sequence[Plan]]:
    """The manifests by file name, and the plan of each environment."""
    from sim.documented.render.kustomize.tree import kustomize_tree  # noqa: PLC0415 - the largest of them, and rarely asked for

    document = on_single_servers(read_topology_file(topology_path), say)
    topology = document.topology
    images = documented_images(topology)
    plans = [planner(document, StackOptions(topology_path, name), images)(ANY_SUBNET) for name in topology.environments]
    return kustomize_tree(plans, topology, repository), plans
