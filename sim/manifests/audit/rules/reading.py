"""The rules whose findings come from reading the manifests, and from an API server."""

from __future__ import annotations

from collections.abc import Mapping

from sim import result
from sim.manifests.audit.model import Rule, Severity
from sim.manifests.audit.rules import custom_resources
from sim.manifests.read.manifest_set import Cause

NOT_BUILT = Rule(
    "build-failed",
    Severity.ERROR,
    "A kustomization or a chart does not build",
    "kustomize or helm stops, or a template was named without its chart. None of its objects can be deployed, and "
    "none was audited. So does a GitOps object whose path is not in the repository.",
    "Correct the named line, or build it yourself and name the result.",
)
REFUSED = Rule(
    "manifest-refused",
    Severity.ERROR,
    "An API server refuses a manifest",
    "The file is no valid YAML, or a strict server-side dry run refuses the object: an unknown field, a wrong type, a "
    "bad quantity, a mount without a volume. `kubectl apply` stops half-way. Without an API server only YAML, names, "
    "labels, selectors, ports and network policies are checked, and the rule never counts as passed. A key that a "
    "plain file has twice is a warning: kubectl takes the later value.",
    "Correct the named field; `kubectl explain` says what it takes.",
    lambda audited: audited.syntax.refused,
)
DUPLICATED = Rule(
    "object-duplicated",
    Severity.ERROR,
    "Two different objects have one name",
    "kubectl lets the later one replace the earlier without a word; kustomize and helm refuse both.",
    "Rename or remove one of them.",
)
SERVER_WARNING = Rule(
    "server-warning",
    Severity.WARNING,
    "An API server warns of a manifest",
    "The server accepts the object, and warns: of a deprecated field, a variable that is set twice, `100m` of memory.",
    "Follow the server's advice.",
)
VALUE_IGNORED = Rule(
    "value-ignored",
    Severity.WARNING,
    "Helm ignores a value",
    "No template reads this top-level key, so a misspelt setting or a switch such as `ingress.enabled` does nothing. "
    "Or a key is given twice, and only the later one counts.",
    "Correct the key, write the template, or remove the value.",
)
CONTRADICTION = Rule(
    "gitops-contradiction",
    Severity.WARNING,
    "A GitOps object contradicts what it deploys",
    "A namespace in a manifest wins over an Application's destination. Whoever looks for them there finds none.",
    "Name the namespace that the manifests have.",
)
UNAVAILABLE = result.Rule(
    "source-unavailable", result.Step.ACCEPTED, Severity.WARNING, "All that is deployed could be read"
)
"""It never fails."""
RULE_OF_CAUSE: Mapping[Cause, result.Rule] = {
    Cause.UNAVAILABLE: UNAVAILABLE,
    Cause.OVERLAP: custom_resources.OVERLAP,
    Cause.CONTRADICTION: CONTRADICTION,
    Cause.IGNORED: VALUE_IGNORED,
    Cause.NOT_BUILT: NOT_BUILT,
    Cause.INVALID: REFUSED,
    Cause.DUPLICATE: DUPLICATED,
}
RULES = (NOT_BUILT, REFUSED, DUPLICATED, SERVER_WARNING, VALUE_IGNORED, CONTRADICTION)
