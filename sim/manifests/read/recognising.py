"""Tells manifests from the other YAML and JSON of a repository, and its deployments from its tests and examples."""

from __future__ import annotations

import re
from pathlib import Path

from sim.manifests.read.chart_values import text_of
from sim.support.marked_yaml import Plain
from sim.support.plain import at

_OF_TOOLS = re.compile(
    r"(?:skaffold|backstage\.io|k3d\.io|eksctl\.io|kuttl\.dev|kpt\.dev|audit\.k8s\.io|kops\.k8s\.io|ctlptl\.dev"
    r"|(?:kind|kwok|config\.kwok)\.x-k8s\.io|(?:chainsaw|cli)\.kyverno\.io|deploy\.cloud\.google\.com"
    r"|kubeadm\.k8s\.io|[\w.]*config\.k8s\.io|score\.dev)/|builtin$"
)
"""The API groups of files that a program reads, and no API server."""
_SIGNS = tuple(
    re.compile(rf"""(?:^|[{{,])[\s-]*["']?{key}""", re.MULTILINE)
    for key in (r"""kind["']?\s*:""", r"""apiVersion["']?\s*:""", r"""metadata["']?\s*:""")
)
_BODIES = frozenset({"spec", "data", "stringData", "rules", "subjects", "items"})
_USUAL_KIND = re.compile(
    "Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet|Job|CronJob|Service|Ingress|NetworkPolicy|ConfigMap|Secret|Namespace"
)
_HAS_USUAL_KIND = re.compile(rf"""(?:^|[{{,] *)["']?kind["']?\s*:\s*["']?(?:{_USUAL_KIND.pattern})\b""", re.MULTILINE)
_NEVER_DEPLOYED = frozenset(
    {"tests", "__tests__", "testdata", "test-data", "fixtures", "fixture", "e2e", "vendor", "third_party", "ci"}
    | {"golden", "__snapshots__", "site-packages", "patches", "unittests", "unit-tests", "unit_tests", "cue.mod"}
)
_SELDOM_DEPLOYED = frozenset({"examples", "example", "samples", "docs", "doc", "hack", "test"})
_SHELVED = re.compile(
    r"[_.]*(?:archived?|archives|attic|deprecated|obsolete|retired|graveyard|unused|disabled|old|decommissioned)"
    r"|_templates?|[\d_-]*(?:template|skeleton|scaffold|boilerplate)|\{\{.*"
    r"|.+[-_.](?:old|bak|deprecated|disabled|archived)",
    re.IGNORECASE,
)
OF_ENVIRONMENTS = frozenset({"overlays", "overlay", "envs", "env", "environments", "clusters", "stages"})
"""Each folder in one of these is an environment, whatever its name."""
_ENVIRONMENTS = {
    **dict.fromkeys(("production", "prod", "prd"), "production"),
    **dict.fromkeys(("staging", "stage", "stg"), "staging"),
    **dict.fromkeys(("development", "dev"), "development"),
    **dict.fromkeys(("test", "testing"), "test"),
    **{name: name for name in ("local", "qa", "uat", "preprod", "sandbox", "preview", "minikube")},
}
_FOR_DEVELOPMENT = frozenset(
    {"development", "local", "minikube", "preview", "sandbox", "test"}
    | {"kind", "k3d", "tilt", "ci", "e2e", "lint", "example", "sample", "demo"}
)


def is_meant_as_object(data: dict[str, Plain]) -> bool:
    """Whether it is meant as a Kubernetes object, also one that lacks its kind, version or name, which is an error."""
    version = data.get("apiVersion")
    has_body = bool(data.keys() & {"metadata", "spec"})
    is_local = at(data, "metadata", "annotations", "config.kubernetes.io/local-config") in ("true", True)
    if is_local or _OF_TOOLS.match(str(version)) or (version, data.get("kind")) == ("v1", "Config"):
        return False
    if _USUAL_KIND.fullmatch(str(data.get("kind"))) or (version == "v1" and not isinstance(data.get("kind", ""), str)):
        return True
    if "kind" in data and "apiVersion" in data:
        is_built_in = version == "v1" or ("/" in str(version) and "." not in str(version)) or ".k8s.io/" in str(version)
        return "metadata" in data or (is_built_in and bool(data.keys() & _BODIES))
    return (bool(data.keys() & {"kind", "apiVersion"}) and has_body) or {"metadata", "spec"} <= data.keys()


def may_be_manifest(text: str) -> bool:
    """Whether the text looks like a manifest, for a file that was found by searching, whether it parses or not."""
    kind, version, metadata = (bool(sign.search(text)) for sign in _SIGNS)
    return kind + version + metadata > 1 or bool(_HAS_USUAL_KIND.search(text)) or ((kind or version) and "spec" in text)


def is_never_deployed(folder: Path) -> bool:
    return folder.name in _NEVER_DEPLOYED and folder.parent.name not in OF_ENVIRONMENTS


def is_seldom_deployed(folder: Path) -> bool:
    """Whether its name says that nobody deploys it. ``test`` beside ``production`` is an environment."""
    if folder.name not in _SELDOM_DEPLOYED or folder.parent.name in OF_ENVIRONMENTS:
        return False
    others = (name for name in _ENVIRONMENTS if name != folder.name)
    return folder.name not in _ENVIRONMENTS or not any((folder.parent / name).is_dir() for name in others)


def is_shelved(folder: Path) -> bool:
    """Whether it is an archive, or a pattern to copy. With a chart or an object of its name, it is an application."""
    if not _SHELVED.fullmatch(folder.name):
        return False
    own_name = re.compile(rf"""\bname: ["']?{re.escape(folder.name)}\b""")
    return not any(own_name.search(text_of(file)) for file in folder.glob("*.y*ml"))


def environment_named(word: str) -> str:
    """Returns ``production`` for ``prod``; empty for a word that names none."""
    return _ENVIRONMENTS.get(word.lower(), "")


def environment_in(name: str) -> str:
    """Returns ``production`` for ``web-prod.yaml``; empty unless a word of the name is an environment."""
    return next(filter(None, map(environment_named, re.split(r"[^A-Za-z0-9]+", name))), "")


def names_development(word: str) -> bool:
    """Whether it names something whose users and data are not real."""
    return (environment_named(word) or word.lower()) in _FOR_DEVELOPMENT
