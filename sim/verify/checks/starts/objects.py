"""Step 3: objects that the API server has rejected or no operator has started, and images that are not available."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.model import Workload
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.discovered.container import FieldPath
from sim.verify.checks import rule_names
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.subjects import Subjects, log_lines
from sim.verify.events.start import ApplyRejected, ImageUnavailable, NotOperated

NOT_APPLIED = Rule(
    rule_names.NOT_APPLIED,
    Step.STARTS,
    Severity.ERROR,
    "An object could not be applied",
    finds="The API server rejected an object when sim applied the manifests. A kind whose CRD the cluster lacks, "
    "such as an HTTPRoute, is not checked.",
    reason="`kubectl apply` fails on the same object, and whatever depends on it does not work.",
    fix="Correct the field in the quoted error; `kubectl apply --dry-run=server` reproduces it.",
)
NO_IMAGE = Rule(
    rule_names.NO_IMAGE,
    Step.STARTS,
    Severity.ERROR,
    "An image does not exist in its registry",
    promise="Images are available",
    finds="The registry answered that it does not have a container's image or tag.",
    reason="Every new pod stays in ImagePullBackOff. Pods that still run from a node's image cache hide that until "
    "they move.",
    fix="Correct the image's name or tag, or push it. If the repository has its Dockerfile, use --build.",
)


def judge_rejections(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    explained = {event.target for event in NotOperated.all_in(observations)}
    for rejection in ApplyRejected.all_in(observations):
        if rejection.no_operator and rejection.target in explained:
            continue
        subject, error = rejection.target, rejection.message
        details: Details = {"place": subjects.place(subject)}
        if rejection.no_operator:
            message = "This cluster has no operator for its kind, so nothing was created from it."
            yield NOT_APPLIED.unknown(subject, message, error, **details | not_checked(NotChecked.NO_OPERATOR))
        else:
            details["facts"] = Facts(quotes=(error,))
            yield NOT_APPLIED.failed(subject, "The API server rejected it.", error, **details)


def judge_not_operated(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """Never an error: the user's operator may have another version, other settings and plugins."""
    for event in NotOperated.all_in(observations):
        subject = event.target
        details: Details = {"place": subjects.place(subject)}
        if event.outcome is not Outcome.FAILED:
            details["fix"] = "Make that operator or image available: --pull, --image, or sim images import FILE."
            yield NOT_STARTED.unknown(subject, f"It did not run: {event.message.rstrip('.')}.", **details)
            continue
        details["fix"] = "Run again with --keep, and read its status and its operator's log."
        namespace = subjects.ids[subject].created_in
        if any(policy.created_in == namespace for policy, _ in subjects.inventory.of("NetworkPolicy")):
            details["fix"] += " The NetworkPolicies must let the operator reach its pods, and those the API server."
        evidence = filter(None, (event.message, event.evidence, *log_lines(event.log)))
        yield NOT_STARTED.unknown(subject, "Its operator runs, but it did not become Ready.", *evidence, **details)


def judge_images(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """The images that are absent or failed to build. One that only needs consent has the stand-in's result."""
    for unavailable in ImageUnavailable.all_in(observations):
        subject, image = unavailable.target, unavailable.image
        field = _image_field(subjects.workloads[subject], image)
        details: Details = {"place": subjects.place(subject, *field), "aspect": image}
        evidence = unavailable.evidence.splitlines()[-3:]
        if unavailable.is_absent:
            yield NO_IMAGE.failed(subject, f"The registry does not have {image}.", *evidence, **details)
        elif unavailable.build_failed:
            details |= {"origin": Origin.IMAGES, "fix": "Build it yourself, and pass it with --image."}
            yield NO_IMAGE.unknown(subject, f"{image}: {unavailable.message}.", *evidence, **details)


def _image_field(workload: Workload, image: str) -> FieldPath:
    return next(((*container.path, "image") for container in workload.containers if container.image == image), ())
