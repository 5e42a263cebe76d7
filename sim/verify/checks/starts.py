"""Step 3: whether each workload became Ready, and each port of each Service leads to a program."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.container import FieldPath, parse_image
from sim.support.wording import counted
from sim.verdict import Fidelity
from sim.verify.checks.contention import shortage_behind
from sim.verify.checks.subjects import (
    FOR_A_STAND_IN,
    Subjects,
    container_named,
    end_of_log,
    is_shared,
    log_lines,
    not_ready_facts,
)
from sim.verify.events import operations as ops

NOT_STARTED = Rule(
    "does-not-start",
    Step.STARTS,
    Severity.ERROR,
    "A workload does not start",
    promise="Workloads start",
    finds="After the manifests are applied, a workload lacks Ready pods or a Job does not complete. The finding has "
    "Kubernetes' reason, such as CrashLoopBackOff, OOMKilled or FailedMount, with the event or the last log lines, "
    "and the fix for that reason.",
    reason="A first installation, or a recovery into a new cluster, fails in the same way. On an existing cluster "
    "the rollout stalls.",
    mend="Check the container's command, env and readinessProbe against the quoted event or log.",
)
CRASHED_FIRST = Rule(
    "server-crashed-at-start",
    Step.STARTS,
    Severity.WARNING,
    "A server crashes once before it starts",
    finds="A database or another recognised server exits with an error, or is OOMKilled, before it becomes Ready.",
    reason="If an init script fails, the restarted server finds a data directory and skips initialisation. It is "
    "then Ready without the rest of its tables and users.",
    mend="Correct the init script or setting in the quoted log; after exit code 137, raise resources.limits.memory.",
)
RESTARTED = Rule(
    "server-restarted",
    Step.STARTS,
    Severity.WARNING,
    "A server crashed before this run",
    finds="With `--context`: a server's pod has a crashed container in its status. The crash may be of any age, so "
    "the finding gives its time.",
    reason="The cause, often a memory limit, is probably still there, and each crash interrupts all of the server's "
    "clients.",
    mend="Read `kubectl logs --previous` for the quoted crash; after OOMKilled, raise resources.limits.memory.",
)
NOT_APPLIED = Rule(
    "not-applied",
    Step.STARTS,
    Severity.ERROR,
    "An object could not be applied",
    finds="The API server rejected an object when sim applied the manifests. A kind whose CRD the cluster lacks, "
    "such as an HTTPRoute, is not checked.",
    reason="`kubectl apply` fails on the same object, and whatever depends on it does not work.",
    mend="Correct the field in the quoted error; `kubectl apply --dry-run=server` reproduces it.",
)
NO_IMAGE = Rule(
    "image-missing",
    Step.STARTS,
    Severity.ERROR,
    "An image does not exist in its registry",
    promise="Images are available",
    finds="The registry answered that it does not have a container's image or tag.",
    reason="Every new pod stays in ImagePullBackOff. Pods that still run from a node's image cache hide that until "
    "they move.",
    mend="Correct the image's name or tag, or push it. If the repository has its Dockerfile, use --build.",
)
DEAD_PORT = Rule(
    "service-port-dead",
    Step.STARTS,
    Severity.ERROR,
    "Nothing listens on a Service's targetPort",
    promise="Services forward to ports that accept connections",
    finds="A connection to a TCP port of a Service is refused or times out, although its pods are Ready. Behind a "
    "stand-in, which listens only on the declared ports, it is a warning.",
    reason="The rollout succeeds and the pods look healthy, but no client of the Service gets an answer.",
    mend="Set its targetPort to the port on which the container listens.",
)

_CAUSES: dict[str, tuple[str, FieldPath, str]] = {
    "CreateContainerConfigError": (
        "cannot be configured",
        ("env",),
        "Add the Secret, ConfigMap or key that its env refers to, or correct its securityContext.",
    ),
    "CrashLoopBackOff": (
        "crashes",
        (),
        "Its process exits: check its command, env and mounted files against the quoted log.",
    ),
    "OOMKilled": ("runs out of memory", ("resources", "limits", "memory"), "Raise resources.limits.memory."),
    "Unhealthy": (
        "fails its probe",
        ("readinessProbe",),
        "Correct the probe's port and path, or add a startupProbe that allows more time.",
    ),
    "NotListening": ("does not listen", ("ports",), "Listen on 0.0.0.0 at the containerPort, or correct that port."),
    "FailedMount": ("cannot mount a volume", ("volumes",), "Add the Secret or ConfigMap that the volume refers to."),
    "FailedAttachVolume": ("waits for a volume", ("volumes",), "Use a StatefulSet with volumeClaimTemplates."),
    "Unschedulable": ("is unschedulable", (), "Add the PVC that it uses, or relax its affinity or resources.requests."),
    "FailedCreate": (
        "cannot create pods",
        (),
        "Add the ServiceAccount, or meet the quota or Pod Security level, in the quoted event.",
    ),
    "BackoffLimitExceeded": (
        "fails",
        (),
        "Its pods exit with an error: check the Job's command and env against the quoted log.",
    ),
}
"""Kubernetes' reason → what it means, the field of the container or pod that it is about, and how to mend it."""
_OF_THE_PROGRAM = frozenset({"CrashLoopBackOff", "Unhealthy", "NotListening", "NotReady", "BackoffLimitExceeded"})
_OF_THE_NODES = ("this node", "node affinity", "anti-affinity", "Insufficient")
_CRASHES = frozenset({"CrashLoopBackOff", "BackoffLimitExceeded"})
NETWORK_ERROR = re.compile(
    r"timed? ?out|refused|unreachable|no route|no such host|unknown ?host|resol(?:ve|ution)|getaddrinfo|not known"
    r"|\bE(?:CONN[A-Z]+|NOTFOUND|AI_AGAIN|PIPE)\b|connect|\bdial\b|\bdns\b|socket|handshake|\beof\b|deadline exceeded"
    r"|network|communications link",
    re.IGNORECASE,
)
"""How programs say that they could not reach something."""
_NO_FILE = re.compile(r"no such file|not found|ENOENT|does not exist", re.IGNORECASE)
"""A stand-in for an init container writes none of the files that the real one would."""
_MAKE_SECRETS = ("ExternalSecret", "SealedSecret", "Certificate")


def judge_starts(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, shared = Subjects(inventory), is_shared(observations)
    for refusal in only(observations, ops.APPLY):
        yield _refused(refusal, subjects)
    for image in only(observations, ops.IMAGE):
        yield from _image(image, subjects)
    started = only(observations, ops.START)
    stand_ins = {each.target for each in started if each.detail["stand_ins"]}
    for start in started:
        if start.outcome is Outcome.OK:
            yield _started(start, subjects)
        else:
            yield _not_started(start, subjects, stand_ins, shared=shared)
        if "exit_code" in start.detail:
            yield _crashed(start, subjects, shared=shared)
    for port in only(observations, ops.SERVICE_PORT):
        yield _service_port(port, subjects)
    if not started:
        yield NOT_STARTED.unknown("", "No workload was started.")


def _image(seen: Observation, subjects: Subjects) -> Iterator[Result]:
    """One that only needs consent has the stand-in's result."""
    detail, workload = seen.detail, subjects.workloads[seen.target]
    path = next(((*each.path, "image") for each in workload.containers if each.image == detail["image"]), ())
    details: Details = {"place": subjects.place(seen.target, *path), "aspect": detail["image"]}
    evidence = detail["evidence"].splitlines()[-3:]
    if detail["is_absent"]:
        yield NO_IMAGE.failed(seen.target, f"The registry does not have {detail['image']}.", *evidence, **details)
    elif detail["build_failed"]:
        details |= {"origin": Origin.IMAGES, "mend": "Build it yourself, and pass it with --image."}
        yield NO_IMAGE.unknown(seen.target, f"{detail['image']}: {detail['message']}.", *evidence, **details)


def _refused(seen: Observation, subjects: Subjects) -> Result:
    place, words = subjects.place(seen.target), str(seen.detail["message"])
    if seen.detail["no_operator"]:
        message = "This cluster has no operator for its kind, so nothing was created from it."
        return NOT_APPLIED.unknown(seen.target, message, words, place=place, origin=Origin.SIM, beyond_fidelity=True)
    return NOT_APPLIED.failed(
        seen.target, "The API server rejected it.", words, place=place, facts=Facts(quotes=(words,))
    )


def _started(seen: Observation, subjects: Subjects) -> Result:
    workload, detail = subjects.workloads[seen.target], seen.detail
    details: Details = {"place": subjects.place(seen.target), "fidelity": Fidelity(detail["fidelity"])}
    if detail["stand_ins"]:
        message = "Its pod starts, with a stand-in for its image: the real application was not tested."
        details |= {
            "origin": Origin.STAND_IN,
            "beyond_fidelity": True,
            "mend": FOR_A_STAND_IN,
        }
        return NOT_STARTED.unknown(seen.target, message, **details)
    what = "Completed" if workload.runs_to_completion else f"{counted(detail['wanted'], 'pod')} Ready"
    restarts = f", with {counted(detail['restarts'], 'restart')}" if detail["restarts"] else ""
    if detail["after_s"] is None:  # somebody else had applied it
        return NOT_STARTED.passed(seen.target, f"{what}{restarts}.", **details)
    details["numbers"] = {"ready_s": detail["after_s"]}
    return NOT_STARTED.passed(seen.target, f"{what} after {detail['after_s']:.0f} s{restarts}.", **details)


def _crashed(seen: Observation, subjects: Subjects, *, shared: bool) -> Result:
    """In the user's cluster the crash may be of any age: a pod keeps its last one for life."""
    when = f"at {seen.detail['ended_at']}, and was restarted" if shared else "before it became Ready"
    message = f"It ended with exit code {seen.detail['exit_code']} {when}."
    place = subjects.place(seen.target, *subjects.servers[seen.target].container.path)
    evidence = log_lines(seen.detail)[-2:]
    facts = Facts(quotes=end_of_log(seen.detail)[-2:])
    return (RESTARTED if shared else CRASHED_FIRST).failed(
        seen.target, message, *evidence, place=place, fidelity=Fidelity(seen.detail["fidelity"]), facts=facts
    )


def _not_started(seen: Observation, subjects: Subjects, stand_ins: set[str], *, shared: bool) -> Result:
    workload, detail = subjects.workloads[seen.target], seen.detail
    reason, words = str(detail["reason"]), str(detail["message"])
    meaning, field, mend = _CAUSES.get(reason, ("does not become Ready", (), ""))
    if probe := next((kind for kind in ("Liveness", "Startup") if f"{kind} probe" in words), ""):
        field = (f"{probe.lower()}Probe",)
    container = container_named(workload, detail["container"])
    place = subjects.place(seen.target, *(container.path if container else workload.path), *field)
    message, evidence = f"It {meaning} ({reason}).", (words, *log_lines(detail))
    details: Details = {"place": place, "fidelity": Fidelity(detail["fidelity"]), "mend": mend or NOT_STARTED.mend}
    details["facts"] = not_ready_facts(detail)
    if missing := detail.get("operators_object"):
        message = f"It needs {missing}, which an operator would create. This cluster does not have that operator."
        details |= {"origin": Origin.SIM, "beyond_fidelity": True, "mend": "--context, on a cluster that has it."}
        return NOT_STARTED.unknown(seen.target, message, words, **details)
    if doubt := detail.get("doubt") or ("" if shared else next(_doubts(seen, workload, subjects, stand_ins), "")):
        details["shortage"] = shortage_behind(detail)
        return NOT_STARTED.unknown(seen.target, f"It {meaning} here ({reason}), but {doubt}.", *evidence, **details)
    return NOT_STARTED.failed(seen.target, message, *evidence, **details)


def _doubts(seen: Observation, workload: Workload, subjects: Subjects, stand_ins: set[str]) -> Iterator[str]:
    """Why the cause may be this cluster's and not that of the manifests."""
    detail, words = seen.detail, str(seen.detail["message"])
    if detail["reason"] not in _OF_THE_PROGRAM and any(each in words for each in _OF_THE_NODES):
        yield "your nodes may differ from sim's"
    for known, data in subjects.inventory.of(*_MAKE_SECRETS):
        made = at(data, "spec", "target", "name") or at(data, "spec", "secretName") or known.name
        if known.created_in == workload.namespace and (f'"{made}"' in words or f"/{made}" in words):
            yield f"that Secret comes from {known}, whose operator is not installed here"
    if detail["reason"] in _OF_THE_PROGRAM or not detail["definite"]:
        yield from _doubts_of_program(seen, workload, subjects, stand_ins)


def _doubts_of_program(seen: Observation, workload: Workload, subjects: Subjects, stand_ins: set[str]) -> Iterator[str]:
    detail = seen.detail
    if shortage := shortage_behind(detail):
        yield shortage
    if any(at(each.spec, "securityContext", "privileged") for each in workload.containers):
        yield "it ran without the privileges that it asks for"
    if detail.get("has_made_up_values"):
        yield "it ran with values that sim generated or does not know"
    yield from _doubts_of_neighbours(seen, workload, subjects, stand_ins)
    container = container_named(workload, detail["container"])
    line, version = parse_image(container.image).line if container else "", detail["versions"].get(detail["container"])
    if line and version and not f"{version}.".startswith(f"{line}."):
        yield f"it ran as version {version}, not {line}"


def _doubts_of_neighbours(
    seen: Observation, workload: Workload, subjects: Subjects, stand_ins: set[str]
) -> Iterator[str]:
    """A program that hangs may be waiting for anything. One that crashes for lack of a connection says so."""
    detail = seen.detail
    log = f"{detail['log']}\n{detail.get('evidence', '')}"
    may_lack = detail["reason"] not in _CRASHES or not detail["definite"] or NETWORK_ERROR.search(log)
    if detail["container"] in detail["stand_ins"] or (detail["stand_ins"] and (may_lack or _NO_FILE.search(log))):
        yield "its pod has a stand-in for an image"
    for host in (each for each in subjects.inventory.hosts if each.workload.id == workload.id):
        if host.variable in detail.get("operators_hosts", ()) and (may_lack or host.host in log):
            yield (
                f"{host.variable} refers to an object that an operator would create, and that operator is not "
                "installed here"
            )
        if not host.in_cluster and (may_lack or host.host in log):
            yield f"{host.variable} is a host outside the cluster, which pods cannot reach here"
        if any(str(each.id) in stand_ins for each in host.targets):
            yield f"{host.variable} points to a stand-in"
    said = set(re.findall(r"[a-z0-9-]+", detail["log"].lower()))
    for service in (each for each in subjects.inventory.services if each.id.name in said):
        if any(str(each.id) in stand_ins for each in service.workloads):
            yield f"its log mentions {service.id.name}, which is served by a stand-in"


def _service_port(seen: Observation, subjects: Subjects) -> Result:
    service = next(each for each in subjects.inventory.services if str(each.id) == seen.target)
    index, port = next((n, each) for n, each in enumerate(service.ports) if each.number == seen.detail["port"])
    details: Details = {
        "aspect": f"port {port.number}",
        "place": subjects.place(seen.target, "spec", "ports", index, "targetPort"),
        "fidelity": Fidelity.STAND_IN if seen.detail["stand_in"] else Fidelity.DOCUMENTED,
    }
    if seen.outcome is Outcome.OK:
        return DEAD_PORT.passed(seen.target, f"Port {port.number} accepts connections.", **details)
    declared = sorted({number for each in service.workloads for one in each.containers for number in one.ports})
    evidence = [str(seen.detail["message"]), f"its pods declare: {', '.join(map(str, declared)) or 'no port'}"]
    if seen.detail["stand_in"] and isinstance(port.target, int):
        evidence.append("a stand-in listens on the declared ports; the real application may listen on others")
        details["severity"] = Severity.WARNING
    message = f"Port {port.number} forwards to port {port.target}, which refuses connections or times out."
    return DEAD_PORT.failed(seen.target, message, *evidence, **details)
