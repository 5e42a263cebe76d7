"""``--fix`` from beginning to end. Whatever happens here, the report of the verification is kept."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from sim.errors import RigError, SimError
from sim.manifests.read.repository import Repository
from sim.report.groups import Alike
from sim.result import Result
from sim.verify.context import Verification
from sim.verify.fixes.candidates import Candidate
from sim.verify.fixes.policies import suggested_policies
from sim.verify.fixes.proof import Prover
from sim.verify.fixes.rules.table import FIXES
from sim.verify.fixes.tree import Tree
from sim.verify.redaction import Redactor
from sim.verify.report.causes import summary_of
from sim.verify.report.fixes import PATCH_FILE, POLICIES_FILE, Fix, FixState
from sim.verify.report.model import Report
from sim.verify.saved.folder import save_fixes
from sim.verify.sources import Sources, scratch_folder

_TRACEBACK_FILE = "fix-traceback.txt"


def with_fixes(report: Report, context: Verification, sources: Sources) -> Report:
    """Writes the patch, after the folder's redaction: it has no secret, and must stay as it is. Raises RigError."""
    redactor = Redactor.of([each.inventory for each in context.units], context.secrets)
    fixes, files, note = list[Fix](), dict[str, str](), ""
    try:
        _find(report, context, sources, redactor, fixes, files)
    except KeyboardInterrupt:
        report, note = replace(report, interrupted=True), "--fix was interrupted"
    except (SimError, OSError) as error:
        note = f"--fix did not finish: {error.what if isinstance(error, SimError) else error}"
    except Exception as error:  # noqa: BLE001 - a defect here must not cost the report
        files[_TRACEBACK_FILE] = redactor.text(traceback.format_exc())
        note = f"--fix did not finish: internal error in sim: {type(error).__name__}. Report it with {_TRACEBACK_FILE}"
    if not note and not files.get(PATCH_FILE):
        note = "--fix has nothing to patch"
    notes = (*report.notes, *filter(None, [redactor.text(note)]))
    root = Repository.around(sources.paths[0].resolve()).root
    report = replace(report, fixes=tuple(fixes), notes=notes, patch_root=str(root) * (root != Path.cwd().resolve()))
    try:
        for name, text in (each for each in files.items() if each[1]):
            (context.folder / name).write_bytes(text.encode("utf-8", "surrogateescape"))
        save_fixes(context.folder, report)
    except OSError as error:
        raise RigError(
            f"the fixes could not be written to {context.folder} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return report


def _find(  # noqa: PLR0917 - the last two are filled as far as it gets
    report: Report, context: Verification, sources: Sources, redactor: Redactor, fixes: list[Fix], files: dict[str, str]
) -> None:
    if suggested := suggested_policies(context.inventory, report.failures):
        fixes.append(suggested[0])
        files[POLICIES_FILE] = suggested[1]
    if not any(each.rule.name in FIXES for each in report.failures):
        return
    with scratch_folder() as scratch:
        context.say("proving the fixes: copying the manifests")
        tree = Tree(sources, context.units, scratch / "tree", context.folder.parent)
        prover = Prover(context, tree, scratch, redactor)
        try:
            prover.statically(report.failures)
            if context.options.shared is None:  # sim deploys nothing in the user's cluster
                prover.live(report.results)
        finally:
            files[PATCH_FILE] = prover.patch()
            fixes[:0] = _as_fixes(prover.candidates, tree, lambda text: redactor.text(tree.as_given(text)))


def _as_fixes(candidates: Sequence[Candidate], tree: Tree, clean: Callable[[str], str]) -> list[Fix]:
    """Those with one title and one outcome are one fix. The patch comes first."""
    alike: dict[tuple[FixState, str, str], list[Candidate]] = {}
    for each in candidates:
        alike.setdefault((each.state, each.title, each.why), []).append(each)
    fixes = []
    for (state, title, why), own in alike.items():
        findings = [finding for each in own for finding in each.findings]
        after = [result for each in own for result in each.after]
        edited = [edit.file for each in own for edit in each.edits] if state is not FixState.ADVICE else []
        before = [each for each in findings if any(each.key[:2] == one.key[:2] for one in after)] or findings
        is_static = state is FixState.NOT_DRILLED
        fixes.append(
            Fix(
                title,
                tuple(dict.fromkeys(each.key for each in findings)),
                tuple(sorted(set(map(tree.name_of, edited)))),
                state,
                " ".join(dict.fromkeys(_sentences(change.cost for each in own for _, change in each.changes))),
                clean(_in_short(before)),
                clean(_in_short(after)) or "The static steps do not report it." * is_static,
                clean(why),
            )
        )
    return sorted(fixes, key=lambda each: list(FixState).index(each.state))


def _sentences(texts: Iterable[str]) -> Iterable[str]:
    return (f"{each.removesuffix('.')}." for text in texts for each in text.split(". ") if each)


def _in_short(results: Sequence[Result]) -> str:
    return summary_of(Alike(results), with_subject=len({each.subject for each in results}) > 1) if results else ""
