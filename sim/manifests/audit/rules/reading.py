"""The rules whose findings come from reading the manifests, and from an API server."""

from __future__ import annotations

from collections.abc import Mapping

from sim import result
from sim.manifests.audit.model import AuditRule, Severity
from sim.manifests.audit.rules import custom_resources
from sim.manifests.read.manifest_set import UnreadCause

NOT_BUILT = AuditRule(
    "build-failed",
    Severity.ERROR,
    "A kustomization or a Helm chart does not build",
    finds="`kustomize build` or `helm template` fails, a Helm template is given without its chart, or a GitOps "
    "object has a path that is not in the repository.",
    reason="None of its objects can be deployed, and none of them was checked by the other rules.",
    fix="Correct the reported line. If the build needs a plugin, run it yourself and give sim the rendered YAML.",
)
REFUSED = AuditRule(
    "manifest-refused",
    Severity.ERROR,
    "The API server rejects a manifest",
    finds="A file is not valid YAML, or a strict server-side dry run rejects an object: an unknown field, a wrong "
    "type, an invalid quantity, a volumeMount without a volume. A duplicate key in a plain file is a warning, "
    "because kubectl uses the last value. Without an API server, only YAML, names, labels, selectors, ports, "
    "base64, NetworkPolicies and the field names of Kubernetes' own kinds are checked, and the rule never counts as "
    "passed. A field that may be newer than sim is a warning.",
    reason="`kubectl apply` applies the other objects and fails on this one, which leaves the release half deployed.",
    fix="Correct the reported field; `kubectl explain KIND.FIELD` shows its name and type.",
    check=lambda audited: audited.syntax.refused,
)
DUPLICATED = AuditRule(
    "object-duplicated",
    Severity.ERROR,
    "Two different objects have the same name",
    finds="Two objects have the same kind, namespace and name, but different content. For two Helm releases in a pipe "
    "that shows no namespace, the result is UNKNOWN.",
    reason="With `kubectl apply` the later one silently overwrites the earlier one. Kustomize refuses to build them, "
    "and Helm to install the second release.",
    fix="Change metadata.name of one of them, or remove it.",
)
SERVER_WARNING = AuditRule(
    "server-warning",
    Severity.WARNING,
    "The API server warns about a manifest",
    finds="The API server accepts an object but returns a warning, for example about a deprecated field, a "
    "duplicate environment variable, or `100m` of memory.",
    reason="The object may not mean what its author intended (`100m` is a tenth of a byte), or a later Kubernetes "
    "version may reject it.",
    fix="Replace the deprecated field, remove the duplicate, or correct the unit (100Mi, not 100m).",
)
VALUE_IGNORED = AuditRule(
    "value-ignored",
    Severity.WARNING,
    "Helm ignores a value",
    finds="No template of the chart reads a top-level key of a values file, or a values file has the same key twice.",
    reason="Helm reports neither. A misspelt setting has no effect, so the release runs with the chart's default.",
    fix="Spell the key as in the chart's values.yaml, add a template that reads it, or remove it.",
)
CONTRADICTION = AuditRule(
    "gitops-contradiction",
    Severity.WARNING,
    "A GitOps object contradicts what it deploys",
    finds="An Argo CD Application has one namespace in `spec.destination`, and its workloads set another in "
    "`metadata.namespace`.",
    reason="The namespace in the manifest wins. The workloads do not run where the Application says, and "
    "`CreateNamespace=true` creates the wrong namespace.",
    fix="Set spec.destination.namespace to the manifests' namespace, or remove metadata.namespace from them.",
)
UNAVAILABLE = result.Rule(
    "source-unavailable",
    result.Step.ACCEPTED,
    Severity.WARNING,
    "Part of the deployment could not be read",
    promise="All sources of the deployment could be read",
    finds="Part of the deployment is not in the files: a remote Kustomize base, a chart from a chart repository, "
    "another Git repository, a plugin's output, or a value that is substituted later. The result is UNKNOWN.",
    reason="No rule has seen those objects or fields, so a PASS would say nothing about them.",
    fix="Use --pull for chart dependencies and --set NAME=VALUE for missing values, or render the source and add "
    "that path.",
    can_fail=False,
)
GUESSED = result.Rule(
    "values-unknown",
    result.Step.ACCEPTED,
    Severity.WARNING,
    "A chart was rendered without its real values",
    promise="Each chart was rendered with its real values",
    finds="sim has found a chart by a search, and knows that it lacks values: Helmfile or a script gives some, or the "
    "chart requires them. The result is UNKNOWN.",
    reason="Other values give other manifests, so a PASS would say nothing about what is deployed.",
    fix="Name the release in sim.toml, or pipe the rendered manifests into sim: sim docs deployments",
    can_fail=False,
)
RULE_OF_CAUSE: Mapping[UnreadCause, result.Rule] = {
    UnreadCause.UNAVAILABLE: UNAVAILABLE,
    UnreadCause.GUESSED: GUESSED,
    UnreadCause.OVERLAP: custom_resources.OVERLAP,
    UnreadCause.CONTRADICTION: CONTRADICTION,
    UnreadCause.IGNORED: VALUE_IGNORED,
    UnreadCause.NOT_BUILT: NOT_BUILT,
    UnreadCause.INVALID: REFUSED,
    UnreadCause.DUPLICATE: DUPLICATED,
    UnreadCause.NAMESPACE_UNKNOWN: DUPLICATED,
}
RULES = (NOT_BUILT, REFUSED, DUPLICATED, SERVER_WARNING, VALUE_IGNORED, CONTRADICTION)
