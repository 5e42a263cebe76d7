"""The page of all rules."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.not_checked import REASONS
from sim.report.explanation import accepting_entry, explanation_markdown, severity_text
from sim.result import Rule

_HEAD = """\
# Rules

Written by `nox -s docs`; do not edit. `sim docs RULE` prints one rule.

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
                f"### {name}\n\n**{first.title}** ({severity_text(first)})\n\n{names}{explanation_markdown(first)}\n"
            )
    return "\n".join([*parts, _NOT_CHECKED_HEAD + _reasons_table()])


def _reasons_table() -> str:
    return "".join(f"| `{name}` | {reason.ground} | {reason.meaning} |\n" for name, reason in REASONS.items())
