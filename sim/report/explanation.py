"""What a rule finds, why that matters, its fix and how to accept it: for ``sim docs``, SARIF and the reference."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping, Sequence

from sim.checks.run_rules import RunRule
from sim.manifests.audit.model import Rule as AuditRule
from sim.not_checked import REASONS
from sim.result import Rule

_COLUMNS = 80
_NEVER_FAILS = (
    "This rule never reports a FAIL. The report prints the line for sim-accepted.yaml that accepts an UNKNOWN, if one "
    "can: sim docs not-verified"
)
_ACCEPT = "Add this to sim-accepted.yaml, which `sim verify` reads:"
_HEAD = """\
# Rules

Written by `sim render audit-rules`; do not edit. `sim docs RULE` prints one rule.

[`sim verify`](../guides/verify.md) checks them all. [`sim audit`](audit.md) checks those of its step 1, which include
the rules under the headings that begin with "Audit".

| Severity | Meaning | Exit code |
| --- | --- | --- |
| critical | Data is lost, or is open to those who must not have it. | 1 |
| error | It does not work. | 1 |
| warning | It works until something happens, or depends on what is not in the manifests. | 0; 1 with `--strict` |
| note | It is true, but [expected](repositories.md#notes). | 0 |

Each rule is listed with its usual severity, and its text says when a finding has another. To
[accept a finding](../guides/verify.md#accepting-a-finding) of `sim verify`, add its rule to `sim-accepted.yaml`:

```yaml
{entry}
```
"""
_NOT_CHECKED_HEAD = """\
## Not checked

Only these reasons let a run pass without a result. With `--strict`, none does. Reports have them as `not_checked`.

| Reason | Kind | Meaning |
| --- | --- | --- |
"""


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
    blocks = [f"{rule.name} ({_severity(rule)}; {commands})\n{_wrapped(rule.title, '')}"]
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


def render_rule_reference(groups: Mapping[str, Sequence[Rule]]) -> str:
    parts = [_HEAD.format(entry=accepting_entry("data-not-persistent"))]
    for heading, rules in groups.items():
        parts.append(f"## {heading}\n")
        alike: dict[str, list[Rule]] = {}
        for rule in rules:
            alike.setdefault(rule.finds, []).append(rule)
        for first, *others in alike.values():
            name = f"STEP{first.name.removeprefix(first.step)}" if others else first.name
            names = f"- **Names:** {', '.join(f'`{each.name}`' for each in (first, *others))}\n" if others else ""
            parts.append(
                f"### {name}\n\n**{first.title}** ({_severity(first)})\n\n{names}{explanation_markdown(first)}\n"
            )
    return "\n".join([*parts, _NOT_CHECKED_HEAD + _reasons_table()])


def _reasons_table() -> str:
    return "".join(f"| `{name}` | {reason.ground} | {reason.meaning} |\n" for name, reason in REASONS.items())


def _parts(rule: Rule) -> list[tuple[str, str]]:
    """A rule that was read from a stored report has only its title."""
    parts = ("What it finds", rule.finds), ("Why it matters", rule.reason), ("Fix", rule.mend)
    return [(label, text) for label, text in parts if text]


def _severity(rule: Rule) -> str:
    return rule.severity if rule.can_fail else "never a FAIL"


def _wrapped(text: str, indent: str = "  ") -> str:
    return textwrap.fill(
        text, _COLUMNS, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False
    )
