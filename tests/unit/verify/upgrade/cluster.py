"""Two versions of a shop on clusters in memory, for the real upgrade drill to run on."""

from __future__ import annotations

import copy
import itertools
import json
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.cluster.api import NOT_FOUND, ApiResponse
from sim.cluster.drilled import Provided
from sim.cluster.inspection.health import holds_updates_back
from sim.cluster.probing.http_clients import RequestOutcome
from sim.cluster.resources import CONFIG_MAPS, NAMESPACES, NETWORK_POLICIES, PODS, SECRETS, SERVICES, Resource, name_of
from sim.errors import Refused, Unreachable
from sim.history import Outcome
from sim.load.pacing import Progress
from sim.load.writing import put
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Step, StepRun
from sim.servers.discovered.login import Login
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.cluster.server_access import login_to
from sim.verify.cluster.view import CONTROLLERS, owner_of
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.operators.preparation import operators_under_way
from sim.verify.events import operations as ops
from sim.verify.events.upgrade import UpgradeBegan
from sim.verify.observers.http import http_requests
from sim.verify.observers.servers import ledgers
from sim.verify.options import LiveOptions
from sim.verify.supplied.model import Supplies
from sim.verify.upgrade import drill, rehearsal
from sim.verify.upgrade.sides import Upgrade
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, made, seen

CRASHES = "shop/crashes:2"
ANSWERS_500 = "shop/500:2"
ANSWERS_404 = "shop/404:2"
UNAVAILABLE = "mysql:8.0-private"
"""Images. A pod of any other becomes Ready, and answers 200."""
_PVCS = Resource("v1", "persistentvolumeclaims", "PersistentVolumeClaim")
_SERVED = (*CONTROLLERS.values(), CONFIG_MAPS, NAMESPACES, NETWORK_POLICIES, SECRETS, SERVICES, _PVCS)
_BY_KIND = {resource.kind: resource for resource in _SERVED}
_GAVE_UP = {"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded", "message": ""}
_CRASHING = {"name": "main", "ready": False, "restartCount": 5, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}


def database(name: str = "db", image: str = "mysql:8.0", pvc: str = "data", password: str = "first-7c1f") -> Object:  # noqa: S107
    """Without a ``pvc``, its data goes with its pod."""
    volume = {"persistentVolumeClaim": {"claimName": pvc}} if pvc else {"emptyDir": {}}
    return deployment(
        name,
        image,
        pod={"volumes": [{"name": "data", **volume}]},
        env=env(MYSQL_USER="app", MYSQL_PASSWORD=password, MYSQL_DATABASE="shop"),
        volumeMounts=[{"name": "data", "mountPath": "/var/lib/mysql"}],
    )


def hook(name: str, when: str, image: str = "shop/app:1") -> Object:
    job = made("Job", name, "batch/v1", spec={"template": deployment(name, image)["spec"]["template"]})
    job["metadata"]["annotations"] = {"helm.sh/hook": when}
    return job


def with_spec(manifest: Object, **fields: object) -> Object:
    return manifest | {"spec": manifest["spec"] | fields}


@dataclass
class _DataDirectory:
    """Like MySQL's, it keeps the password with which it was initialised."""

    password: str
    ledgers: dict[str, dict[str, bool]] = field(default_factory=lambda: defaultdict(dict))


@dataclass
class Cluster(Sample):
    """It stores what it is sent, and its controllers replace their pods at once.

    ``changes``: verb, kind and name of each. ``rejects``: the status for some of those.
    """

    shared: bool = False
    home: str = "sim"
    changes: list[str] = field(default_factory=list)
    rejects: dict[str, str] = field(default_factory=dict)
    is_server_silent: Callable[[], bool] = lambda: False
    directories: dict[str, _DataDirectory] = field(default_factory=dict)
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def request(self, method, path, body=None, parameters=(), **_options) -> ApiResponse:
        """Discovery, creation and server-side apply."""
        if method == "GET":
            answer = {"resources": [{"name": kind.plural, "kind": kind.kind, "namespaced": True} for kind in _SERVED]}
        elif method == "POST":
            answer = self.create(_BY_KIND[body["kind"]], body)
        else:
            self._note("dry-run" if "dryRun" in parameters else "apply", body["kind"], name_of(body))
            answer = {"metadata": {"managedFields": []}}
        return ApiResponse(b"" if path.endswith("/log") else json.dumps(answer).encode(), {})

    def get(self, resource, namespace, name) -> Object | None:
        return self.store(resource).get(namespace, name)

    def create(self, resource, manifest) -> Object:
        self._note("create", resource.kind, name_of(manifest))
        live = _merged(manifest, {"metadata": {"uid": str(next(self._numbers)), "generation": 1}})
        if resource == SERVICES:
            live["spec"]["clusterIP"] = "192.0.2.10"
        return self._reconcile(resource, live, replaces_pods=True)

    apply = create

    def patch(self, resource, namespace, name, change) -> Object:
        old = self.get(resource, namespace, name)
        if old is None:
            raise Refused("It does not exist.", NOT_FOUND)
        self._note("patch", resource.kind, name)
        live = _merged(old, change)
        live["metadata"]["generation"] += 1
        replaces_pods = "template" in change.get("spec", {}) and not holds_updates_back(live)
        return self._reconcile(resource, live, replaces_pods=replaces_pods)

    def delete(self, resource, namespace, name, _options=None) -> None:
        if live := self.get(resource, namespace, name):
            self._note("delete", resource.kind, name)
            self.store(resource).update("DELETED", live)
        self._delete_pods(resource.kind, name)

    def refusal(self, _address, _port) -> str:
        return ""

    def pods_of(self, kind: str, name: str) -> list[Object]:
        return [pod for pod in self.items(PODS) if owner_of(pod) == (kind, name)]

    def ledger(self, login: Login, name: str) -> dict[str, bool]:
        pods = self.pods_of("Deployment", login.server)
        if not pods or self.is_server_silent():
            raise Unreachable("The connection timed out.")
        spec = pods[0]["spec"]
        volume = spec["volumes"][0].get("persistentVolumeClaim", {}).get("claimName", name_of(pods[0]))
        variables = {variable["name"]: variable["value"] for variable in spec["containers"][0]["env"]}
        directory = self.directories.setdefault(volume, _DataDirectory(variables["MYSQL_PASSWORD"]))
        if login.account.password.text != directory.password:
            raise Refused("Access denied.", "1045")
        return directory.ledgers[name]

    def answers(self, clients, clock) -> list[RequestOutcome]:
        """A Service's address answers 200."""
        images = {pod["status"]["podIP"]: _image_of(pod) for pod in self.items(PODS)}
        answers = []
        for number, client in enumerate(clients):
            status = {ANSWERS_500: 500, ANSWERS_404: 404}.get(images.get(client.address), 200)
            answers += [
                RequestOutcome(number, request, clock.now_s(), 0.0, status, "", kept_alive=False, retried=False)
                for request in range(len(client.requests))
            ]
        return answers

    def _note(self, *words: str) -> None:
        change = " ".join(words)
        if change in self.rejects:
            raise Refused(
                "Rejected.", self.rejects[change], evidence='spec: Invalid value: "s3cr3t": field is immutable'
            )
        self.changes.append(change)

    def _reconcile(self, resource: Resource, live: Object, *, replaces_pods: bool) -> Object:
        if resource.kind in CONTROLLERS:
            wanted = live["spec"].get("replicas", 1)
            crashes = _image_of(live["spec"]["template"]) == CRASHES
            live["status"] = dict.fromkeys(("replicas", "updatedReplicas", "availableReplicas"), wanted)
            live["status"]["observedGeneration"] = live["metadata"]["generation"]
            if resource.kind == "Job":
                live["status"]["conditions"] = [_GAVE_UP if crashes else {"type": "Complete", "status": "True"}]
            if replaces_pods:
                self._delete_pods(resource.kind, name_of(live))
                status = {"conditions": [], "containerStatuses": [_CRASHING]} if crashes else {}
                for _ in range(wanted):
                    self.put(PODS, pod_of(live, next(self._numbers), **status))
        self.put(resource, live)
        return live

    def _delete_pods(self, kind: str, name: str) -> None:
        for pod in self.pods_of(kind, name):
            self.store(PODS).update("DELETED", pod)


def _image_of(pod: Object) -> str:
    return pod["spec"]["containers"][0]["image"]


def _merged(old: Object, patch: Object) -> Object:
    merged = copy.deepcopy(old)
    for key, value in patch.items():
        merged[key] = _merged(merged.get(key, {}), value) if isinstance(value, dict) else value
    return {key: value for key, value in merged.items() if value is not None}


@dataclass
class _Store:
    inventory: Callable[[], dict[str, bool]]

    def write(self, entry: str) -> OperationResult:
        try:
            self.inventory()[entry] = True
        except (Refused, Unreachable) as error:
            return OperationResult(entry, Outcome.FAILED, error.what)
        return OperationResult(entry, Outcome.OK)

    def clear(self) -> None:
        self.inventory().clear()

    def close(self) -> None:
        """There is no connection."""


@contextmanager
def _writing(recorder, entries, open_store) -> Iterator[Progress]:
    """Writes 15 entries before the block and 2 after it: a thread could not keep pace with the simulated time."""
    progress = Progress(recorder.clock.now_s())
    store = open_store()

    def write(numbers: range) -> None:
        for number in numbers:
            if put(recorder, entries, store, entries.id(0, number), 0.0):
                progress.confirmed_sent_s.append(recorder.clock.now_s())
            recorder.clock.sleep_s(0.2)

    write(range(15))
    yield progress
    write(range(15, 17))


def _supply(inventory: Inventory) -> Supply:
    images = {workload.containers[0].image for workload in inventory.workloads}
    return Supply(images=dict.fromkeys(images, Provided()) | {UNAVAILABLE: None})


def _deploy(objects: Sequence[Object], cluster: Cluster, folder: Path, drill: str = ops.UPGRADE) -> Verification:
    """One side after its steps."""
    inventory = inventory_of(*objects)
    adapted = adapt(inventory, _supply(inventory))
    cluster.create(NAMESPACES, {"metadata": {"name": "shop"}})
    for manifest in adapted.objects.values():
        cluster.create(_BY_KIND[manifest["kind"]], manifest)
    cluster.changes.clear()
    platform = replace(cluster.run(), inventory=inventory, provided=adapted.provided, applied=adapted.objects)
    history = platform.recorder.history
    for service in inventory.services:
        port = service.ports[0].number
        history.append(seen(ops.SERVICE_PORT, str(service.id), part=ops.STARTS, port=port, message="", stand_in=False))
    unit = SimpleNamespace(name="shop", inventory=inventory, manifests=SimpleNamespace(is_whole=True, manifests={}))
    state = RunState(
        supplies=[(unit, Supplies())],
        clock=platform.recorder.clock,
        is_deployed=True,
        opened={deployed: platform, operators_under_way: {}},
        evidence=lambda: VerifyEvidence(list(history), inventory, None),
    )
    return Verification(
        units=[unit],
        steps=(Step.SURVIVES,),
        folder=folder,
        options=LiveOptions(drills=(drill,)),
        server=None,
        topology=None,
        environment="production",
        documented=lambda _: None,
        hooks=Hooks(on_progress=lambda _: None),
        state=state,
    )


class Sides:
    """``cluster`` has the old version, and is upgraded. The new version has started on an empty one."""

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        folder: Path,
        old: Sequence[Object],
        new: Sequence[Object],
        *,
        is_proof: bool = False,
        drill_name: str = ops.UPGRADE,
    ) -> None:
        self.cluster = Cluster()
        self.upgrade = Upgrade(
            _deploy(new, Cluster(time=self.cluster.time), folder, drill_name),
            _deploy(old, self.cluster, folder),
            None,
            is_proof,
        )
        self.history = self.upgrade.new.once(deployed).recorder.history

        def log_in(platform, *arguments, **options):
            return lambda name: platform.cluster.ledger(login_to(platform, *arguments, **options), name)

        access = SimpleNamespace(open=lambda login, name: _Store(lambda: login(name)))
        monkeypatch.setattr(ledgers, "login_to", log_in)
        monkeypatch.setattr(ledgers, "access_to", lambda _server: access)
        monkeypatch.setattr(http_requests, "all_answers", Cluster.answers)
        monkeypatch.setattr(http_requests, "answers_of", lambda *_: ())
        monkeypatch.setattr(drill, "writing", _writing)
        monkeypatch.setattr(rehearsal, "supply_for", lambda _context, _cluster, inventory: _supply(inventory))

    @property
    def began(self) -> UpgradeBegan | None:
        return UpgradeBegan.first_in(self.upgrade._attempt.history)

    def step(self) -> StepRun:
        """Runs the drill, and returns step 5."""
        self.upgrade.run_control()
        self.upgrade.run_on(self.upgrade.old)
        self.upgrade.finish()
        return self.upgrade.added_to(StepRun(Step.SURVIVES, (), 0.0))

    def run(self) -> list[Result]:
        """Runs the drill, which must end without an error, and returns its own results."""
        results = self.step().results
        assert self.upgrade._unfinished == [], self.upgrade._unfinished[0].message
        return [result for result in results if result.rule.name.startswith(("upgrade-", "rollback-"))]
