"""Step 1 of a path, for the tests of the audit's own rules."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from sim.cli import audit
from sim.manifests.audit.audit import RULES, Audit


def audit_manifests(root: Path, base: Path) -> Audit:
    """Without the predictions and the other rules beside that table."""
    found = audit.audit_manifests(root, base)
    return replace(found, findings=[finding for finding in found.findings if finding.rule in RULES])
