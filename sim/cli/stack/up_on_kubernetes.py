"""``sim up --on kubernetes``: raises the platform on a cluster, which is started first unless it is up."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import click

from sim.cli.stack.status_view import print_secrets, server_lines, status_document
from sim.cli.stack.welcome import SecureAddress
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.cluster.cluster import DEFAULT_ID
from sim.cluster.lifecycle import ClusterSpec, open_cluster, open_with_real_nodes, resume_cluster, start_cluster
from sim.cluster.operators.real.installing import installed_operators
from sim.cluster.operators.traefik import traefik_location
from sim.cluster.ports.local_ports import local_port
from sim.cluster.resources import SERVICES
from sim.cluster.running import RunningCluster
from sim.documented.backends.preparing import StackOptions
from sim.documented.kubernetes.deploying import deploy_platform, heal_platform, open_platform, platform_manifests
from sim.documented.kubernetes.planning import check_options, checked_plan, prepare_plan
from sim.documented.kubernetes.risks import data_at_risk
from sim.documented.kubernetes.stack import ClusterStack, load_platform
from sim.engine.connection import connect
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, BadInput, SimError
from sim.stacks.saved import cluster_state, state
from sim.topology.load import TopologyFile, same_platform
from sim.topology.plan.model import Plan

if TYPE_CHECKING:
    import docker

_HTTPS = 443


def up_on_kubernetes(
    document: TopologyFile, options: StackOptions, *, keep_on_failure: bool, yes: bool, as_json: bool
) -> int:
    """Returns the exit code."""
    check_options(options)
    planned = checked_plan(document, options)
    name = options.name or DEFAULT_ID
    if cluster_state.is_kept(name):
        _require_same(open_cluster(name), document, options, planned)
    client = connect()
    with spinner("getting the images"):
        plan_on = prepare_plan(client, document, options, say)
    with _cluster(client, ClusterSpec(name, document.text)) as running:
        plan = plan_on(running.cluster.subnet)
        earlier = load_platform(running.cluster)
        running.keep = running.keep or keep_on_failure
        if earlier is not None and earlier.state.ready:
            present = open_platform(client, running)
            heal_platform(present)
            risks = data_at_risk(present, platform_manifests(present.cluster, plan).objects)
            require_consent("Applying the overlay again", risks, yes=yes)
        say(f"applying the overlay {plan.environment}")
        try:
            with startup_progress(tuple(server.name for server in plan.servers)) as progress:
                stack = deploy_platform(client, running, plan, options.images, progress)
        except SimError:
            if running.keep:
                say(f"kept: cluster {name} (sim cluster kubeconfig --stack {name}; sim cluster down --stack {name})")
            raise
        running.keep = True
    return print_platform(stack, as_json=as_json)


def status_on_kubernetes(cluster_id: str, *, as_json: bool, secrets: bool) -> int:
    """Prints ``sim status`` of the platform on a cluster; returns the exit code."""
    stack = open_platform(connect(), open_with_real_nodes(cluster_id, say))
    if not secrets:
        return print_platform(stack, as_json=as_json)
    print_secrets(stack.secrets, as_json=as_json)
    return EXIT_PASS


def print_platform(stack: ClusterStack, *, as_json: bool) -> int:
    """Returns the exit code."""
    with spinner("probing the servers"):
        rows = stack.rows()
    shop = _shop(stack)
    kubeconfig = str(stack.cluster.running.cluster.kubeconfig)
    status = status_document(stack.saved, rows)
    if as_json:
        https = {"https": {"url": shop.url, "resolve": shop.resolve, "authority": str(shop.authority)}} if shop else {}
        click.echo(json.dumps(status | {"on": "kubernetes", "next": {"kubeconfig": kubeconfig, **https}}, indent=2))
    else:
        named = f"--stack {stack.id}"
        real = ", ".join(installed_operators(stack.cluster.api))
        exceptions = f", except for {real}" if real else ""
        lines = [
            f"cluster {stack.id}: {status['state']} ({status['environment']}, {status['namespace']})",
            *server_lines(stack.saved, rows, addresses=True),
            f"The control plane and the nodes are real; the operators are stand-ins{exceptions}.",
            *(shop.lines("/api/products?limit=3" if stack.plan.of_kind("service") else "/health") if shop else ()),
            "Ports        on the pods' own addresses, which only this machine reaches",
            f"Scenarios    sim run PATTERN {named}",
            f"Credentials  sim status {named} --secrets",
            f"Remove it    sim cluster down {named}",
            f"export KUBECONFIG={shlex.quote(kubeconfig)}",
        ]
        click.echo("\n".join(lines))
    return EXIT_PASS if status["state"] == "ready" else EXIT_UNKNOWN


def _shop(stack: ClusterStack) -> SecureAddress | None:
    name, namespace = traefik_location(stack.cluster.document.topology)
    service = stack.cluster.api.get(SERVICES, namespace, name)
    port = local_port(service, _HTTPS) if service else None
    ingress = stack.plan.of_kind("traefik")
    return SecureAddress(ingress[0].facts["host"], port, state.authority_file(stack.id)) if ingress and port else None


@contextmanager
def _cluster(client: docker.DockerClient, spec: ClusterSpec) -> Iterator[RunningCluster]:
    with ExitStack() as held:
        with spinner(f"starting cluster {spec.name}"):
            if cluster_state.is_kept(spec.name):
                held.enter_context(state.ownership(spec.name))
                running = open_cluster(spec.name)
                say(f"already up: cluster {spec.name}")
                resume_cluster(client, running, say)
            else:
                running = held.enter_context(start_cluster(client, spec, say))
        yield running


def _require_same(running: RunningCluster, document: TopologyFile, options: StackOptions, planned: Plan) -> None:
    """Checks that the cluster has the requested topology and platform. Raises BadInput."""
    cluster = running.cluster
    earlier = load_platform(running.cluster)
    same = earlier is None or (
        (earlier.images, earlier.state.plan.environment) == (options.images, planned.environment)
        and {server.name for server in earlier.state.plan.servers} == {server.name for server in planned.servers}
    )
    if not (same and same_platform(cluster.topology, document.text)):
        raise BadInput(
            f"Cluster {cluster.id!r} is up with another {'topology' if same else 'configuration of the platform'}.",
            next_step=f"another --stack name; or sim cluster down --stack {cluster.id}, which deletes its data",
        )
