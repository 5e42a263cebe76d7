"""What a rule finds, why that matters, its fix and how to accept it: for ``sim docs`` and SARIF."""

from __future__ import annotations

import textwrap
from typing import TYPE_CHECKING

from sim.manifests.audit.model import AuditRule
from sim.result import Rule

if TYPE_CHECKING:
    from sim.checks.run_rules import RunRule


_COLUMNS = 80
_NEVER_FAILS = (
    "This rule never reports a FAIL. The report prints the line for sim-accepted.yaml that accepts an UNKNOWN, if one "
    "can: sim docs not-verified"
)
_ACCEPT = "Add this to sim-accepted.yaml, which `sim verify` reads:"


def docs_command(name: str) -> str:
    return f"sim docs {name}"


def accepting_entry(name: str) -> str:
    return (
        f"- rule: {name}\n"
        "  reason: why this is acceptable\n"
        "  # subject: Deployment shop/web   # only this object; * and ? are wildcards\n"
        "  # until: 2030-01-31              # the last day on which it applies"
    )


def explanation_text(rule: Rule) -> str:
    commands = f"sim verify step {rule.step.number}"
    if isinstance(rule, AuditRule):
        commands = f"sim audit, {commands}"
    blocks = [f"{rule.name} ({severity_text(rule)}; {commands})\n{_wrapped(rule.title, '')}"]
    blocks += (f"{label}\n{_wrapped(text)}" for label, text in _parts(rule))
    entry = textwrap.indent(accepting_entry(rule.name), "  ")
    blocks.append("To accept it\n" + (f"{_wrapped(_ACCEPT)}\n\n{entry}" if rule.can_fail else _wrapped(_NEVER_FAILS)))
    return "\n\n".join(blocks)


def run_rule_text(rule: RunRule) -> str:
    parts = ("What it finds", rule.finds), ("Why it matters", rule.reason), ("Fix", rule.fix)
    entry = f"  - rule: {rule.name}\n    subject: {rule.subject}\n    reason: why this is acceptable"
    blocks = [f"{rule.name} ({rule.verdict}; sim run, sim drill)\n{rule.title}"]
    blocks += (f"{label}\n{_wrapped(text)}" for label, text in parts)
    return "\n\n".join((*blocks, f"To accept it\n  Add this to sim-accepted.yaml:\n\n{entry}"))


def explanation_markdown(rule: Rule) -> str:
    return "\n".join(f"- **{label}:** {text}" for label, text in _parts(rule))


def _parts(rule: Rule) -> list[tuple[str, str]]:
    """A rule that was read from a stored report has only its title."""
    parts = ("What it finds", rule.finds), ("Why it matters", rule.reason), ("Fix", rule.fix)
    return [(label, text) for label, text in parts if text]


def severity_text(rule: Rule) -> str:
    return rule.severity if rule.can_fail else "never a FAIL"


def _wrapped(text: str, indent: str = "  ") -> str:
    return textwrap.fill(
        text, _COLUMNS, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False
    )
