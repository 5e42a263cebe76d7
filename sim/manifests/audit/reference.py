"""The reference page of the rules, from their table."""

from __future__ import annotations

from sim.manifests.audit.rules.table import GROUPS

_HEAD = """\
# Rules of `sim audit`

Written by `sim render audit-rules`; do not edit. [The guide](../guides/audit.md) explains the command.

An **error** will not work, and makes the exit code 1. A **warning** works until something happens, or depends on
something that is not in the manifests; it fails with `--strict`. Where an entry says so, a rule for errors reports its
doubtful cases as warnings.
"""


def render_audit_rules() -> str:
    parts = [_HEAD]
    for heading, rules in GROUPS.items():
        parts.append(f"## {heading}\n")
        parts += (
            f"### {rule.name}\n\n**{rule.title}** ({rule.severity}). {rule.reason}\n\nFix: {rule.mend}\n"
            for rule in rules
        )
    return "\n".join(parts)
