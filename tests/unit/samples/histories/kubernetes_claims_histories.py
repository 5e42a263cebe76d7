"""For scenarios ``kubernetes/*``: a history that passes, and the changes that must keep it from passing."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from sim.scenarios.kubernetes.checks import access, admission, external_secrets, manifests

from sim.checks import operations as ops
from sim.history import Observation, Outcome

Change = Callable[[Sequence[Observation]], list[Observation]]
_NAMESPACES = {"development": "e-commerce-dev", "staging": "e-commerce-staging", "production": "e-commerce-prod"}
_MESSAGING = "e-commerce-messaging"
OK, FAILED, UNSURE = Outcome.OK, Outcome.FAILED, Outcome.INDETERMINATE


@dataclass(frozen=True, slots=True)
class Case:
    """``failing`` and ``unclear`` are by words of the verdict's reason. ``harmless``: a control that does not fail."""

    good: Sequence[Observation]
    failing: Mapping[str, Change]
    harmless: Sequence[Change]
    unclear: Mapping[str, Change] = field(default_factory=dict)


def seen(op: str, target: str = "it", outcome: Outcome = OK, t_s: float = 0.0, **detail: Any) -> Observation:
    return Observation(t_s, "kubernetes/any", "rig", op, target, outcome, detail)


def change(where: Mapping[str, Any], outcome: Outcome | None = None, **detail: Any) -> Change:
    """Changes all observations with these details, ``op`` or ``target``; the trial's, unless a control is named."""

    def matches(o: Observation) -> bool:
        known = {"control": "", "op": o.op, "target": o.target, **o.detail}
        return all(known.get(key) == value for key, value in {"control": "", **where}.items())

    def changed(history: Sequence[Observation]) -> list[Observation]:
        assert any(map(matches, history)), where
        return [
            replace(o, outcome=outcome or o.outcome, detail={**o.detail, **detail}) if matches(o) else o
            for o in history
        ]

    return changed


def _manifests() -> Case:
    def sent(environment: str, outcome: Outcome = OK, message: str = "", **detail: Any) -> Observation:
        return seen(ops.DRY_RUN, "it", outcome, environment=environment, group="apps", message=message, **detail)

    controls = (manifests.MISSPELT, manifests.SHADOWED)
    staging = {"environment": "staging"}
    return Case(
        [
            *map(sent, _NAMESPACES),
            sent("production", FAILED, "unknown field", control=controls[0]),
            sent("production", OK, "hides", control=controls[1]),
        ],
        {
            "refused in staging: a.yaml:3": change(staging, FAILED, message="a.yaml:3: unknown field"),
            "accepted with a warning": change(staging, message="a.yaml:3: deprecated"),
        },
        [change({"control": control}, OK, message="") for control in controls],
    )


def _roles() -> Case:
    def may(*, read: bool, write: bool, secrets: bool, quota: bool = False) -> dict[str, dict[str, bool]]:
        return {"pods": {"get": read, "patch": write}, "secrets": {"get": secrets}, "resourcequotas": {"patch": quota}}

    def review(role: str, environment: str, allowed: object, **detail: Any) -> Observation:
        detail = {"namespace": _NAMESPACES[environment], **detail}
        return seen(ops.ACCESS_REVIEW, role, environment=environment, allowed=allowed, **detail)

    nothing, reading = may(read=False, write=False, secrets=False), may(read=True, write=False, secrets=False)
    full = may(read=True, write=True, secrets=True)
    table = {"developer": (reading, reading, nothing), "operator": (full, full, nothing), "admin": (full, full, full)}
    return Case(
        [
            *(review(role, *cell) for role, row in table.items() for cell in zip(_NAMESPACES, row, strict=True)),
            review("admin", "production", nothing, namespace=""),
            review("nobody", "production", full, control=access.WIDE_BINDING),
            review("admin", "production", nothing, control=access.MISSING_BINDING),
        ],
        {
            "operator may get, patch pods in e-commerce-prod": change({"target": "operator"}, allowed=full),
            "developer may get secrets": change(
                {"allowed": reading}, allowed=may(read=True, write=False, secrets=True)
            ),
            "admin may not patch pods": change({"target": "admin", "allowed": full}, allowed=reading),
            "may patch resourcequotas": change({"allowed": full}, allowed=full | {"resourcequotas": {"patch": True}}),
            "in the whole cluster": change({"namespace": ""}, allowed=reading),
        },
        [
            change({"control": access.WIDE_BINDING}, allowed=nothing),
            change({"control": access.MISSING_BINDING}, allowed=full),
        ],
        {"admin was not reviewed": change({"target": "admin"}, allowed={})},
    )


def _accounts() -> Case:
    usual = {"selfsubjectreviews": ["create"]}
    return Case(
        [
            *(seen(ops.RULES_REVIEW, environment=name, allowed=usual) for name in _NAMESPACES),
            seen(ops.RULES_REVIEW, environment="production", allowed={"pods": ["get"]}, control=access.BOUND_ACCOUNT),
        ],
        {"may list secrets": change({"environment": "staging"}, allowed={"secrets": ["list"]})},
        [change({"control": access.BOUND_ACCOUNT}, allowed=usual)],
        {"could not list": change({"environment": "staging"}, UNSURE)},
    )


def _tokens() -> Case:
    ways = (access.ADMITTED, access.RUNNING)
    return Case(
        [
            seen(ops.TOKEN_MOUNT, seen=way, mounted=bool(control), control=control)
            for way in ways
            for control in ("", access.AUTOMOUNT)
        ],
        {f"{way}, has a token": change({"seen": way}, mounted=True) for way in ways},
        [change({"seen": way, "control": access.AUTOMOUNT}, mounted=False) for way in ways],
    )


def _offers(environment: str, namespace: str, refused: Sequence[str], words: str) -> list[Observation]:
    where: dict[str, Any] = {"environment": environment, "namespace": namespace}
    return [
        seen(ops.POD_ADMISSION, case=admission.RENDERED, message="", **where),
        *(seen(ops.POD_ADMISSION, "it", FAILED, case=case, message=words, **where) for case in refused),
    ]


def _admission(trial: Sequence[Observation], case: str, words: str, control: str) -> Case:
    admitted = next(o for o in trial if o.detail["case"] == case)
    return Case(
        [*trial, replace(admitted, outcome=OK, detail={**admitted.detail, "control": control})],
        {
            f"admits it, {case}": change({"case": case}, OK),
            "refuses it, as rendered": change({"case": admission.RENDERED}, FAILED, message=words),
        },
        [change({"control": control}, FAILED, message=words)],
        {"for another reason": change({"case": case}, message="is invalid")},
    )


_ESCAPES = ("privileged", "privileged-init", "host-network", "host-pid", "host-ipc")


def _pod_security() -> Case:
    baseline, words = (*_ESCAPES, "host-path"), "violates PodSecurity"
    levels = (baseline, (), (*baseline, "root", "any-user", "escalation", "capabilities", "no-seccomp"))
    trial = [o for place, level in zip(_NAMESPACES.items(), levels, strict=True) for o in _offers(*place, level, words)]
    return _admission(trial, "root", words, admission.NO_LABELS)


def _admission_rules() -> Case:
    refused, words = (*_ESCAPES, "root", "any-user"), "ValidatingAdmissionPolicy 'pods' denied request"
    places = [(name, namespace) for name, main in _NAMESPACES.items() for namespace in (main, _MESSAGING)]
    trial = [o for place in places for o in _offers(*place, refused, words)]
    return _admission(trial, "host-pid", words, admission.NO_POLICY)


def _gatekeeper() -> Case:
    refused, words = (*_ESCAPES, "root", "any-user"), "ValidatingAdmissionPolicy 'pods' denied request"
    return _admission(_offers("production", "e-commerce-prod", refused, words), "root", words, admission.NO_POLICY)


def _external_secrets() -> Case:
    def synced(phase: str, *, made: bool = True, **detail: Any) -> Observation:
        return seen(ops.EXTERNAL_SECRET, phase=phase, made=made, wrong_keys=[], message="", **detail)

    created, rotated, control = external_secrets.CREATED, external_secrets.ROTATED, external_secrets.BAD_TEMPLATE
    return Case(
        [synced(created), synced(rotated), synced(created, made=False, control=control)],
        {
            "has no Secret when it was created: no store": change({"phase": created}, made=False, message="no store"),
            "other values for PASSWORD after": change({"phase": rotated}, wrong_keys=["PASSWORD"]),
        },
        [change({"control": control}, made=True)],
        {"no Secret was looked at after": change({"phase": rotated}, phase=created)},
    )


def _quotas() -> Case:
    words = "exceeded quota: exact"
    trial = [o for place in _NAMESPACES.items() for o in _offers(*place, (admission.BEYOND,), words)]
    unstated = {**trial[0].detail, "control": admission.NO_RESOURCES, "message": "failed quota: exact: must specify"}
    case = _admission(trial, admission.BEYOND, words, admission.NO_QUOTA)
    return replace(
        case,
        good=[*case.good, replace(trial[0], outcome=FAILED, detail=unstated)],
        harmless=[*case.harmless, change({"control": admission.NO_RESOURCES}, OK)],
    )


ACCESS_AND_ADMISSION: Mapping[str, Case] = {
    "manifests": _manifests(),
    "roles": _roles(),
    "service-accounts": _accounts(),
    "pod-security": _pod_security(),
    "admission-rules": _admission_rules(),
    "gatekeeper": _gatekeeper(),
    "external-secrets": _external_secrets(),
    "quotas": _quotas(),
    "tokens": _tokens(),
}
