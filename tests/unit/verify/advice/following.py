"""An example of a rule, the edits that its advice asks for, and what step 1 finds before and after them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from sim.manifests.audit.audit import audit_set
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.read.paths import read_paths
from sim.report.groups import short_name
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.accepted.accounts import account_results
from sim.verify.checks.accepted.jobs import job_results
from sim.verify.checks.accepted.stray_logins import stray_login_results
from sim.verify.checks.predicted.readiness import PROBE_MISSING
from sim.verify.checks.predicted.side_effects import side_effect_results
from sim.verify.checks.predicted.table import PREDICTIONS
from sim.verify.checks.predicted.upgrade import upgrade_results

Edit = str | Callable[[str], str]
"""``OLD => NEW`` replaces the last OLD, ``OLD ==> NEW`` all. ``+ TEXT`` adds objects, ``- KIND NAME`` removes one."""
Ways = Mapping[str, Edit | tuple[Edit, ...]]
"""The words of each alternative that an advice offers → its edits. `` … `` in the words skips some."""


@dataclass(frozen=True)
class Case:
    """``never``: words that the advice must not have for this example. ``old``: the other side of ``--against``."""

    rule: str
    name: str
    manifests: str
    ways: Ways = field(default_factory=dict)
    never: tuple[str, ...] = ()
    says: str = ""
    old: str = ""

    def __str__(self) -> str:
        return f"{self.rule}: {self.name}"


def as_text(*objects: object) -> str:
    """In flow style, on one line each."""
    dumped = (yaml.dump(data, Dumper=_NoAliases, default_flow_style=True, width=10**6) for data in objects)
    return "".join(f"---\n{line}" for line in dumped)


class _NoAliases(yaml.SafeDumper):
    def ignore_aliases(self, _data: object) -> bool:
        return True


def edited(text: str, edits: Edit | tuple[Edit, ...]) -> str:
    for edit in edits if isinstance(edits, tuple) else (edits,):
        before, text = text, _apply(text, edit)
        assert text != before, f"it changes nothing: {edit}"
    return text


def _apply(text: str, edit: Edit) -> str:
    if callable(edit):
        return edit(text)
    if edit.startswith("+ "):
        return text + edit.removeprefix("+ ")
    if edit.startswith("- "):
        kind, name = edit.split()[1:]
        documents = text.split("---\n")
        last = max(index for index, part in enumerate(documents) if f"kind: {kind}\nmetadata: {{name: {name}," in part)
        return "---\n".join(documents[:last] + documents[last + 1 :])
    if " ==> " in edit:
        return text.replace(*edit.split(" ==> "))
    old, new = edit.split(" => ")
    return new.join(text.rsplit(old, 1))


def inventory_in(folder: Path, text: str) -> Inventory:
    (folder / "all.yaml").write_text(text)
    return discover(read_paths([folder / "all.yaml"]).objects)


def step_1(folder: Path, text: str, old: str = "") -> list[Result]:
    """Its failures, without an API server."""
    (folder / "all.yaml").write_text(text)
    manifests = read_paths([folder / "all.yaml"])
    inventory = discover(manifests.objects)
    results = list(audit_set(manifests, folder).findings)
    for check in (account_results, stray_login_results, job_results, *PREDICTIONS):
        results += check(inventory)
    if old:
        earlier = inventory_in(folder, old)
        results += (*upgrade_results(earlier, inventory), *side_effect_results(earlier, inventory, elsewhere=()))
    return [result for result in results if result.status is Status.FAIL]


def assert_says(advice: str, words: str) -> None:
    assert [part for part in words.split(" … ") if part not in advice] == [], advice


def assert_fits(case: Case, advice: str) -> None:
    assert case.ways or case.says
    for words in (*case.ways, case.says):
        assert_says(advice, words)
    assert [words for words in case.never if words in advice] == [], advice


def assert_nothing_new(before: Iterable[Result], after: Iterable[Result], advice: str) -> None:
    """A finding is not new if the advice tells the user to accept it.

    The examples' pods have no probes, which shows only once a Service leads to them.
    """
    had = {(result.rule.name, short_name(result.subject)) for result in before}
    after = [result for result in after if result.rule != PROBE_MISSING]
    new = [result for result in after if (result.rule.name, short_name(result.subject)) not in had]
    assert [
        f"{result.rule.name}: {result.message}" for result in new if f"accept {result.rule.name}" not in advice
    ] == []
