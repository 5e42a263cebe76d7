"""Asks the API server what roles and service accounts may do under the rendered bindings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.checks import operations as ops
from sim.cluster.resources import Object, Resource, name_of, namespace_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll, wait_until

from .checks.access import BOUND_ACCOUNT, MISSING_BINDING, WIDE_BINDING
from .pods import WORKLOADS, largest_environment
from .scratch import DEADLINE_S, Scratch, scratch

_RBAC = "rbac.authorization.k8s.io"
_AUTHORIZATION = "authorization.k8s.io/v1"
_ACCESS_REVIEWS = Resource(_AUTHORIZATION, "subjectaccessreviews", "SubjectAccessReview")
_RULES_REVIEWS = Resource(_AUTHORIZATION, "selfsubjectrulesreviews", "SelfSubjectRulesReview")
_VERBS = ("get", "list", "watch", "create", "update", "patch", "delete")
_READ_AND_WRITE = ("get", "patch")
_NOT_RENDERED = {
    "pods": _VERBS,
    "secrets": _VERBS,
    "resourcequotas": _VERBS,
    "pods/log": ("get",),
    "pods/exec": ("create",),
    "deployments.apps/scale": _READ_AND_WRITE,
}
_CLUSTER_WIDE = {"nodes": _READ_AND_WRITE, "secrets": ("list",), f"clusterrolebindings.{_RBAC}": ("create",)}
_NOBODY = "nobody-else"


def review_roles(context: ScenarioContext) -> None:
    access = context.topology.security.access_control
    roles = [role.name for role in access.roles] if access else []
    for environment in context.topology.environments:
        with scratch(context, environment) as place:
            _bind_all(place)
            for namespace in (*map(name_of, place.of_kind("Namespace")), ""):
                for role in roles:
                    _review(place, role, namespace, _questions(place, namespace))
            if environment == largest_environment(context.topology):
                _review_controls(place)


def _questions(place: Scratch, namespace: str) -> Mapping[str, Sequence[str]]:
    """Resource, as kubectl names it → verbs. Outside the main namespace, one verb that reads and one that writes."""
    if not namespace:
        return _CLUSTER_WIDE
    rendered = [place.resource(found) for found in place.objects if namespace_of(found) == namespace]
    names = [f"{each.plural}.{each.api_version.rpartition('/')[0]}".removesuffix(".") for each in rendered]
    if namespace == place.namespace:
        return dict.fromkeys(names, _VERBS) | _NOT_RENDERED
    return dict.fromkeys((*names, "pods", "secrets"), _READ_AND_WRITE)


def _review_controls(place: Scratch) -> None:
    """A role that the table does not have gets a binding; then a role that it has loses its own."""
    _bind(place, _NOBODY, {"kind": "Group", "name": _NOBODY})
    _review(place, _NOBODY, place.namespace, {"pods": _VERBS}, WIDE_BINDING)
    bindings = [each for each in place.of_kind("RoleBinding") if namespace_of(each) == place.namespace]
    place.delete(bindings)
    for role in {subject["name"] for each in bindings for subject in each["subjects"]}:
        poll(
            lambda role=role: not _allowed(place, role, place.namespace, "pods", "get"),  # type: ignore[misc]
            place.context.clock,
            deadline_s=DEADLINE_S,
        )
        _review(place, role, place.namespace, {"pods": _VERBS}, MISSING_BINDING)


def _review(place: Scratch, role: str, namespace: str, asked: Mapping[str, Sequence[str]], control: str = "") -> None:
    answers = {
        resource: {verb: _allowed(place, role, namespace, resource, verb) for verb in verbs}
        for resource, verbs in asked.items()
    }
    place.context.record(
        ops.ACCESS_REVIEW,
        role,
        Outcome.OK,
        control=control,
        environment=place.environment,
        namespace=place.rendered_names.get(namespace, ""),
        allowed=answers,
    )


def _allowed(place: Scratch, role: str, namespace: str, resource: str, verb: str) -> bool:
    qualified, _, subresource = resource.partition("/")
    plural, _, group = qualified.partition(".")
    asked = {"namespace": namespace, "verb": verb, "group": group, "resource": plural, "subresource": subresource}
    spec = {"user": "somebody", "groups": [role, "system:authenticated"], "resourceAttributes": asked}
    return bool(place.context.cluster.api.create(_ACCESS_REVIEWS, {"metadata": {}, "spec": spec})["status"]["allowed"])


def review_accounts(context: ScenarioContext) -> None:
    """The accounts of all rendered workloads. Prometheus, whose pods an operator makes, needs the API."""
    for environment in context.topology.environments:
        with scratch(context, environment) as place:
            _bind_all(place)
            accounts = dict.fromkeys(
                (namespace_of(each), each["spec"]["template"]["spec"].get("serviceAccountName", "default"))
                for each in place.of_kind(*WORKLOADS)
            )
            for home, name in accounts:
                _review_rules(place, home, name)
            if environment == largest_environment(context.topology):
                home, name = next(iter(accounts))
                _bind(place, _NOBODY, {"kind": "ServiceAccount", "namespace": home, "name": name})
                _review_rules(place, home, name, BOUND_ACCOUNT)


def _review_rules(place: Scratch, home: str, name: str, control: str = "") -> None:
    """All that the account may do in any of the overlay's namespaces, by asking in its name."""
    statuses: list[Object] = [
        place.context.cluster.api.request(
            "POST",
            _RULES_REVIEWS.path(),
            {"spec": {"namespace": name_of(namespace)}},
            headers={"Impersonate-User": f"system:serviceaccount:{home}:{name}"},
        ).json()["status"]
        for namespace in place.of_kind("Namespace")
    ]
    allowed: dict[str, set[str]] = {}
    for rule in (rule for status in statuses for rule in status["resourceRules"]):
        for resource in rule["resources"]:
            allowed.setdefault(resource, set()).update(rule["verbs"])
    place.context.record(
        ops.RULES_REVIEW,
        f"{place.rendered_names[home]}/{name}",
        Outcome.INDETERMINATE if any(status.get("evaluationError") for status in statuses) else Outcome.OK,
        control=control,
        environment=place.environment,
        allowed={resource: sorted(verbs) for resource, verbs in allowed.items()},
    )


def _bind_all(place: Scratch) -> None:
    place.create(place.of_kind("Namespace"))
    place.create(place.of_kind("ClusterRole", "Role"))
    place.create(place.of_kind("ClusterRoleBinding", "RoleBinding"))
    _bind(place, "last")


def _bind(place: Scratch, name: str, *subjects: Object) -> None:
    """Bind the role ``edit``, and wait until that is in force, and with it every earlier binding.

    The authoriser reads bindings from a cache. A group of the binding's name shows when this one has arrived there.
    """
    witness = f"{name}-witness"
    binding = {
        "apiVersion": f"{_RBAC}/v1",
        "kind": "RoleBinding",
        "metadata": {"name": name, "namespace": place.namespace},
        "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": "edit"},
        "subjects": [*subjects, {"kind": "Group", "name": witness}],
    }
    place.create([binding])
    wait_until(
        lambda: None if _allowed(place, witness, place.namespace, "pods", "get") else "it allows nothing",
        "A new RoleBinding is effective",
        place.context.clock,
        deadline_s=DEADLINE_S,
        next_step="sim cluster status",
    )
