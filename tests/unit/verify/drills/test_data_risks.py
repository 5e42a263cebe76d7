"""In the user's cluster a server is disrupted only if each of its pods has shown that the data survives."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.cluster.capabilities import Activity
from sim.cluster.probing.file_systems import FileSystem
from sim.cluster.shared.cluster import Authorization
from sim.cluster.shared.limits import RunLimits
from sim.errors import Refused, RigError, Unreachable
from sim.result import Step
from sim.servers.discovered.container import Container
from sim.servers.discovered.persistence import Persistence, Risk
from sim.servers.redis import ledger
from sim.stacks.effects import Stopped
from sim.support.redaction import GATE
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.drills.plan import plan, with_evidence
from sim.verify.drills.runner import record_skipped, with_answers
from sim.verify.drills.survey import Survey
from sim.verify.dry_run import plan_lines
from sim.verify.observers.servers import persistence as observer
from sim.verify.observers.servers.ledgers import why_not_written
from sim.verify.permissions import activities_of
from tests.unit.samples.verifications.verify_cluster_sample import Sample, consent
from tests.unit.verify.drills.plan_helpers import DRAIN, DRILLS, KILL, ROLLOUT, hits, stored, with_spec

_ALL = [KILL, DRAIN, ROLLOUT]
_PVC = {"persistentVolumeClaim": {"claimName": "data"}}
_SCRIPT = {"command": ["sh", "/start.sh"], "ports": [{"containerPort": 6379}]}
_SCRIPTED = stored("redis:7", "/data", _PVC, **_SCRIPT)
_DURABLE = Persistence(directories=("/data",), settings="appendonly yes")
_LOSS = Risk("Redis saves nothing", "Start it with --appendonly yes.")
_FORGETFUL = Persistence(directories=("/data",), settings='appendonly no, save ""', in_crash=_LOSS, with_pod=_LOSS)
_MOUNTS = FileSystem(mount_points=["/", "/data"], real_paths={"/data": "/data"})


class _Cluster:
    """One workload whose pods give these answers, by their names. An exception is raised."""

    def __init__(self, monkeypatch, workload, answers, file_system=_MOUNTS, allowed=None):
        self.asked = []
        self.sample = Sample()
        self.sample.probe_image = "python"
        self.platform = platform = self.sample.run(workload)
        self.survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), allowed or consent())
        self.dry_run = plan(DRILLS, self.survey, platform.workloads)

        def answer(_login, pod):
            self.asked.append(pod.hostname)
            return _given(answers[pod.hostname])

        monkeypatch.setattr(ledger, "LEDGER", replace(ledger.LEDGER, persistence=answer))
        monkeypatch.setattr(observer, "read_file_system", lambda *_: _given(file_system))

    def run(self):
        """The drills that hit it, and the results of those that do not."""
        platform = self.platform
        planned = with_evidence(self.dry_run, with_answers(platform, self.survey, platform.workloads))
        for entry in planned:
            for workload, reason in entry.skipped:
                record_skipped(platform, entry.drill, workload, reason)
        results = judge_survives(tuple(platform.recorder.history), platform.inventory)
        return hits(planned), [result for result in results if result.subject]


def _given(answer):
    if isinstance(answer, Exception):
        raise answer
    return answer


def test_a_server_whose_script_hides_its_durability_is_drilled(monkeypatch):
    assert _Cluster(monkeypatch, _SCRIPTED, {"it-0": _DURABLE}).run() == (_ALL, [])


def test_a_loss_that_the_server_confirms_is_predicted_with_its_settings(monkeypatch):
    looks_durable = stored("redis:7", "/data", _PVC, args=["--appendonly", "yes"])
    hit, (result,) = _Cluster(monkeypatch, looks_durable, {"it-0": _FORGETFUL}).run()
    assert (hit, result.rule.name, result.status, result.severity) == ([], "writes-lost", "FAIL", "warning")
    assert result.evidence[0].startswith('it-0 runs with appendonly no, save "", so these drills were skipped')


def test_a_snapshot_allows_a_new_pod_and_no_kill(monkeypatch):
    hit, _ = _Cluster(monkeypatch, _SCRIPTED, {"it-0": replace(_FORGETFUL, with_pod=None)}).run()
    assert hit == [DRAIN, ROLLOUT]


@pytest.mark.parametrize(("second", "is_hit"), [(_DURABLE, True), (_FORGETFUL, False), (Unreachable("No."), False)])
def test_every_pod_has_to_show_it(monkeypatch, second, is_hit):
    hit, _ = _Cluster(monkeypatch, with_spec(_SCRIPTED, replicas=2), {"it-0": _DURABLE, "it-1": second}).run()
    assert bool(hit) is is_hit


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (Refused("it refused (NOPERM).", "NOPERM"), "it refused (NOPERM)"),
        (Unreachable("it gave no answer over RESP."), "it gave no answer"),
        (KeyError("role"), "it gave an unexpected answer"),
    ],
)
def test_a_server_without_a_usable_answer_is_spared_and_named(monkeypatch, error, words):
    hit, (result,) = _Cluster(monkeypatch, _SCRIPTED, {"it-0": error}).run()
    assert (hit, result.status, result.subject) == ([], "UNKNOWN", "StatefulSet shop/it")
    assert f"sim could not ask Redis whether its data would survive: {words}" in result.message


def test_what_a_server_says_is_redacted(monkeypatch):
    refusal = Refused("it refused (ERR).", "ERR", evidence="unknown command AUTH opens-nothing-51c2")
    cluster = _Cluster(monkeypatch, _SCRIPTED, {"it-0": refusal})
    GATE.learn(["opens-nothing-51c2"])
    _, (result,) = cluster.run()
    assert "unknown command AUTH" in result.evidence[0]
    assert "opens-nothing" not in repr(tuple(cluster.platform.recorder.history))


def test_a_pod_that_was_not_asked_is_spared(monkeypatch):
    cluster = _Cluster(monkeypatch, _SCRIPTED, {})
    assert hits(with_evidence(cluster.dry_run, replace(cluster.survey, answers={}))) == []


def test_a_stop_is_no_answer_of_the_server(monkeypatch):
    cluster = _Cluster(monkeypatch, _SCRIPTED, {"it-0": _DURABLE})
    cluster.sample.stopped = True
    with pytest.raises(Stopped):
        cluster.run()


def test_an_account_that_may_not_log_in_disrupts_no_server(monkeypatch):
    allowed = replace(consent(), left_out={Activity.LEDGERS: "the account may not get secrets"})
    cluster = _Cluster(monkeypatch, _SCRIPTED, {}, allowed=allowed)
    assert (hits(cluster.dry_run), cluster.run()[0], cluster.asked) == ([], [], [])


def test_a_disposable_server_is_drilled_without_a_question(monkeypatch):
    cluster = _Cluster(monkeypatch, _SCRIPTED, {}, allowed=consent(disposable=True))
    assert (cluster.run()[0], cluster.asked) == (_ALL, [])


def test_a_labelled_server_is_not_asked(monkeypatch):
    labelled = _SCRIPTED | {"metadata": _SCRIPTED["metadata"] | {"labels": {"sim.local/drills": "never"}}}
    cluster = _Cluster(monkeypatch, labelled, {})
    assert (cluster.run()[0], cluster.asked) == ([], [])


def test_the_run_does_no_more_than_its_dry_run(monkeypatch):
    cluster = _Cluster(monkeypatch, stored("redis:7", "/data", _PVC), {"it-0": _DURABLE})
    hit, (result,) = cluster.run()
    assert (hit, hits(cluster.dry_run), result.status) == (_ALL[1:], _ALL[1:], "UNKNOWN")


def test_the_dry_run_says_that_the_server_is_asked_first(monkeypatch):
    cluster = _Cluster(monkeypatch, _SCRIPTED, {})
    authorization = Authorization(consent(), activities_of([Step.SURVIVES]), RunLimits())
    _, heading, server, *_ = plan_lines(cluster.dry_run, cluster.survey, authorization)
    assert (heading.startswith("Asks each server first"), server) == (True, "  StatefulSet shop/it: it-0")


@pytest.mark.parametrize(("image", "path"), [("mongo:7", "/data/db"), ("confluentinc/cp-kafka", "/var/lib/kafka/data")])
@pytest.mark.parametrize("disposable", [False, True])
def test_a_kind_that_cannot_be_asked_is_only_touched_if_it_is_disposable(monkeypatch, image, path, disposable):
    allowed = consent(disposable=disposable)
    cluster = _Cluster(monkeypatch, stored(image, path, _PVC), {}, allowed=allowed)
    cluster.sample.shared = not disposable
    lines = plan_lines(
        cluster.dry_run, cluster.survey, Authorization(allowed, activities_of([Step.SURVIVES]), RunLimits())
    )
    (server,) = cluster.platform.real_servers()

    assert hits(cluster.dry_run) == (_ALL if disposable else [])
    assert any("sim_verify_*" in line for line in lines) is disposable
    assert why_not_written(cluster.platform, server).endswith("only with --disposable") is not disposable


_UNREAD = RigError("The account may add no ephemeral container.")


@pytest.mark.parametrize(
    ("directories", "file_system", "hit", "statuses"),
    [
        (["/data/db"], _MOUNTS, _ALL, []),
        (["/data/db"], _UNREAD, _ALL, []),
        (["/elsewhere"], _MOUNTS, [], ["FAIL"]),
        (["/elsewhere"], replace(_MOUNTS, real_paths={}), [], ["UNKNOWN"]),
        (["/elsewhere"], replace(_MOUNTS, real_paths={"/elsewhere": "/data/db"}), _ALL, []),
        (["/data/db"], replace(_MOUNTS, real_paths={"/data/db": "/elsewhere"}), [], ["FAIL"]),
        (["/data/db"], replace(_MOUNTS, mount_points=["/", "/data", "/data/db"]), [], ["FAIL"]),
        (["/data"], replace(_MOUNTS, mount_points=["/", "/data", "/data/log"]), [], ["UNKNOWN"]),
        (["/data", "/log"], _MOUNTS, [], ["UNKNOWN"]),
        (["/data"], replace(_MOUNTS, read_only=["/data"]), [], ["UNKNOWN"]),
        (["/data"], replace(_MOUNTS, updated_volumes=["settings"]), [], ["UNKNOWN"]),
    ],
)
def test_the_real_directories_must_be_on_the_pods_volumes(monkeypatch, directories, file_system, hit, statuses):
    answers = {"it-0": replace(_DURABLE, directories=tuple(directories))}
    drills, results = _Cluster(monkeypatch, _SCRIPTED, answers, file_system).run()
    assert (drills, [result.status for result in results]) == (hit, statuses)


@pytest.mark.parametrize(
    ("workload", "file_system", "hit"),
    [
        (stored("redis:7", "/data", {"emptyDir": {}}, **_SCRIPT), _MOUNTS, [KILL]),
        (stored("redis:7", "/data", {"hostPath": {"path": "/srv"}}, **_SCRIPT), _MOUNTS, [KILL]),
        (stored("redis:7", "/data", _PVC, mount={"subPathExpr": "$(POD)"}, **_SCRIPT), _MOUNTS, _ALL),
        (
            stored("redis:7", "/data", _PVC, kind="Deployment", mount={"subPathExpr": "$(POD)"}, **_SCRIPT),
            _MOUNTS,
            [KILL],
        ),
        (stored("shop/cache:1", "/data", _PVC, **_SCRIPT), _MOUNTS, _ALL),
        (stored("shop/cache:1", "/data", _PVC, **_SCRIPT), _UNREAD, []),
    ],
)
def test_the_volume_must_outlast_the_drill(monkeypatch, workload, file_system, hit):
    answers = {"it-0": replace(_DURABLE, directories=("/data/db",))}
    assert _Cluster(monkeypatch, workload, answers, file_system).run()[0] == hit


@pytest.mark.parametrize(
    ("hook", "left_s"),
    [
        (None, 30),
        ({"sleep": {"seconds": 5}}, 25),
        ({"exec": {"command": ["/bin/sh", "-c", "sleep 10"]}}, 20),
        ({"exec": {"command": ["/hand-over.sh"]}}, 0),
    ],
)
def test_a_pre_stop_hook_shortens_the_time_for_a_shutdown(hook, left_s):
    container = Container("main", "redis:7", spec={"lifecycle": {"preStop": hook}})
    assert observer.shutdown_s({"spec": {}}, container) == left_s
