"""``--fix`` from beginning to end. Whatever happens here, the report of the verification is kept."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.errors import RigError, SimError
from sim.manifests.read.repository import Repository
from sim.report.groups import Alike
from sim.result import Result, has_live_step
from sim.support.redaction import GATE
from sim.verify.context import Verification
from sim.verify.fixes.candidates import Candidate
from sim.verify.fixes.policies import suggested_policies
from sim.verify.fixes.proof import Prover
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.tree import Tree
from sim.verify.report.causes import summary_of
from sim.verify.report.fixes import PATCH_FILE, POLICIES_FILE, Fix, FixState
from sim.verify.report.model import Report
from sim.verify.saved.writing import save_fixes
from sim.verify.scratch import scratch_folder
from sim.verify.sources import Sources

_TRACEBACK_FILE = "fix-traceback.txt"


@dataclass(slots=True)
class _Output:
    """What ``--fix`` has produced. It is filled step by step, so it has what there was before an error or Ctrl-C."""

    fixes: list[Fix] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    """The text of each file for the report's folder, by its name."""


def with_fixes(report: Report, context: Verification, sources: Sources) -> Report:
    """Finds and proves fixes, writes their patch, and returns the report with them. Raises RigError.

    This comes after the folder's redaction: the patch has no secret, and must stay as it is.
    """
    output = _Output()
    try:
        _suggest_policies(report, context, output)
        _prove_edits(report, context, sources, output)
    except KeyboardInterrupt:
        report = replace(report, interrupted=True)
        note = "--fix was interrupted"
    except SimError as error:
        note = f"--fix did not finish: {error.what}"
    except OSError as error:
        note = f"--fix did not finish: {error}"
    except Exception as error:  # noqa: BLE001 - a defect here must not cost the report
        output.files[_TRACEBACK_FILE] = GATE.redact(traceback.format_exc())
        note = f"--fix did not finish: internal error in sim: {type(error).__name__}. Report it with {_TRACEBACK_FILE}"
    else:
        note = "" if output.files.get(PATCH_FILE) else "--fix has nothing to patch"
    if note:
        report = replace(report, notes=(*report.notes, GATE.redact(note)))
    report = replace(report, fixes=tuple(output.fixes), patch_root=_patch_root(sources))
    _write(context.folder, report, output.files)
    return report


def _suggest_policies(report: Report, context: Verification, output: _Output) -> None:
    if suggested := suggested_policies(context.units[0].inventory, report.failures):
        fix, text = suggested
        output.fixes.append(fix)
        output.files[POLICIES_FILE] = text


def _prove_edits(report: Report, context: Verification, sources: Sources, output: _Output) -> None:
    """Tries the edits for the report's findings on a copy of the manifests. Their fixes go first in the output."""
    if not any(failure.rule.name in FIXES for failure in report.failures):
        return
    with scratch_folder() as scratch:
        context.say("proving the fixes: copying the manifests")
        tree = Tree(sources, context.units, scratch / "tree", context.folder.parent)
        prover = Prover(context, sources, tree, scratch)
        try:
            prover.statically(report.failures)
            if has_live_step(context.steps) and context.options.capabilities.deploys_workloads:
                prover.live(report.results)
        finally:
            prover.leave_risks_to_user()
            output.files[PATCH_FILE] = prover.patch()
            fixes = _as_fixes(prover.candidates, tree, lambda text: GATE.redact(tree.as_given(text)))
            output.fixes = fixes + output.fixes
            if of_steps := [*scratch.glob("*-traceback.txt"), *scratch.glob("old/*-traceback.txt")]:
                output.files[_TRACEBACK_FILE] = GATE.redact(of_steps[0].read_text(encoding="utf-8"))


def _patch_root(sources: Sources) -> str:
    """The folder that the patch's names begin in; empty if that is the current one."""
    root = Repository.around(sources.folder.resolve()).root
    return "" if root == Path.cwd().resolve() else str(root)


def _write(folder: Path, report: Report, files: Mapping[str, str]) -> None:
    try:
        for name, text in files.items():
            if text:
                (folder / name).write_bytes(text.encode("utf-8", "surrogateescape"))
        save_fixes(folder, report)
    except OSError as error:
        raise RigError(
            f"the fixes could not be written to {folder} ({error.strerror}).", next_step="free some disk space"
        ) from error


def _as_fixes(candidates: Sequence[Candidate], tree: Tree, clean: Callable[[str], str]) -> list[Fix]:
    """One fix for all candidates with the same title and outcome. Those in the patch come first."""
    groups: dict[tuple[FixState, str, str], list[Candidate]] = {}
    for candidate in candidates:
        groups.setdefault((candidate.state, candidate.title, candidate.why), []).append(candidate)
    fixes = [_as_fix(group, tree, clean) for group in groups.values()]
    return sorted(fixes, key=lambda fix: list(FixState).index(fix.state))


def _as_fix(group: Sequence[Candidate], tree: Tree, clean: Callable[[str], str]) -> Fix:
    first = group[0]
    findings = [finding for candidate in group for finding in candidate.findings]
    after = [result for candidate in group for result in candidate.after]
    after_text = clean(_summarize(after))
    if not after_text and first.state in (FixState.NOT_DRILLED, FixState.PROVED):
        after_text = "The static steps do not report it."
    return Fix(
        title=first.title,
        keys=tuple(dict.fromkeys(finding.key for finding in findings)),
        files=() if first.state is FixState.ADVICE else _edited_files(group, tree),
        state=first.state,
        cost=clean(_costs(group)),
        before=clean(_summarize(_measured_again(findings, after) or findings)),
        after=after_text,
        why=clean(first.why),
        upgrade=clean(_summarize([result for candidate in group for result in candidate.upgrade[:1]])),
    )


def _edited_files(group: Sequence[Candidate], tree: Tree) -> tuple[str, ...]:
    return tuple(sorted({tree.name_of(edit.file) for candidate in group for edit in candidate.edits}))


def _costs(group: Sequence[Candidate]) -> str:
    """What the changes cost, each sentence once."""
    costs = (cost for candidate in group for cost in candidate.costs)
    sentences = (f"{sentence.removesuffix('.')}." for cost in costs for sentence in cost.split(". ") if sentence)
    return " ".join(dict.fromkeys(sentences))


def _measured_again(findings: Sequence[Result], after: Sequence[Result]) -> list[Result]:
    """The findings whose rule has a result on the same subject after the fix."""
    judged = {result.key[:2] for result in after}
    return [finding for finding in findings if finding.key[:2] in judged]


def _summarize(results: Sequence[Result]) -> str:
    if not results:
        return ""
    return summary_of(Alike(results), with_subject=len({result.subject for result in results}) > 1)
