"""Checks a folder of manifests against every rule."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.audit import availability, pod_security, policies, references, versions
from sim.manifests.audit.locations import Locations
from sim.manifests.audit.model import Audited, Rule, Severity
from sim.manifests.read.objects import objects_of
from sim.topology.policy.loading import read_manifests
from sim.topology.policy.name_resolution import notes_on_names
from sim.topology.policy.tree import ManifestTree, read_tree

# These rules are checked while the manifests are read, so they need no check function.
REFUSED = Rule("manifest-refused", Severity.ERROR, "An API server refuses a manifest", lambda _: iter(()))
RULES = (
    REFUSED,
    *versions.RULES,
    *references.RULES,
    *availability.RULES,
    *pod_security.RULES,
    *policies.RULES,
)


@dataclass(frozen=True, slots=True)
class Finding:
    """``subject`` is the object; empty in a file that cannot be read. ``file`` is relative to ``base`` if below it."""

    rule: Rule
    subject: str
    message: str
    file: str
    line: int


@dataclass(frozen=True, slots=True)
class Audit:
    """``kinds`` counts the objects.

    ``judged`` are the rules that were checked: only the first if a manifest is invalid.
    """

    root: Path
    base: Path
    kinds: Mapping[str, int]
    judged: Sequence[Rule]
    findings: Sequence[Finding]
    notes: Sequence[str]

    @property
    def objects(self) -> int:
        return sum(self.kinds.values())

    def count(self, severity: Severity) -> int:
        return sum(finding.rule.severity is severity for finding in self.findings)


def audit_manifests(root: Path, base: Path) -> Audit:
    """Audit ``root``, and name files relative to ``base``.

    Raises BadInput for a folder without manifests or of several deployments, and for kustomizations that cannot be
    built here.
    """
    tree = read_tree(root)
    tree.errors.raise_any()
    try:
        manifests, objects = read_manifests(tree), objects_of(tree)
    except BadInput:
        if not tree.errors.found or tree.errors.next_step:  # not the manifests, but the folder is wrong
            raise
        return Audit(tree.root, base, {}, (REFUSED,), tuple(_refused(tree, base)), ())
    if not objects:
        raise BadInput(f"{tree.root}: no Kubernetes objects.", next_step="name a folder of manifests")
    locations = Locations(tree)
    audited = Audited(objects, manifests, locations.namespaces)
    findings = []
    for rule in RULES:
        for remark in rule.check(audited):
            file, line = locations.find(remark.subject, remark.near)
            findings.append(Finding(rule, str(remark.subject), remark.message, _shown(file, base), line))
    findings.sort(
        key=lambda each: (each.rule.severity is Severity.WARNING, RULES.index(each.rule), each.file, each.line)
    )
    notes = (*manifests.left_out, *notes_on_names(manifests.cluster))
    return Audit(tree.root, base, Counter(known.kind for known in objects), RULES, findings, notes)


def _shown(file: Path, base: Path) -> str:
    return str(file.relative_to(base) if file.is_relative_to(base) else file)


def _refused(tree: ManifestTree, base: Path) -> Iterator[Finding]:
    folder = tree.root if tree.root.is_dir() else tree.root.parent
    for file, mark, message in sorted(set(tree.errors.found)):
        yield Finding(REFUSED, "", message, _shown((folder / file).resolve(), base), max(1, mark.line))
