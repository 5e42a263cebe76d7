"""The options and the phases of ``--only mistakes``. All that a seed has finished is kept in its folder."""

from __future__ import annotations

import argparse
import fcntl
import os
import secrets
import sys
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import chain
from pathlib import Path

from sim.engine.connection import connect
from sim.engine.images import offline
from sim.errors import EXIT_INTERRUPTED, EXIT_PASS, EXIT_UNKNOWN, BadInput, RigError, SimError
from sim.verdict import Status
from tests.bench.mistakes.applications import APPLICATIONS, ROOT, digest_of, ensure_image
from tests.bench.mistakes.batches import batches_to_drill, batches_to_start
from tests.bench.mistakes.deciding import Deciding, kept_decisions
from tests.bench.mistakes.sample import Candidate, Decision, Quotas, control_of, draw
from tests.bench.mistakes.scoring import Score
from tests.bench.mistakes.summary import customer_lines, sim_lines
from tests.bench.mistakes.verifying import DRILL_OPTIONS, START_OPTIONS, kept_verdicts, verify_batch

_TIMES = "seconds.txt"


def add_options(parser: argparse.ArgumentParser) -> list[argparse.Action]:
    about = "The same seed again resumes. After a change of sim it keeps the customer's decisions, and verifies anew."
    add = parser.add_argument_group("--only mistakes", about).add_argument
    return [
        add("--seed", type=_whole_number, metavar="N", help="default: a new one"),
        add("--broken", type=_whole_number, default=30, metavar="N", help="broken deployments; default: 30"),
        add("--harmless", type=_whole_number, default=30, metavar="N", help="harmless changes; default: 30"),
        add("--applications", nargs="+", choices=APPLICATIONS, metavar="NAME", help=", ".join(APPLICATIONS)),
        add("--customer-only", action="store_true", help="stop once the quotas are full"),
        add("--deployments", nargs="+", metavar="NAME", help="verify only these, which the customer has decided on"),
    ]


def _whole_number(text: str) -> int:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"expected a whole number, not {text!r}")
    return int(text)


def run(options: argparse.Namespace) -> int:
    """Returns the exit code: 0 if the figures are complete and the controls pass, however many mistakes sim found."""
    seed = secrets.randbelow(10**6) if options.seed is None else options.seed
    folder = options.reports / f"mistakes-{seed}"
    print(f"Seed {seed}, in {folder}", flush=True)
    os.environ[offline.VARIABLE] = "1"  # the customer and sim get the same images, and no registry is asked
    try:
        with _locked(folder):
            return EXIT_PASS if _measure(options, seed, folder) else EXIT_UNKNOWN
    except SimError as error:
        print(error, file=sys.stderr)
        return error.exit_code
    except KeyboardInterrupt:
        print(f"Interrupted. The same options with --seed {seed} resume.", file=sys.stderr)
        return EXIT_INTERRUPTED


def _measure(options: argparse.Namespace, seed: int, folder: Path) -> bool:
    """Prints the summary and keeps it. Returns whether its figures are valid."""
    applications = sorted(set(options.applications or APPLICATIONS))
    controls = list(map(control_of, applications))
    drawn = draw(seed, applications)
    decisions = kept_decisions(folder / "customer.jsonl")
    if options.deployments:
        chosen = _named(options.deployments, [*controls, *drawn], decisions)
        gaps = []
    else:
        quotas = Quotas(options.broken, options.harmless)
        _ask_customer(Deciding(controls, drawn, quotas, decisions, folder / "customer.jsonl"))
        sample = quotas.fill(drawn, decisions)
        chosen = [*controls, *chain(*sample.values())]
        short = [outcome for outcome, size in quotas.sizes.items() if len(sample[outcome]) < size]
        gaps = [f"The changes ran out at {len(sample[outcome])} that are {outcome}." for outcome in short]
    lines = [f"# Mistakes of seed {seed}, {os.cpu_count()} cores", *customer_lines(drawn, decisions)]
    times = f"The customer took {_spent_s(folder)} s"
    unchanged = []
    if not options.customer_only:
        folder /= f"sim-{digest_of(ROOT / 'sim')}"
        scores = _ask_sim(chosen, decisions, folder, seed)
        unchanged = [score for score in scores if score.candidate in controls]
        lines += sim_lines(unchanged, [score for score in scores if score not in unchanged])
        times += f", and sim {_spent_s(folder)} s"
        if len(scores) < len(chosen):
            gaps.append(f"sim has no verdict on {len(chosen) - len(scores)} more: see sim.log in their batch.")
    summary = "\n".join([*lines, "", *gaps, f"{times}.", ""])
    file = folder / ("selection.md" if options.deployments else "summary.md")
    file.write_text(summary)
    print(f"\n{summary}\nKept in {file}")
    return not gaps and all(score.verdict.status is Status.PASS for score in unchanged)


def _named(names: Sequence[str], candidates: Sequence[Candidate], decisions: Mapping[str, Decision]) -> list[Candidate]:
    decided = {candidate.name: candidate for candidate in candidates if candidate.name in decisions}
    if unknown := [name for name in names if name not in decided]:
        raise BadInput(
            f"The customer has no decision on {', '.join(unknown)}.",
            next_step="a name from customer.jsonl, with the --seed and --applications of its run",
        )
    return [decided[name] for name in dict.fromkeys(names)]


def _ask_customer(deciding: Deciding) -> None:
    if not deciding.is_done():
        _ensure_images(deciding.controls)
        with _timed(deciding.file.parent):
            deciding.run(connect())


def _ask_sim(chosen: Sequence[Candidate], decisions: Mapping[str, Decision], judgement: Path, seed: int) -> list[Score]:
    """One with a pod that was never Ready is drilled only if step 3 does not name it: no drill undoes that error."""

    def scores_in(stage: str) -> dict[str, Score]:
        verdicts = kept_verdicts(judgement / stage)
        verified = {candidate.name: candidate for candidate in chosen if candidate.name in verdicts}
        return {name: Score(candidate, decisions[name], verdicts[name]) for name, candidate in verified.items()}

    def other_than(names: Collection[str]) -> list[Candidate]:
        return [candidate for candidate in chosen if candidate.name not in names]

    to_start = [candidate for candidate in other_than(scores_in("started")) if decisions[candidate.name].never_started]
    _verify_all(batches_to_start(to_start), judgement / "started", *START_OPTIONS, f"--seed={seed}")
    found = {name: score for name, score in scores_in("started").items() if score.right_errors}
    to_drill = other_than(found | scores_in("drilled"))
    _verify_all(batches_to_drill(to_drill, decisions), judgement / "drilled", *DRILL_OPTIONS, f"--seed={seed}")
    return list((found | scores_in("drilled")).values())


def _verify_all(batches: Iterable[Sequence[Candidate]], stage: Path, *options: str) -> None:
    for batch in batches:
        if not stage.parent.name.endswith(digest_of(ROOT / "sim")):
            raise RigError("sim's source has changed during the run.", next_step="the same seed, to verify anew")
        _ensure_images(batch)
        try:
            with _timed(stage.parent):
                verify_batch(batch, stage, *options)
        except RigError as error:
            print(error, file=sys.stderr)


def _ensure_images(candidates: Sequence[Candidate]) -> None:
    for application in sorted({candidate.application for candidate in candidates}):
        ensure_image(connect(), application)


@contextmanager
def _locked(folder: Path) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BadInput(f"Another run is using {folder}.", next_step="wait for it to end") from None
        yield


@contextmanager
def _timed(folder: Path) -> Iterator[None]:
    """Adds the block's duration to those of the folder's earlier runs."""
    began_s = time.monotonic()
    try:
        yield
    finally:
        with (folder / _TIMES).open("a") as file:
            print(round(time.monotonic() - began_s), file=file)


def _spent_s(folder: Path) -> int:
    file = folder / _TIMES
    return sum(map(int, file.read_text().split())) if file.exists() else 0
