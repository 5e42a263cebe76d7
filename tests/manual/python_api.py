"""The manual's page of the pytest fixtures and ``sim.platform``, made from their signatures and docstrings."""

from __future__ import annotations

import ast
import inspect
import re
import textwrap
from collections.abc import Callable, Iterator
from itertools import pairwise

from sim.faults.table import ALL_FAULTS, DRILL_FAULTS, FAULTS
from sim.testing import accounts
from sim.testing.answers import CommandResult, Connection, Writes
from sim.testing.faults import ActiveFault, Faults
from sim.testing.hooks import pytest_sim_migrate
from sim.testing.linked_platform import platform
from sim.testing.marks import OPTIONS
from sim.testing.platform import Platform, Service

FIXTURES: dict[str, type] = {"sim_platform": Platform, "sim_service": Service, "sim_faults": Faults}
RESULTS: tuple[type, ...] = (
    ActiveFault,
    Writes,
    Connection,
    CommandResult,
    accounts.MySql,
    accounts.PostgreSql,
    accounts.MongoDb,
    accounts.RabbitMq,
    accounts.Redis,
    accounts.Bucket,
)
_INTRODUCTION = """\
# The Python API

Generated from the code by `nox -s docs`. It is the same on the documented platform and on your own manifests.
[Concepts](../concepts.md#in-pytest) has more, and [the plugin's page](pytest-plugin.md) its options and the reset.

Every failure raises a `sim.errors.SimError`, whose message says what to do.
A wrong name or argument raises its subclass `BadInput`.
"""
_MARK = """\
## The mark
```text
@pytest.mark.sim(*names, services=False, broker_cluster=False, reset="quick")
```
`names` are the services and servers that the test needs.
With your own manifests or `--sim-stack`, the whole stack runs, and only `reset` has an effect.
"""
_WIDTH = 120


def api_reference() -> str:
    parts = [_INTRODUCTION, _MARK, _table("option", {f"`{name}`": text for name, text in OPTIONS.items()})]
    for fixture, kind in FIXTURES.items():
        parts += _class(kind, fixture, f"{fixture}.")
        if kind is Faults:
            parts.append(_fault_options())
    for kind in RESULTS:
        parts += _class(kind, kind.__name__, f"{kind.__name__}.")
    parts += [_function(platform, "sim.platform", "##"), _function(pytest_sim_migrate, "pytest_sim_migrate", "##")]
    return "\n".join(parts)


def _class(kind: type, title: str, prefix: str) -> Iterator[str]:
    yield f"## {title}\n{_text_of(kind)}\n"
    if attributes := dict(_attributes(kind)):
        yield _table("attribute", attributes)
    for name, member in vars(kind).items():
        if inspect.isfunction(member) and not name.startswith("_"):
            yield _function(member, f"{prefix}{name}", "###")


def _attributes(kind: type) -> Iterator[tuple[str, str]]:
    """Python keeps no docstring of a field, so those are read from the source."""
    (definition,) = ast.parse(textwrap.dedent(inspect.getsource(kind))).body
    assert isinstance(definition, ast.ClassDef)
    for statement, following in pairwise([*definition.body, ast.Pass()]):
        if isinstance(statement, ast.AnnAssign):
            is_text = isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant)
            text = ast.literal_eval(following.value) if is_text and isinstance(following, ast.Expr) else ""
            yield f"`{ast.unparse(statement.target)}: {ast.unparse(statement.annotation)}`", _markdown(text)
    for name, member in vars(kind).items():
        if isinstance(member, property) and member.fget and not name.startswith("_"):
            yield f"`{name}: {_short(member.fget.__annotations__['return'])}`", _text_of(member)


def _function(function: Callable[..., object], name: str, heading: str) -> str:
    signature = inspect.signature(function)
    parameters = [each for each in signature.parameters.values() if each.name != "self"]
    # Annotations are text here, and are shown without their quotes.
    listed = _short(re.sub(r": '([^']*)'", r": \1", str(inspect.Signature(parameters))))
    returned = re.sub(r"^Iterator\[", "ContextManager[", _short(signature.return_annotation))
    line = f"{name}{listed} -> {returned}"
    if len(line) > _WIDTH:
        line = re.sub(r"(\(|, )(?=\w+: |\*)", lambda found: f"{found[1].rstrip()}\n    ", line).replace(
            ") ->", ",\n) ->"
        )
    return f"{heading} {name}\n```text\n{line}\n```\n{_text_of(function)}\n"


def _fault_options() -> str:
    rows = {}
    for name, kind in ALL_FAULTS.items():
        if kind.stays or name in DRILL_FAULTS:
            options = [f"`{option}={default:g}`" for option, default in kind.options.items()]
            options += ["`against`"] if kind.takes_peers else []
            where = "" if name in FAULTS else " (only on your own manifests)"
            rows[f"`{name}`"] = f"{kind.summary}{where} | {', '.join(options)}"
    lines = [
        "### Faults and their options",
        "| fault | what it does | options, with their defaults |",
        "| --- | --- | --- |",
    ]
    return "\n".join([*lines, *(f"| {name} | {cells} |" for name, cells in rows.items()), ""])


def _table(heading: str, rows: dict[str, str]) -> str:
    lines = [f"| {heading} | |", "| --- | --- |"]
    for name, text in rows.items():
        lines.append("| {} | {} |".format(name.replace("|", r"\|"), " ".join(text.split())))
    return "\n".join([*lines, ""])


def _short(annotation: str) -> str:
    return annotation.replace("accounts.", "").replace("Say", "Callable[[str], None]")


def _text_of(documented: object) -> str:
    return _markdown(inspect.getdoc(documented) or "")


def _markdown(docstring: str) -> str:
    return docstring.replace("``", "`")
