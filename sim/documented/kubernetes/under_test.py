"""A running cluster as scenarios get it, and one without the platform as a stack under test."""

from __future__ import annotations

import copy
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from subprocess import CompletedProcess

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.inspection.parts import cluster_parts
from sim.cluster.manifests import ManifestsToApply, identity, read_manifests
from sim.cluster.nodes.power import set_power
from sim.cluster.operators.external_secrets import target_secret
from sim.cluster.operators.monitoring import server_objects
from sim.cluster.operators.objects import secret_values
from sim.cluster.operators.rabbitmq_objects import rabbitmq_objects
from sim.cluster.operators.real.installing import installed, installed_operators
from sim.cluster.operators.real.preparing import for_cluster, prepare, present_image
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.operators.secret_store import NAMESPACE as STORE_NAMESPACE
from sim.cluster.operators.secret_store import entry_name, stored_secrets
from sim.cluster.placement.questions import place
from sim.cluster.ports.published import published_endpoint
from sim.cluster.resources import NAMESPACES, SECRETS, Object, name_of, namespace_of
from sim.cluster.running import RunningCluster
from sim.documented.backends.preparing import StackOptions, complete_plan, on_single_servers, planner
from sim.documented.kubernetes.platform_control import PlatformControl
from sim.documented.render.documented import documented_images
from sim.documented.render.kustomize.layout import Layout
from sim.documented.render.kustomize.tree import kustomize_tree
from sim.documented.servers.clients import LiveServers
from sim.engine.connection import connect
from sim.engine.host import describe
from sim.engine.host_facts import Host
from sim.engine.images.lock import load_lock
from sim.engine.images.store import local_images
from sim.manifests.target.model import Placement, Target
from sim.manifests.target.stripping import in_target
from sim.servers.endpoint import Endpoint
from sim.stacks.reset_report import Reset, Restored
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.support.waiting import poll
from sim.topology.load import TopologyFile
from sim.topology.plan.model import Plan

_TERMINATED_S = 180.0


class ClusterAccess:
    """Implements :class:`.protocol.ClusterUnderTest`. ``images``: deployment → the user's own."""

    def __init__(
        self, running: RunningCluster, document: TopologyFile, images: Mapping[str, str] | None = None
    ) -> None:
        self.running = running
        self.document = document
        self._images = images or {}
        self._layout = Layout.of(document.topology)
        self._built: dict[Path, ManifestsToApply] = {}

    @property
    def api(self) -> KubernetesApi:
        return self.running.api

    def endpoint(self, address: str, port: int) -> Endpoint:
        with closing(connect()) as client:
            return published_endpoint(client, self.running.cluster, address, port)

    @property
    def nodes(self) -> Mapping[str, str]:
        return self.running.cluster.nodes

    @property
    def pause_image(self) -> str:
        return self.running.cluster.pause_image

    def kubectl(self, *arguments: str, stdin: str = "") -> CompletedProcess[str]:
        return self.running.kubectl(*arguments, stdin=stdin)

    @contextmanager
    def powered_off(self, *nodes: str) -> Iterator[None]:
        with ExitStack() as undo:
            for node in nodes:
                undo.callback(set_power, self.running, node, on=True)
                set_power(self.running, node, on=False)
            yield

    @contextmanager
    def real_controller(self, name: str) -> Iterator[bool]:
        client = connect()
        operator = REAL_OPERATORS[name]
        if name in installed_operators(self.api):
            yield True
        elif present_image(operator, load_lock(), local_images(client)):
            with installed(self.api, for_cluster(prepare(client, operator, lambda _: None), self.running.cluster)):
                yield True
        else:
            yield False

    def keys_out_of_date(self, external: Object) -> list[str] | None:
        made = self.api.get(SECRETS, namespace_of(external), external["spec"]["target"].get("name", name_of(external)))
        if made is None:
            return None
        keys = {entry["remoteRef"]["key"] for entry in external["spec"]["data"]}
        wanted = secret_values(target_secret(external, {key: stored_secrets(self.api, key) for key in keys}))
        found = secret_values(made)
        return sorted(key for key in wanted.keys() | found.keys() if wanted.get(key) != found.get(key))

    def store_secret(self, key: str, property_: str, value: str) -> None:
        self.api.patch(SECRETS, STORE_NAMESPACE, entry_name(key), {"stringData": {property_: value}})

    def overlay(self, environment: str) -> Path:
        return self._tree / self._layout.overlays[environment]

    def objects(self, environment: str) -> list[Object]:
        return copy.deepcopy(list(self.manifests(self.overlay(environment)).objects))

    def place(self, environment: str, target: Target) -> Placement:
        objects = [made for found in self.objects(environment) for made in _as_operated(found)]
        return place(target, {in_target(identity(found)): found for found in objects}, say=lambda _: None)

    def applications(self) -> list[Object]:
        file = self._tree / self._layout.manifests["argocd"] / "applications.yaml"
        return copy.deepcopy(list(self.manifests(file).objects)) if file.is_file() else []

    def manifests(self, folder: Path) -> ManifestsToApply:
        """Returns the manifests of a folder in the tree; built once."""
        if folder not in self._built:
            self._built[folder] = read_manifests(folder, self._tree)
        return self._built[folder]

    @cached_property
    def _tree(self) -> Path:
        """Rendered on first use, into the cluster's folder."""
        document = on_single_servers(self.document, lambda _: None)  # such an environment is never raised
        topology, cluster = document.topology, self.running.cluster
        images = {name: image for name, image in documented_images(topology).items() if name not in self._images}
        plans = [
            planner(document, StackOptions(environment=name, images=self._images), images)(cluster.subnet)
            for name in topology.environments
        ]
        folder = cluster.folder / "manifests"
        for name, text in kustomize_tree(plans, topology, str(folder)).items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")
        return folder


def _as_operated(found: Object) -> list[Object]:
    """The object, or what an operator's stand-in would make of it."""
    if found["kind"] == "RabbitmqCluster":
        made = rabbitmq_objects(found, cookie="", login=("", ""))
    elif found["kind"] in {"Prometheus", "Alertmanager"}:
        made = server_objects(found["kind"].lower(), found, arguments=[], files_secret="", read_at_start="")
    else:
        return [found]
    return [each | {"metadata": each["metadata"] | {"namespace": namespace_of(found)}} for each in made]


class BareCluster:
    """A :class:`sim.documented.backends.stack_under_test.StackUnderTest` whose plan has no servers."""

    def __init__(self, access: ClusterAccess, environment: str) -> None:
        client = connect()
        cluster = access.running.cluster
        self.id = cluster.id
        self.cluster = access
        self.secrets: Mapping[str, str] = {}
        self.plan: Plan = replace(
            complete_plan(access.document, environment),
            subnet=cluster.subnet,
            servers=(),
            departures=(),
            cluster_parts=cluster_parts(client),
        )
        self.control = PlatformControl(client, access.running, self.plan, self.secrets)
        self.servers = LiveServers(
            plan=self.plan,
            endpoint=self.control.endpoint,
            secrets={},
            execute=self.control.execute,
            stream=self.control.stream,
        )
        # The agent creates that of the secret store on first use, and again whenever it is deleted.
        self._own_namespaces = self._namespaces() | {STORE_NAMESPACE}

    def unready_servers(self) -> frozenset[str]:
        return frozenset()

    def follow_pods(self) -> None:
        """Nothing to do: no server has a pod."""

    def reset(self) -> Reset:
        """Remove the namespaces that a scenario has left, with all that is in them."""
        began_s = time.monotonic()
        found = self._namespaces() - self._own_namespaces
        for name in found:
            self.cluster.api.delete(NAMESPACES, "", name)
        left = poll(
            lambda: self._namespaces() & found, SystemClock(), deadline_s=_TERMINATED_S, satisfied=lambda now: not now
        )
        part = Restored(
            part="namespaces",
            kind="namespaces",
            found=tuple(sorted(found)),
            left=tuple(sorted(left)),
            removed=len(found - left),
        )
        return Reset((part,), round(time.monotonic() - began_s, 3))

    def _namespaces(self) -> set[str]:
        return {name_of(namespace) for namespace in self.cluster.api.items(NAMESPACES)}

    def rows(self) -> tuple[ServerRow, ...]:
        return ()

    def timeline(self) -> tuple[StartupSpan, ...]:
        return ()

    def logs(self, server: str) -> str:
        return self.control.logs(server)

    def machine(self) -> Host:
        return describe(self.control.client)
