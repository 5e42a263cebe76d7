"""A recorded run is dealt out to two shards, and ``sim judge`` merges their folders."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner

from sim.cli.runs.judge import judge
from sim.errors import BadInput
from sim.history import Observation, Outcome
from sim.result import Step, unfinished
from sim.verify.checks.survives.attempts import is_a_drill
from sim.verify.events import operations as ops
from sim.verify.report.model import Shards
from sim.verify.report.write import write_report
from sim.verify.saved.folder import judge_folder, read_folder
from sim.verify.saved.merging import merge_folders
from sim.verify.saved.writing import save
from tests.recordings.archive import RECORDINGS, read_archive


def _outcomes(report):
    return {(*result.key, result.status, result.severity) for result in report.results}


class _Run:
    def __init__(self, folder, name):
        for file, text in read_archive(RECORDINGS / f"{name}.tar.xz").items():
            (folder / file).write_text(text)
        self.folder = folder
        self.saved, _, self.evidence = read_folder(folder)

    def shard(self, number, *, edit=lambda seen: seen, error="", **heading):
        """Shard 2 has the first drill, and then they take turns."""
        drills = list(dict.fromkeys(seen.scenario for seen in self.evidence.history if is_a_drill(seen.scenario)))
        own = drills[number % 2 :: 2]
        plan = Observation(
            0, ops.SURVIVES, "rig", ops.PLANNED, "", Outcome.OK, {"drills": drills, "of_this_shard": own}
        )
        history = [seen for seen in self.evidence.history if seen.scenario in own or not is_a_drill(seen.scenario)]
        history = [seen for seen in history if seen.op != ops.PLANNED]
        shards = Shards(
            numbers=(number,), count=2, steps=tuple(run.step for run in self.saved.steps), digests={"images": "a"}
        )
        errors = (unfinished(Step.SURVIVES).unknown("", error),) if error else ()
        steps = tuple(replace(run, results=errors) if run.step is Step.SURVIVES else run for run in self.saved.steps)
        saved = replace(self.saved, steps=steps, heading=replace(self.saved.heading, shards=replace(shards, **heading)))
        folder = self.folder / str(number)
        folder.mkdir()
        save(folder, saved, replace(self.evidence, observations=list(map(edit, [plan, *history]))), "")
        write_report(judge_folder(folder), folder)
        return folder


@pytest.fixture
def healthy(tmp_path):
    return _Run(tmp_path, "gate-healthy")


def _judge(*arguments):
    done = CliRunner().invoke(judge, [*map(str, arguments), "--json"], catch_exceptions=False)
    return done.exit_code, json.loads(done.stdout)


@pytest.mark.parametrize(("name", "exit_code"), [("gate-outages", 1), ("gate-healthy", 0)])
def test_the_merged_folder_has_the_results_of_the_whole_run(tmp_path, name, exit_code):
    run = _Run(tmp_path, name)

    assert _judge(run.shard(2), run.shard(1), "--report", tmp_path / "merged")[0] == exit_code

    assert _outcomes(judge_folder(tmp_path / "merged/latest")) == _outcomes(judge_folder(tmp_path))
    assert _judge(tmp_path / "merged/latest")[1]["differences"] == []


@pytest.mark.parametrize(("present", "missing"), [(1, 2), (2, 1)])
def test_a_missing_shard_is_unknown(healthy, present, missing):
    exit_code, report = _judge(healthy.shard(present))

    assert exit_code == 3
    assert any(result["message"].startswith(f"Shard {missing}/2 is missing") for result in report["results"])


def test_a_shard_that_did_not_finish_is_unknown(healthy):
    report = merge_folders([healthy.shard(1), healthy.shard(2, error="Interrupted.")]).report()
    assert [result.message for result in report.undecided] == ["Shard 2: Interrupted."]


def test_a_drill_that_no_shard_has_taken_is_unknown(healthy):
    def with_another_plan(seen):
        return replace(seen, detail={**seen.detail, "drills": ["hang"]}) if seen.op == ops.PLANNED else seen

    (unknown,) = merge_folders([healthy.shard(1), healthy.shard(2, edit=with_another_plan)]).report().undecided
    assert unknown.message.endswith("did not run exactly once: hang.")


def test_a_start_that_fails_only_on_the_second_shard_fails_the_run(healthy):
    cause = dict.fromkeys(("message", "container", "doubt", "log", "evidence"), "")
    cause |= {"reason": "OOMKilled", "definite": True, "uncreated": 0}

    def failing(seen):
        return replace(seen, outcome=Outcome.FAILED, detail={**seen.detail, **cause}) if seen.op == ops.START else seen

    report = merge_folders([healthy.shard(1), healthy.shard(2, edit=failing)]).report()

    assert report.status == "FAIL"
    assert {result.evidence[-1] for result in report.failures if result.severity.is_error} == {"on shard 2"}


@pytest.mark.parametrize(
    ("heading", "words"),
    [
        ({"digests": {"images": "b"}}, "differ in their images"),
        ({"count": 3}, "number of shards"),
        ({"numbers": (1,)}, "both shard 1"),
        ({"is_merged": True}, "a whole verification"),
    ],
)
def test_folders_that_do_not_belong_together_are_refused(healthy, heading, words):
    with pytest.raises(BadInput, match=words):
        merge_folders([healthy.shard(1), healthy.shard(2, **heading)])


def test_a_warning_of_only_the_second_shard_is_kept(healthy):
    def with_a_rejected_login(seen):
        if seen.op != ops.SUBJECT:
            return seen
        detail = {"server": seen.target, "count": 3, "during_s": 10, "pod": "a", "log": "", "has_session": True}
        return replace(seen, op=ops.LOGIN_REJECTED, outcome=Outcome.FAILED, detail=detail)

    report = merge_folders([healthy.shard(1), healthy.shard(2, edit=with_a_rejected_login)]).report()

    assert {result.severity for result in report.failures if result.rule.name == "login-rejected"} == {"warning"}
