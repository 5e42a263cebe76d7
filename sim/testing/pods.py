"""What a test does in a pod, on either kind of stack: it tries a connection, and runs a command."""

from __future__ import annotations

import json
import threading
from collections.abc import Sequence
from concurrent.futures import Future

from sim.develop.opening import runs_manifests
from sim.errors import BadInput, RigError, Unreachable
from sim.stacks.live_stack import LiveStack
from sim.stacks.network.prober import PROGRAM
from sim.stacks.probing.model import NODE, Reach
from sim.stacks.stack_engine import StackEngine
from sim.support.redaction import GATE
from sim.testing.answers import CommandResult, Connection
from sim.topology.plan.model import ServerSpec


def try_connection(
    stack: LiveStack, source: ServerSpec, target: ServerSpec, port: int | str | None, timeout_s: float
) -> Connection:
    """Only a port that accepts connections in its own pod, where no policy applies, can be found blocked."""
    number = _port_number(target, port)
    address = _address_of(stack, target)
    # A first attempt may go unanswered on a busy machine.
    if _connects(stack, source, address, number, timeout_s):
        return Connection.OPEN
    if not _connects(stack, target, address, number, timeout_s):
        return Connection.CLOSED
    return Connection.OPEN if _connects(stack, source, address, number, timeout_s) else Connection.BLOCKED


def _port_number(target: ServerSpec, port: int | str | None) -> int:
    if type(port) is int and 0 < port < 2**16:
        return port
    for declared in target.ports:
        if port in (None, declared.name):
            return declared.number
    known = [f"port={each.number} ({each.name})" for each in target.ports]
    what = f"{target.app} declares no port." if port is None else f"{target.app} has no port {port!r}."
    raise BadInput(what, next_step=", ".join(known) or "port=NUMBER")


def _address_of(stack: LiveStack, target: ServerSpec) -> str:
    if not runs_manifests(stack):
        return stack.plan.server(target.pod).address
    if not (address := stack.engine.pods.of(target.name)["status"].get("podIP")):
        raise Unreachable(f"The pod of {target.name} has no address yet.", next_step="sim status")
    return str(address)


def _connects(stack: LiveStack, source: ServerSpec, address: str, port: int, timeout_s: float) -> bool:
    """Runs sim's own prober in the pod's network namespace, so the pod's image needs no program."""
    request = {"op": "probe", "edges": [(NODE, address, "TCP", port, None)], "timeout_s": timeout_s}
    code, output = stack.engine.in_network(source.pod, ("python3", *PROGRAM), json.dumps(request))
    try:
        ((reach, _elapsed_ms, evidence),) = json.loads(output)["answers"]
    except (ValueError, KeyError, TypeError):
        reach, evidence = Reach.PROBER_FAILED, f"exit code {code}: {output[-200:]}"
    if reach == Reach.PROBER_FAILED:
        raise RigError(f"No connection could be tried from {source.name}.", evidence=evidence, next_step="sim doctor")
    return bool(reach == Reach.CONNECTED)


def run_command(engine: StackEngine, pod: ServerSpec, words: Sequence[str], timeout_s: float) -> CommandResult:
    """Neither the engine nor the API server can end a command, so one that takes too long is left running."""
    if (state := engine.state(pod.name).state) != "running":
        raise Unreachable(f"{pod.name} cannot run a command: its container is {state}.", next_step="heal its fault")
    finished: Future[tuple[int, str]] = Future()

    def execute() -> None:
        try:
            finished.set_result(engine.execute(pod.name, words))
        except Exception as error:  # noqa: BLE001 - raised again in the caller's thread
            finished.set_exception(error)

    threading.Thread(target=execute, name=f"command in {pod.name}", daemon=True).start()
    try:
        exit_code, output = finished.result(timeout_s)
    except TimeoutError:
        raise RigError(
            f"{words[0]} has not ended in {pod.name} within {timeout_s:g} s, and still runs.",
            next_step="a larger timeout_s",
        ) from None
    return CommandResult(exit_code, GATE.redact(output))
