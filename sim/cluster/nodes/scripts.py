"""The scripts that sim runs on its nodes, and where a node has those that it runs by itself."""

from __future__ import annotations

from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING

from sim.engine.container.copying import copy_into

if TYPE_CHECKING:
    import docker


def read_script(name: str) -> str:
    return files(__package__).joinpath(name).read_text(encoding="utf-8")


@cache
def node_script() -> str:
    """The script whose first argument is a verb."""
    return read_script("copies.sh") + read_script("restarts.sh")


def installed_scripts() -> dict[str, str]:
    """By their paths on a node. With the runtime, since the node's image may be of an earlier release."""
    runtime = files("sim.engine.images").joinpath("recipes/kubernetes-node/guarded-runtime")
    return {
        "/usr/local/lib/sim/node.sh": node_script(),
        "/usr/local/lib/sim/layer.pl": read_script("layer.pl"),
        "/usr/local/bin/guarded-runtime": runtime.read_text(encoding="utf-8"),
    }


def prepare_rescue(client: docker.DockerClient, container: str) -> None:
    """Lets a node that has stopped save its containers' files when it starts. Raises the engine's errors."""
    scripts = {"/usr/local/sbin/kubelet": read_script("kubelet.sh"), **installed_scripts(), "/config/rescue": ""}
    copy_into(client, container, "/", {f".{path}": text.encode() for path, text in scripts.items()}, 0o755)
