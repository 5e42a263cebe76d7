"""What depends on the order of a start, which Kubernetes does not keep: Jobs without patience, and circular waits."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.dependencies import dependencies, named_in, probe_text, reachable, with_scripts
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import Result, Rule, Severity, Step
from sim.support.wording import listed
from sim.topology.object_id import ObjectId

GIVES_UP = Rule(
    "job-gives-up",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job fails permanently if it starts before its server",
    promise="Jobs wait for their servers to start",
    finds="Step 1 warns of a Job that needs a server, and neither waits for it nor retries. It is an error if the "
    "Job fails without its server in the `cold-start` drill and completes with it; for a Helm hook, a warning.",
    reason="On a first installation everything starts at once. Nothing reruns a failed Job, so the migration or "
    "setup never happens.",
    mend="Have it wait for the server, in its script or an init container, or raise backoffLimit.",
)
DEADLOCK = Rule(
    "start-up-deadlock",
    Step.ACCEPTED,
    Severity.WARNING,
    "Workloads wait for each other to start",
    promise="Everything starts in any order",
    finds="Step 1 warns of workloads whose init containers or probes wait for each other. It is an error if they "
    "stay down after the `cold-start` drill.",
    reason="Rolling updates work while one of them is running. Once both have stopped, or on a new cluster, neither "
    "becomes Ready.",
    mend="Remove the wait from the init container or readinessProbe of one of them, and have it connect later.",
)
_WAITS = re.compile(r"\b(?:until|while|for|sleep|dockerize)\b|wait|retr(?:y|ies)", re.IGNORECASE)
_LOOPS = re.compile(r"\b(?:until|while)\b|\bwait-for")
_LOOP_CONDITION = re.compile(r"\b(?:until|while !)\s[^\n;]*")
_FEW_RETRIES = 1
_ARGO = "argocd.argoproj.io/"


def is_ordered(job: ObjectId, servers: Collection[ObjectId], inventory: Inventory) -> bool:
    """Whether Argo CD starts the Job only once these servers are healthy."""

    def annotation(known: ObjectId, name: str) -> str:
        return str(at(inventory.objects[known], "metadata", "annotations", _ARGO + name) or "")

    def wave(known: ObjectId) -> int:
        written = annotation(known, "sync-wave").strip()
        return int(written) if re.fullmatch(r"-?[0-9]{1,9}", written) else 0

    return "PostSync" in annotation(job, "hook") or all(wave(job) > wave(each) for each in servers)


def predict_jobs_giving_up(inventory: Inventory) -> Iterator[Result]:
    jobs = [each for each in inventory.workloads if each.id.kind == "Job" and _is_impatient(each, inventory)]
    named, servers = dependencies(inventory) if jobs else {}, {each.workload.id for each in inventory.servers}
    for job in jobs:
        if (needed := named[job.id] & servers) and not is_ordered(job.id, needed, inventory):
            limit = at(inventory.objects[job.id], "spec", "backoffLimit")
            yield GIVES_UP.failed(
                job.id,
                f"it needs {listed(each.name for each in needed)}, is not seen to wait, and has backoffLimit {limit}",
                place=inventory.locate(job.id, "spec", "backoffLimit"),
            )


def _is_impatient(job: Workload, inventory: Inventory) -> bool:
    """``helm --wait`` holds a hook back, and a suspended Job is started by hand."""
    written = inventory.objects[job.id]
    limit = at(written, "spec", "backoffLimit")
    if at(written, "metadata", "annotations", "helm.sh/hook") or at(written, "spec", "suspend"):
        return False
    texts = (
        text
        for each in job.containers
        for text in (each.command_line, *each.variables, *(file.text or "" for file in each.files.values()))
    )
    waits = any(each.init for each in job.containers) or any(map(_WAITS.search, texts))
    return isinstance(limit, int) and limit <= _FEW_RETRIES and not waits


def predict_deadlocks(inventory: Inventory) -> Iterator[Result]:
    edges = {str(each.id): sorted(map(str, _awaited(each, inventory))) for each in inventory.workloads}
    names = {str(each.id): each.name for each in inventory.workloads}
    for workload in (each for each in inventory.workloads if edges[str(each.id)]):
        subject = str(workload.id)
        if others := [each for each in reachable(subject, edges) - {subject} if subject in reachable(each, edges)]:
            yield DEADLOCK.failed(
                subject,
                f"it becomes Ready only after {listed(names[each] for each in others)}, which waits for it",
                place=inventory.locate(workload.id, *workload.path),
            )


def _awaited(workload: Workload, inventory: Inventory) -> set[ObjectId]:
    """A Service's name resolves without any pod, and one that publishes unready pods leads to them all the same."""
    found = set[ObjectId]()
    for container in workload.containers:
        script = with_scripts(container.command_line, container)
        if not container.init:  # without a probe it is Ready while it waits
            is_probed = container.spec.get("readinessProbe") or container.spec.get("startupProbe")
            script = "\n".join(_LOOP_CONDITION.findall(script)) if is_probed else ""
        waits = script if _LOOPS.search(script) and not re.search(r"nslookup|getent|\bdig\b", script) else ""
        text = " ".join([waits, probe_text(container, "readinessProbe"), probe_text(container, "startupProbe")])
        found |= named_in(text, workload, container, inventory) if text.strip() else set()
    early = (
        each for each in inventory.services if at(inventory.objects.get(each.id), "spec", "publishNotReadyAddresses")
    )
    return found and found - {one.id for each in early for one in each.workloads}
