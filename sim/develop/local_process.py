"""Prepares a workload's place for a process on this machine: its traffic, its variables and its mounted files."""

from __future__ import annotations

import glob
import secrets
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from sim.cluster.inspection.written_files import NodeContainer
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.files import NodeFiles
from sim.cluster.nodes.pods import container_id
from sim.cluster.pods.view import main_container, main_status
from sim.cluster.resources import CONFIG_MAPS, SECRETS, Object
from sim.develop.relay_pods import live_controller, roll_out_relay, wait_for_relays
from sim.develop.stack import ManifestStack
from sim.develop.variables import with_local_paths
from sim.engine.connection import connect
from sim.errors import BadInput
from sim.manifests.discover.model import Workload
from sim.stacks.development.guard import start_guard
from sim.stacks.development.local_service import LocalProgramSettings, free_port, relay_command, replaced
from sim.stacks.development.tunnels import open_tunnels
from sim.stacks.saved import state
from sim.stacks.undo import UndoStep
from sim.support.locks import try_lock_file
from sim.topology.plan.model import ServerSpec
from sim.verify.cluster.view import CONTROLLERS

_TUNNEL_PORT = 61999
_OF_THIS_MACHINE = frozenset({"PATH", "HOME"})
_COPIED_VOLUMES = frozenset({"configMap", "secret", "projected", "downwardAPI", "emptyDir"})
"""An emptyDir has the configuration that init containers generate."""
_MAX_FILE_BYTES = 16 * 2**20
_MAX_DEPTH = 8
_READ_TIMEOUT_S = 60.0


def require_replaceable(stack: ManifestStack, name: str) -> None:
    """Raises BadInput."""
    workload = stack.workload_called(name)
    step = f"sim env {name}, and start your program with those variables"
    if server := stack.workloads.main_server(workload):
        raise BadInput(f"{name} is a server ({server.kind}), not your application.", next_step="sim status")
    if workload.runs_to_completion:
        raise BadInput(f"{name} runs to completion, so it has no pod to stand in for.", next_step=step)
    if workload.created_for or workload.id.kind not in CONTROLLERS:
        raise BadInput(f"{name} is not a Deployment, StatefulSet or DaemonSet of your manifests.", next_step=step)


@contextmanager
def place_of(
    stack: ManifestStack, pods: Sequence[ServerSpec], port: int | None, say: Callable[[str], None]
) -> Iterator[LocalProgramSettings]:
    """Relays replace the pods first: they have the variables and files also of a program that crashes."""
    workload, api, token = stack.workload_called(pods[0].name), stack.running.api, secrets.token_hex(16)
    names = [pod.name for pod in pods]
    with ExitStack() as undo:
        ports = {inside: _claim_port(stack, inside, undo) for inside in _own_ports(stack, workload, pods[0])}
        if port and ports:
            ports[next(iter(ports))] = port
        roll_out = partial(roll_out_relay, api, workload, relay_command("serve", token, _TUNNEL_PORT, *ports))
        say(f"stopping the pods of {pods[0].app}")
        undo.enter_context(replaced(stack, names, [UndoStep("renew", names[0])], roll_out))
        wait_for_relays(api, workload)
        stack.follow_pods()
        for name in names:
            undo.enter_context(open_tunnels(partial(stack.engine.endpoint_at, name, _TUNNEL_PORT), token, ports))
        folder = Path(undo.enter_context(tempfile.TemporaryDirectory(prefix="sim-dev-")))
        undo.callback(start_guard('rm -rf -- "$1"', str(folder)).communicate, b"\n")
        variables = _copy_settings(stack, workload, pods[0], folder, say)
        main_port = next(iter(ports.values()), port)
        if main_port:
            variables |= dict.fromkeys(("PORT", "HTTP_PORT"), str(main_port))
        for inside, local in list(ports.items())[1:]:
            variables[f"PORT_{inside}"] = str(local)
            say(f"its port {inside} leads to 127.0.0.1:{local} ($PORT_{inside})")
        yield LocalProgramSettings(variables | {"SIM_FILES": str(folder)}, main_port)


def _own_ports(stack: ManifestStack, workload: Workload, pod: ServerSpec) -> list[int]:
    others = (each for each in workload.containers if each.name != pod.facts["container"])
    of_sidecars = {port for each in others for port in each.ports}
    return [port for port in stack.workloads.ports(workload) if port not in of_sidecars]


def _claim_port(stack: ManifestStack, inside: int, undo: ExitStack) -> int:
    """The pod's own number, for programs that have it in their configuration; another if that is taken.

    The process of another ``sim dev`` may not listen yet, so a lock decides between the two.
    """
    claim = undo.enter_context((state.folder(stack.id) / f"dev-port-{inside}.lock").open("w"))
    if not try_lock_file(claim):
        return free_port()
    return free_port(inside)


def _copy_settings(
    stack: ManifestStack, workload: Workload, pod: ServerSpec, folder: Path, say: Callable[[str], None]
) -> dict[str, str]:
    """Writes the mounted files below ``folder``, and returns the variables."""
    template = live_controller(stack.running.api, workload)["spec"]["template"]  # admission adds a token to the pods
    container, local = main_container(template, pod), stack.variables()
    copied = {volume["name"] for volume in template["spec"].get("volumes", ()) if _COPIED_VOLUMES & volume.keys()}
    mounts = {str(Path("/", each["mountPath"])): each["name"] for each in container.get("volumeMounts", ())}
    files = _read_files(stack, pod, [path for path, volume in mounts.items() if volume in copied])
    for path, volume in mounts.items():
        if path not in files:
            _below(folder, path).mkdir(parents=True, exist_ok=True)
        if volume not in copied:
            local.warnings.append(f"the volume at {path} is not copied: the process has an empty, temporary folder")
    for path, content in files.items():
        _below(folder, path).parent.mkdir(parents=True, exist_ok=True)
        _below(folder, path).touch(mode=0o700)  # it may be a script, or a key that must be private
        _below(folder, path).write_bytes(local.file_of(workload, content, mounts, folder))
        if len(content) == _MAX_FILE_BYTES:
            local.warnings.append(f"only the first {_MAX_FILE_BYTES >> 20} MiB of {path} are copied")
    declared = set(_declared_variables(stack, workload, container)) - _OF_THIS_MACHINE
    texts = {name: text for name, text in stack.engine.variables(pod.name).items() if name in declared}
    variables = local.rewritten(workload, texts)
    for warning in dict.fromkeys(local.warnings):
        say(f"warning: {warning}")
    if mounts:
        say(f"its mounted files are in {folder} ($SIM_FILES)")
    return {name: with_local_paths(text, mounts, folder) for name, text in variables.items()}


def _below(folder: Path, path: str) -> Path:
    if ".." in Path(path).parts:
        raise BadInput(f"The mounted path {path!r} contains '..'.", next_step="write its mountPath without it")
    return folder / path.lstrip("/")


def _read_files(stack: ManifestStack, pod: ServerSpec, mounts: Sequence[str]) -> Mapping[str, bytes]:
    """From the node, which can read them whatever their mode. Names that begin with ``..`` are the kubelet's."""
    live = stack.engine.pods.of(pod.name)
    directories = [glob.escape(path) + "/*" * depth for path in mounts for depth in range(_MAX_DEPTH)]
    patterns = [*directories, *(f"{directory}/.[!.]*" for directory in directories)]
    container = NodeContainer(live["spec"]["nodeName"], container_id(main_status(live, pod)))
    reader = NodeFiles(Nodes(connect(), stack.running.cluster).output_of)
    return reader.match_files(container, patterns, _MAX_FILE_BYTES, _READ_TIMEOUT_S)


def _declared_variables(stack: ManifestStack, workload: Workload, container: Object) -> Iterator[str]:
    """The pod also has those of the relay's image, and the kubelet's with addresses in the cluster."""
    yield from (variable["name"] for variable in container.get("env", ()))
    for source in container.get("envFrom", ()):
        resource, field = (SECRETS, "secretRef") if "secretRef" in source else (CONFIG_MAPS, "configMapRef")
        found = stack.running.api.get(resource, workload.namespace, source[field]["name"]) or {}
        yield from (source.get("prefix", "") + key for key in found.get("data", ()))
