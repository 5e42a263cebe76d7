"""Decides with kubectl and HTTP alone whether a deployment works: it writes, replaces every pod, and reads."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial

from sim.errors import RigError
from tests.bench.mistakes.applications import APPLICATIONS, Manifest, healthy_manifests, password, workloads_in
from tests.bench.mistakes.browser import has_list
from tests.bench.mistakes.cluster import SharedCluster
from tests.bench.mistakes.sample import Candidate, Decision, Outcome

_WRITES_IN_A_ROW = 5
_CRASHES_OF_A_LOOP = 3
_EXIT_CODES_AFTER_A_PROBE = {0, 137, 143}
"""A liveness probe may fail only because of the other deployments, so these get the full wait."""
_REJECTIONS = ("is invalid", "(Invalid)", "(BadRequest)", "error validating data")


class _BrokenError(Exception):
    """Its text is the evidence."""


@dataclass(slots=True)
class Visit:
    """One candidate's time on the cluster. Its methods raise RigError if they cannot tell."""

    cluster: SharedCluster
    candidate: Candidate
    _acknowledged: list[str] = field(default_factory=list)
    _replaced: set[str] = field(default_factory=set)
    _restarted: set[str] = field(default_factory=set)

    def rejection(self) -> str:
        """Why the API server does not accept the changed object; empty if it does."""
        healthy = healthy_manifests(self.candidate.application)
        for manifest in self.candidate.manifests:
            if manifest not in healthy:
                metadata = manifest["metadata"] | {"namespace": "default"}
                done = self.cluster.create([manifest | {"metadata": metadata}], "--dry-run=server")
                if any(words in done.stderr for words in _REJECTIONS):
                    return " ".join(done.stderr.split())[:300]
        return ""

    def decide(self) -> Decision:
        with self._deployed():
            try:
                self._use()
            except _BrokenError as error:
                # A container without a probe is Ready between its crashes.
                is_ready = not self._unready_pods() and not any(status["restartCount"] for status in self._containers())
                when = "after every pod was replaced" if self._replaced else "from the start"
                outcome = Outcome.BROKEN_READY if is_ready else Outcome.BROKEN_NOT_READY
                return Decision(outcome, f"{when}: {error}", never_worked=not self._replaced)
        if self._restarted:
            return Decision(Outcome.UNDECIDED, f"it worked, but {', '.join(sorted(self._restarted))} restarted")
        return Decision(Outcome.HARMLESS, f"all {len(self._acknowledged)} writes were read")

    def _use(self) -> None:
        self._await_readiness()
        self._write_and_read()
        self._replaced = {pod["metadata"]["uid"] for pod in self._pods()}
        self.cluster.kubectl("delete", "pods", "--all", "--wait=false", "-n", self.candidate.name)
        self._await_deletion()
        self._await_readiness()
        self._write_and_read()

    def _write_and_read(self) -> None:
        """Writes some more, and reads all that was ever acknowledged."""
        application = APPLICATIONS[self.candidate.application]
        service = (application.service, application.port)
        self._require(partial(self._write, service))
        if application.public_path:
            service = routed_to(self.candidate.manifests, application.public_path)
            if service is None:
                raise _BrokenError(f"the Ingress leads {application.public_path} to no port of a Service")
        if has_list(self.candidate.application):
            self._require(partial(self._read_page, service))
        if application.results_in:
            self._require(self._read_results)

    @contextmanager
    def _deployed(self) -> Iterator[None]:
        # The cluster has no such kind, and generates the values of an ExternalSecret.
        manifests = [manifest for manifest in self.candidate.deployable() if manifest["kind"] != "SecretStore"]
        try:
            done = self.cluster.create(manifests)
            if done.returncode:
                raise RigError("kubectl create has failed.", evidence=done.stderr[-300:])
            yield
        finally:
            if not self.cluster.closed.is_set():
                self.cluster.kubectl("delete", "namespace", self.candidate.name, "--wait=false")

    def _await_deletion(self) -> None:
        def old_pod() -> str:
            return next(
                (pod["metadata"]["name"] for pod in self._pods() if pod["metadata"]["uid"] in self._replaced), ""
            )

        # A grace period alone is as long as one wait.
        if all(self.cluster.lasting_failure(old_pod, max_pause_s=1) for _ in range(3)):
            raise RigError(f"The deleted pod {old_pod()} is still there.")

    def _await_readiness(self) -> None:
        """A healthy broker can take longer than one wait to start, so a container that still runs gets a second."""
        try:
            self._require(self._unready_pods, max_pause_s=1)
        except _BrokenError:
            if self._restarted or not all("running" in status["state"] for status in self._containers()):
                raise
            self._require(self._unready_pods, max_pause_s=1)

    def _require(self, attempt: Callable[[], str], max_pause_s: float = 8) -> None:
        def unless_crashing() -> str:
            failure = attempt()
            self._note_restarts()
            return failure

        if failure := self.cluster.lasting_failure(unless_crashing, max_pause_s):
            raise _BrokenError(failure)

    def _note_restarts(self) -> None:
        """Ends the visit at a crash loop, which would take the others' CPU for the rest of a wait."""
        for status in self._containers():
            if ended := status["lastState"].get("terminated"):
                self._restarted.add(status["name"])
                has_crashed = ended["exitCode"] not in _EXIT_CODES_AFTER_A_PROBE or ended["reason"] == "OOMKilled"
                if has_crashed and status["restartCount"] >= _CRASHES_OF_A_LOOP:
                    raise _BrokenError(f"{status['name']} keeps crashing ({ended['reason']}, code {ended['exitCode']})")

    def _pods(self) -> list[Manifest]:
        return [pod for pod in self.cluster.pods if pod["metadata"]["namespace"] == self.candidate.name]

    def _containers(self) -> Iterator[Manifest]:
        for pod in self._pods():
            yield from pod["status"].get("containerStatuses", ())

    def _unready_pods(self) -> str:
        containers = list(self._containers())
        for status in containers:
            if not status["ready"]:
                state = status["state"].get("waiting", {}).get("reason") or next(iter(status["state"]))
                return f"{status['name']} is not Ready ({state}, {status['restartCount']} restarts)"
        if len(containers) < self.candidate.pod_count:
            return f"only {len(containers)} of {self.candidate.pod_count} pods are on a node"
        return ""

    def _browse(self, service: tuple[str, int], notes: Sequence[str] = ()) -> dict[str, str]:
        name, port = service
        address = f"{name}.{self.candidate.name}:{port}"
        application = self.candidate.application
        return self.cluster.browse(application=application, address=address, password=password(), notes=notes)

    def _write(self, service: tuple[str, int]) -> str:
        notes = [f"note{secrets.token_hex(5).upper()}" for _ in range(_WRITES_IN_A_ROW)]
        failure = self._browse(service, notes).get("failure", "")
        if not failure:
            self._acknowledged += notes
        return failure

    def _read_page(self, service: tuple[str, int]) -> str:
        answer = self._browse(service)
        return answer.get("failure") or self._missing(answer["page"], "the application's list")

    def _read_results(self) -> str:
        application = APPLICATIONS[self.candidate.application]
        healthy = workloads_in(healthy_manifests(self.candidate.application))
        index = [workload["metadata"]["name"] for workload in healthy].index(application.results_in)
        server = workloads_in(self.candidate.manifests)[index]  # the change may have renamed it
        target = f"{server['kind']}/{server['metadata']['name']}"
        script = f"{application.results_command} 2>&1 || echo has-failed"
        output = self.cluster.kubectl("exec", "-n", self.candidate.name, target, "--", "sh", "-c", script)
        if "has-failed" in output:
            return f"the worker's results cannot be read in {target}: {output.splitlines()[0]}"
        return self._missing(output, f"the worker's results in {target}")

    def _missing(self, text: str, where: str) -> str:
        count = sum(note not in text for note in self._acknowledged)
        return f"{count} of {len(self._acknowledged)} acknowledged writes are not in {where}" if count else ""


def routed_to(manifests: Sequence[Manifest], path: str) -> tuple[str, int] | None:
    """The Service and port to which an ingress controller would send the path. The cluster has no such controller."""
    ingress = next(manifest for manifest in manifests if manifest["kind"] == "Ingress")
    (route,) = ingress["spec"]["rules"][0]["http"]["paths"]
    if not f"{path}/".startswith(route["path"].rstrip("/") + "/"):
        return None
    backend = route["backend"]["service"]
    for manifest in manifests:
        if (manifest["kind"], manifest["metadata"]["name"]) == ("Service", backend["name"]):
            for port in manifest["spec"]["ports"]:
                if port.get("name") == backend["port"]["name"]:
                    return backend["name"], port["port"]
    return None
