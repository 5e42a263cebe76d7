"""Starts a new stack of real servers for a ``with`` block, and removes or keeps it afterwards."""

from __future__ import annotations

import hashlib
import json
import random
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from secrets import token_hex
from typing import TYPE_CHECKING

from sim.documented.containers.balancer import start_balancer, wait_for_balancer
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.containers.stack import DocumentedStack, pod_settings
from sim.documented.containers.startup import Progress, Starter
from sim.engine.network.subnets import choose_subnet
from sim.engine.tunnel.route import open_route
from sim.errors import BadInput, RigError, SimError, Unreachable
from sim.stacks.owning import watched_ownership
from sim.stacks.saved import cluster_state, freshness, secrets, state
from sim.stacks.saved.state import StackState
from sim.stacks.sweeping import sweep
from sim.stacks.watchdog import WatchdogHandle
from sim.support.hints import for_stack
from sim.support.waiting import poll
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker

_SUBNET_ATTEMPTS = 3
_RECORDING_DEADLINE_S = 60.0


@dataclass(frozen=True, slots=True)
class StackSpec:
    """What to start. ``plan_on`` creates the plan for a chosen subnet; ``topology`` is the topology file's text.

    A restored stack brings its ``secrets``, and puts its data in place ``before_start``. A stack that the user's
    programs connect to has a ``load_balancer`` for RabbitMQ.
    """

    name: str
    topology: str
    plan_on: Callable[[str], Plan]
    enforce_limits: bool = True
    enforce_policies: bool = True
    secrets: Mapping[str, str] | None = None
    before_start: Callable[[DocumentedStack], None] | None = None
    load_balancer: bool = False

    def configuration(self, plan: Plan) -> str:
        """A hash that is equal for two specs that would start the same stack. ``plan`` is this spec's on any subnet."""
        images = [server.image.digest for server in plan.servers]
        policies = repr(plan.policies) if self.enforce_policies else ""
        if plan.audit_policies:
            policies = f"audited: {policies}"
        names = [server.name for server in plan.servers]
        identity = json.dumps([self.topology, plan.environment, names, images, self.enforce_limits, policies])
        return hashlib.sha256(identity.encode()).hexdigest()[:16]


@contextmanager
def start_stack(
    client: docker.DockerClient, spec: StackSpec, progress: Progress, *, keep_on_failure: bool = False
) -> Iterator[DocumentedStack]:
    """Starts a stack, and removes it at the end of the block unless ``stack.keep`` was set.

    If startup fails, the partial stack is removed, or kept for inspection with ``keep_on_failure``. If this process
    dies, the watchdog removes it.
    """
    stack_id = spec.name or token_hex(4)
    if stack_id in state.remembered():
        raise BadInput(f"Stack {stack_id!r} exists.", next_step=f"sim down --stack {stack_id}, or another name")
    cluster_state.require_no_cluster(stack_id)
    with watched_ownership(client, stack_id) as watchdog:
        stack: DocumentedStack | None = None
        try:
            stack = _create(client, spec, stack_id)
            if spec.before_start is not None:
                spec.before_start(stack)
            with _with_usable_hint(stack_id, kept=keep_on_failure):
                _start_servers(stack, progress)
            yield stack
        except BaseException:
            if stack is not None and keep_on_failure:
                stack.keep = True
            raise
        finally:
            _keep_or_remove(client, stack_id, watchdog, keep=stack is not None and stack.keep)


@contextmanager
def _with_usable_hint(stack_id: str, *, kept: bool) -> Iterator[None]:
    """Adds the stack's name to the command that an error suggests; if the stack is removed, says how to keep it."""
    try:
        yield
    except SimError as error:
        hint = for_stack(error.next_step, stack_id)
        needs_stack = hint != error.next_step
        if needs_stack and not kept:
            hint = "again with --keep-on-failure, to look inside"
        error.next_step = hint
        raise


def _create(client: docker.DockerClient, spec: StackSpec, stack_id: str) -> DocumentedStack:
    """Creates the stack's saved state, pod network and load balancer. It starts no server."""
    saved = _create_network(client, spec, stack_id)
    if spec.load_balancer:
        saved = replace(saved, plan=start_balancer(client, stack_id, saved.plan))
        state.save(saved)
    return DocumentedStack(saved, PodEngine(client, saved.plan, pod_settings(saved)))


def _create_network(client: docker.DockerClient, spec: StackSpec, stack_id: str) -> StackState:
    """Plans the stack on a free subnet and creates its network. Tries another if a second stack took the same one."""
    for attempt in range(1, _SUBNET_ATTEMPTS + 1):
        saved = _save_new_state(client, spec, stack_id)
        try:
            PodEngine(client, saved.plan, pod_settings(saved)).create_network()
        except RigError:
            if attempt == _SUBNET_ATTEMPTS:
                raise
        else:
            return saved
    raise AssertionError("unreachable: the last attempt returns or raises")


def _save_new_state(client: docker.DockerClient, spec: StackSpec, stack_id: str) -> StackState:
    """Chooses a subnet, and saves the plan for it together with the stack's secrets."""
    plan = spec.plan_on(choose_subnet(client, random.SystemRandom()))
    plan = replace(plan, source_address=open_route(client).source_address)  # a snapshot has another engine's
    saved = StackState(
        id=stack_id,
        created_at=datetime.now(UTC).isoformat(timespec="seconds"),
        kept=False,
        ready=False,
        configuration=spec.configuration(plan),
        topology=spec.topology,
        plan=plan,
        secrets=spec.secrets or secrets.stack_secrets(plan),
        enforce_limits=spec.enforce_limits,
        enforce_policies=spec.enforce_policies,
    )
    state.save(saved)
    state.save_authority(saved)
    return saved


def _start_servers(stack: DocumentedStack, progress: Progress) -> None:
    """Starts all servers, waits until they are ready, and records their initial contents for a reset."""
    cores = stack.machine().cpus
    starter = Starter(stack.engine, stack.clock, stack.probe, stack.set_up, progress, stack.engine.cancel, cores)
    spans = starter.start_all(stack.plan)
    stack.engine.write_pod_names()
    stack.wait_for_cluster()
    wait_for_balancer(stack.id, stack.saved.plan, stack.clock)
    record_baseline(stack)
    stack.saved = replace(stack.saved, spans=spans, ready=True)
    state.save(stack.saved)


def record_baseline(stack: DocumentedStack, baseline: str = "") -> None:
    """Records what the servers hold now as the state that a reset restores."""
    # On a busy machine one read can time out although its server is ready.
    contents = poll(
        stack.record_contents,
        stack.clock,
        deadline_s=_RECORDING_DEADLINE_S,
        retry=Unreachable,
    )
    freshness.save(stack.id, contents, baseline)


def _keep_or_remove(client: docker.DockerClient, stack_id: str, watchdog: WatchdogHandle, *, keep: bool) -> None:
    """Removes or keeps the stack, then releases the watchdog. If this is interrupted, the watchdog takes over."""
    if keep:
        state.mark(stack_id, kept=True)
    else:
        sweep(client, stack_id)
    watchdog.release()
