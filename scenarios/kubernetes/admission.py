"""Offers the API server the rendered pods, and pods that each break one rule."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial

from sim.checks import operations as ops
from sim.cluster.resources import Object, namespace_of
from sim.errors import Refused
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from .checks.admission import NO_LABELS, NO_POLICY, RENDERED, forbidden_by_rules, ruled_namespaces
from .pods import WORKLOADS, largest_environment, pod_of, refusal_of
from .scratch import DEADLINE_S, Scratch, scratch

_IN_FORCE_S = 30.0
_ESCALATING = {"privileged": True, "allowPrivilegeEscalation": True}


def _in_container(**settings: object) -> Callable[[Object], None]:
    return lambda spec: spec["containers"][0]["securityContext"].update(settings)


def _in_pod(**settings: object) -> Callable[[Object], None]:
    return lambda spec: spec.update(settings)


_BREAKS: Mapping[str, Callable[[Object], None]] = {
    "privileged": _in_container(**_ESCALATING),
    "privileged-init": _in_pod(initContainers=[{"name": "init", "image": "init", "securityContext": _ESCALATING}]),
    "host-network": _in_pod(hostNetwork=True),
    "host-pid": _in_pod(hostPID=True),
    "host-ipc": _in_pod(hostIPC=True),
    "host-path": lambda spec: spec["volumes"].append({"name": "node", "hostPath": {"path": "/srv"}}),
    "root": _in_container(runAsUser=0, runAsNonRoot=False),
    "any-user": _in_pod(securityContext={"seccompProfile": {"type": "RuntimeDefault"}}),
    "escalation": _in_container(allowPrivilegeEscalation=True),
    "capabilities": _in_container(capabilities={}),
    "no-seccomp": lambda spec: spec["securityContext"].pop("seccompProfile"),
}
"""Changes to the gateway's pod. All are dry runs: no such pod is ever stored or started."""


def try_pod_security(context: ScenarioContext) -> None:
    for environment, documented in context.topology.environments.items():
        with scratch(context, environment) as place:
            place.open([place.namespace])
            _offer_rendered(place, [place.namespace])
            _offer_broken(place, place.namespace)
        if documented.pod_security:
            with scratch(context, environment) as place:
                _without_pod_security(place).open([place.namespace])
                _offer_broken(place, place.namespace, NO_LABELS)


def try_admission_rules(context: ScenarioContext) -> None:
    """Without Pod Security, which would refuse the same pods first."""
    for environment in context.topology.environments:
        with scratch(context, environment) as place:
            ruled = ruled_namespaces(context.topology, environment)
            namespaces = [name for name, rendered in place.rendered_names.items() if rendered in ruled]
            _without_pod_security(place).open(namespaces)
            if environment == largest_environment(context.topology):
                _offer_broken(place, place.namespace, NO_POLICY)
            place.create(place.of_kind("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"))
            _wait_for_policy(place)
            _offer_rendered(place, namespaces)
            for namespace in namespaces:
                _offer_broken(place, namespace)


def try_gatekeeper(context: ScenarioContext) -> None:
    """The same rules as a ConstraintTemplate. Where Gatekeeper has not been built, the rendered policy stands in."""
    environment = largest_environment(context.topology)
    with context.cluster.real_controller("gatekeeper") as is_real, scratch(context, environment) as place:
        _without_pod_security(place).open([place.namespace])
        _offer_broken(place, place.namespace, NO_POLICY)
        policy = place.of_kind("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
        for found in _for_gatekeeper(policy[0], place.namespace) if is_real else policy:
            # Gatekeeper defines the constraint's kind once it has compiled the template.
            poll(
                partial(place.create, [found]),
                context.clock,
                deadline_s=DEADLINE_S,
                satisfied=lambda _: True,
                retry=Refused,
            )
        _wait_for_policy(place)
        _offer_rendered(place, [place.namespace])
        _offer_broken(place, place.namespace)


def _for_gatekeeper(policy: Object, namespace: str) -> list[Object]:
    kind = "PodRules"
    # Gatekeeper's own webhook is to answer, not a policy that it has handed to the API server.
    source = {key: policy["spec"][key] for key in ("variables", "validations")} | {"generateVAP": False}
    target = {"target": "admission.k8s.gatekeeper.sh", "code": [{"engine": "K8sNativeValidation", "source": source}]}
    template = {"crd": {"spec": {"names": {"kind": kind}}}, "targets": [target]}
    match = {"kinds": [{"apiGroups": [""], "kinds": ["Pod"]}], "namespaces": [namespace]}
    return [
        {
            "apiVersion": "templates.gatekeeper.sh/v1",
            "kind": "ConstraintTemplate",
            "metadata": {"name": kind.lower()},
            "spec": template,
        },
        {
            "apiVersion": "constraints.gatekeeper.sh/v1beta1",
            "kind": kind,
            "metadata": {"name": namespace},
            "spec": {"match": match},
        },
    ]


def _wait_for_policy(place: Scratch) -> None:
    """The server compiles new policies once a second. One that never refuses anything is for the judge to find."""
    pod = _broken(place, place.namespace, min(forbidden_by_rules(place.context.topology)))
    poll(lambda: refusal_of(place.context, pod), place.context.clock, deadline_s=_IN_FORCE_S)


def _without_pod_security(place: Scratch) -> Scratch:
    for namespace in place.of_kind("Namespace"):
        labels = namespace["metadata"].get("labels", {})
        namespace["metadata"]["labels"] = {key: labels[key] for key in labels if not key.startswith("pod-security.")}
    return place


def _broken(place: Scratch, namespace: str, rule: str) -> Object:
    pod = pod_of(place.named("Deployment", place.context.topology.gateway.name))
    pod["metadata"]["namespace"] = namespace
    pod["spec"]["serviceAccountName"] = "default"
    _BREAKS[rule](pod["spec"])
    return pod


def _offer_rendered(place: Scratch, namespaces: Collection[str]) -> None:
    for workload in place.of_kind(*WORKLOADS):
        if namespace_of(workload) in namespaces:
            offer(place, pod_of(workload), RENDERED)


def _offer_broken(place: Scratch, namespace: str, control: str = "") -> None:
    for rule in _BREAKS:
        offer(place, _broken(place, namespace, rule), rule, control)


def offer(place: Scratch, pod: Object, case: str, control: str = "", *, dry_run: bool = True) -> None:
    """Record whether the server admits the pod."""
    refusal = refusal_of(place.context, pod, dry_run=dry_run)
    place.context.record(
        ops.POD_ADMISSION,
        pod["metadata"]["name"],
        Outcome.FAILED if refusal else Outcome.OK,
        control=control,
        environment=place.environment,
        namespace=place.rendered_names[namespace_of(pod)],
        case=case,
        message=refusal,
    )
