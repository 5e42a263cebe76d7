"""``--fix``, ``git apply`` and ``sim verify`` again; and the proof, with a function in the place of step 5."""

from __future__ import annotations

import json
import shlex
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests
from sim.facts import Facts, Problem
from sim.result import Severity, measured
from sim.verify.checks.predicted.flush import UNSAFE_FLUSH
from sim.verify.checks.predicted.liveness import CASCADE
from sim.verify.checks.survives.availability import INTERRUPTED
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.dropped_requests import DROPPED
from sim.verify.checks.survives.recovery import NO_RETURN
from sim.verify.events.drill_names import DRAINED
from sim.verify.fixes.proof import Prover
from sim.verify.report.causes import causes_of
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.saved.folder import judge_folder
from tests.unit.samples.fixing import (
    DATABASE,
    LATEST,
    PASSWORD,
    applied,
    drill_with,
    on_pvc,
    patched_files,
    run_fix,
    states_of,
    write,
)
from tests.unit.samples.repositories import app, chart, deployment, kustomization, made, service


@pytest.mark.parametrize("text", [DATABASE, "\ufeff" + DATABASE.replace("\n", "\r\n").rstrip()], ids=["lf", "crlf"])
def test_data_gets_a_pvc_and_the_patch_has_no_secret(monkeypatch, text):
    drill_with(monkeypatch)
    patch = applied({"k8s/db.yaml": text}, only="1,5")
    assert [each.strip() for each in patch.splitlines() if each.startswith("- ")] == ["-        emptyDir: {}"]
    assert all(each in patch for each in ("claimName: db-data", "type: Recreate", "subPath: data"))
    assert PASSWORD not in patch


def test_each_kind_of_defect_is_fixed_and_a_healthy_twin_is_left_alone():
    def spread(name):
        term = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"}
        return {"topologySpreadConstraints": [term | {"labelSelector": {"matchLabels": {"app": name}}}]}

    def budget(name, pods, **limit):
        return made("policy/v1", "PodDisruptionBudget", name, spec={"selector": {"matchLabels": {"app": pods}}} | limit)

    def mounting(path):
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "elsewhere"}}]
        return {"pod": {"volumes": volumes}, "volumeMounts": [{"name": "data", "mountPath": path}]}

    alive = {"httpGet": {"path": "/", "port": "http"}, "initialDelaySeconds": 20}
    backend = {"service": {"name": "twin", "port": {"number": 81}}}
    broken = [
        deployment("a", pod=spread("gone"), livenessProbe=alive) + service("a") + budget("a", "a", minAvailable=2),
        deployment("b", command=["sh", "-c", "cd /; serve -v; echo done"]) + budget("b", "bb", maxUnavailable=1),
        deployment("c", readinessProbe={"tcpSocket": {"port": "web"}}) + service("c", target="htp"),
        deployment(
            "d",
            None,
            "redis:7",
            1,
            args=["--maxmemory-policy", "allkeys-lru"],
            resources={"limits": {"memory": "100Mi"}},
        ),
        deployment("e", None, "postgres:16", 1, args=["-c", "fsync=off"], **mounting("/var/lib/postgresql/data")),
        deployment("f", None, "mysql:8.0", 1, livenessProbe={"tcpSocket": {"port": 80}}, **mounting("/var/lib/mysql")),
        made("networking.k8s.io/v1", "Ingress", "g", spec={"defaultBackend": backend}),
    ]
    twin = deployment("twin", pod=spread("twin")) + service("twin") + budget("twin", "twin", maxUnavailable=1)
    write({"k8s/broken.yaml": "".join(broken), "k8s/twin.yaml": twin})
    fixes = [each for each in run_fix().fixes if each.is_in_patch]
    assert {file for each in fixes for file in each.files} == {"k8s/broken.yaml"}
    assert {key[0] for each in fixes for key in each.keys} == {
        *("affinity-without-pods", "traffic-before-ready", "drain-blocked", "sigterm-ignored", "budget-without-pods"),
        *(
            "probe-port-unknown",
            "service-port-unknown",
            "cache-outgrows-limit",
            "unsafe-flush",
            "liveness-before-start",
        ),
        "backend-port-unknown",
    }


@pytest.mark.parametrize(
    ("image", "path", "added"),
    [
        ("mysql:8.0", "/var/lib/mysql-data", ["mountPath: /var/lib/mysql"]),
        ("postgres:16", "/var/lib/postgresql", ["mountPath: /var/lib/postgresql/data", "subPath: data"]),
    ],
)
def test_a_pvc_beside_the_data_directory_is_moved_there(monkeypatch, image, path, added):
    drill_with(monkeypatch)
    patch = applied({"k8s/db.yaml": on_pvc("db", image, path)}, only="1,5")
    assert [each.lstrip("+- ") for each in patch.splitlines() if each.startswith("+ ")] == added


def test_a_misplaced_pvc_is_the_cause_and_one_with_a_purpose_stays():
    others = [
        on_pvc("a", "mysql:8.0", "/data/backups"),
        on_pvc("b", "mysql:8.0", "/data", args=["--secure-file-priv=/data"]),
        on_pvc("c", "mysql:8.0", "/data", mount={"readOnly": True}),
    ]
    write({"k8s/others.yaml": "".join(others), "k8s/db.yaml": on_pvc("db", "mariadb:11", "/data")})
    report = run_fix()
    (moved,) = (each for each in report.fixes if each.title.startswith("Mount the PVC"))
    assert [key[1] for key in moved.keys] == ["Deployment db"]
    (cause,) = (each for each in causes_of(run_fix("k8s/db.yaml")) if each.key.startswith("data-not-persistent"))
    assert cause.fix.startswith("Move the mount of its PVC from /data: set that mountPath to /var/lib/mysql. The")
    assert "mountPath: /data" in Path("k8s/db.yaml").read_text().splitlines()[cause.places[0].line - 1]


@pytest.mark.parametrize(("replicas", "state"), [(1, "proved"), (2, "advice")])
def test_a_single_broker_that_loses_messages_on_its_pvc_gets_a_hostname(monkeypatch, replicas, state):
    def step(context):
        keeps_name = context.inventory.workloads[0].spec.get("hostname") == "broker"
        return [(WRITES_LOST.passed if keeps_name else WRITES_LOST.failed)("Deployment broker", "…", aspect="rollout")]

    drill_with(monkeypatch, step)
    write({"k8s/broker.yaml": on_pvc("broker", "rabbitmq:3.12", "/var/lib/rabbitmq", replicas)})
    assert ("writes-lost", state) in states_of(run_fix(only="1,5"))


def test_a_line_with_a_secret_gets_advice():
    arguments = ["--requirepass", PASSWORD]
    cache = deployment("c", None, "redis:7", 1, args="ARGS", resources={"limits": {"memory": "1Gi"}})
    write({"k8s/a.yaml": cache.replace("ARGS", str(arguments))})
    (fix,) = run_fix().fixes
    assert (fix.state, "--maxmemory" in fix.why, PASSWORD in fix.why) == ("advice", True, False)
    assert not (LATEST / "fixes.patch").exists()


def test_a_finding_that_a_fix_brings_to_light_is_fixed_too():
    patch = applied({"k8s/web.yaml": app("web", target="htp", selects="wep")})
    assert "+    app: web" in patch
    assert "+    targetPort: http" in patch


def test_the_base_or_the_patch_is_edited_whichever_sets_the_field(monkeypatch):
    drill_with(monkeypatch)
    wrong = made("v1", "Service", "web", spec={"ports": [{"port": 80, "targetPort": "htp"}]})
    files = {
        "base/kustomization.yaml": kustomization("db.yaml", "web.yaml"),
        "base/db.yaml": DATABASE,
        "base/web.yaml": app("web"),
        "dev/kustomization.yaml": kustomization("../base", namePrefix="dev-", patches=[{"path": "port.yaml"}]),
        "dev/port.yaml": wrong,
    }
    patch = applied(files, "dev", only="1,5")
    assert patched_files(patch) == ["base/db.yaml", "dev/port.yaml"]
    assert "dev-" not in patch


def test_a_charts_value_is_edited_in_the_values_file():
    files = chart("web", deployment("web") + service("web", target="TARGET"), "target: http\n")
    patch = applied(files | {"mine.yaml": "# ours\ntarget: htp\n"}, "web", "-f", "mine.yaml")
    assert patch.endswith("+++ b/mine.yaml\n@@ -1,2 +1,2 @@\n # ours\n-target: htp\n+target: http\n")


def test_policies_are_only_suggested_and_are_no_manifests_of_the_next_run():
    client = deployment("web", env=[{"name": "DB_HOST", "value": "db"}])
    patch = applied(
        {"k8s/all.yaml": DATABASE + service("db", target=3306) + client + service("web", target="htp")}, "."
    )
    assert "NetworkPolicy" not in patch
    assert "app: web" in (LATEST / "suggested-network-policies.yaml").read_text()
    assert not any(each.subject.startswith("NetworkPolicy") for each in judge_folder(LATEST).results)


def _drilled(monkeypatch, after):
    """The database loses rows, and a drain takes both pods of web. ``after`` is the step on the patched copy."""
    asked = []

    def step(context):
        asked.append(context.options.drills)
        if len(asked) > 1:
            return after(context)
        return [
            WRITES_LOST.failed("Deployment db", "9 of 9 rows were lost.", aspect="rollout"),
            INTERRUPTED.failed(
                "Deployment web", "All 2 pods went at once.", aspect=DRAINED, facts=Facts(problem=Problem.ALL_PODS_DOWN)
            ),
        ]

    drill_with(monkeypatch, step)
    write({"k8s/db.yaml": DATABASE, "k8s/web.yaml": app("web")})
    return run_fix(only="1,5"), asked


_KEPT = WRITES_LOST.passed("Deployment db", "0 of 9 rows were lost.", aspect="rollout")
_ANSWERED = INTERRUPTED.passed("Deployment web", "No gap.", aspect=DRAINED)


def _has(context, kind):
    return any(context.inventory.of(kind))


def test_the_proof_repeats_only_the_drills_concerned(monkeypatch):
    def after(context):
        assert _has(context, "PersistentVolumeClaim")
        assert _has(context, "PodDisruptionBudget")
        return [_KEPT, _ANSWERED]

    report, asked = _drilled(monkeypatch, after)
    assert asked == [(), ("drain", "rollout", "upgrade")]
    assert {(each.state, each.before, each.after) for each in report.fixes} == {
        ("proved", "9 of 9 rows were lost.", "0 of 9 rows were lost."),
        ("proved", "All 2 pods went at once.", "No gap."),
    }
    assert "dump its data" in report.fixes[0].cost


@pytest.mark.parametrize(
    "bad",
    [
        WRITES_LOST.failed("Deployment db", "3 of 9 rows were lost.", aspect="rollout"),
        NO_RETURN.failed("Deployment db", "It is not back."),
        NO_RETURN.failed("Deployment other", "It is not back."),
    ],
)
def test_a_fix_that_fails_is_withdrawn_alone(monkeypatch, bad):
    report, _ = _drilled(monkeypatch, lambda context: [_ANSWERED, *[bad] * _has(context, "PersistentVolumeClaim")])
    assert states_of(report) == {("data-not-persistent", "withdrawn"), ("service-interrupted", "proved")}
    patch = (LATEST / "fixes.patch").read_text()
    assert "topologySpreadConstraints" in patch
    assert "db.yaml" not in patch


def test_an_error_that_needs_no_fix_to_appear_withdraws_none(monkeypatch):
    unrelated = NO_RETURN.failed("Deployment other", "It is not back.")
    report, asked = _drilled(monkeypatch, lambda _: [_KEPT, _ANSWERED, unrelated])
    assert ({each.state for each in report.fixes}, len(asked)) == ({"proved"}, 3)


def test_a_warning_that_becomes_an_error_is_blamed_on_the_fix_that_makes_it_one(monkeypatch):
    def after(context):
        severity = Severity.ERROR if _has(context, "PodDisruptionBudget") else Severity.WARNING
        return [_KEPT, NO_RETURN.failed("Deployment other", "It is not back.", severity=severity)]

    report, _ = _drilled(monkeypatch, after)
    assert states_of(report) == {("data-not-persistent", "proved"), ("service-interrupted", "withdrawn")}


def test_the_next_command_works_from_a_folder_below_the_root(monkeypatch):
    write({"k8s/web.yaml": app("web", target="htp"), "docs/a": ""})
    monkeypatch.chdir("docs")
    command = TerminalView(80, everything=False).text(run_fix("../k8s"), LATEST / "index.html").rpartition("Next: ")[2]
    subprocess.run(shlex.split(command), check=True)
    assert "targetPort: http" in Path("../k8s/web.yaml").read_text()


def test_what_only_a_drill_finds_is_fixed_in_the_container(monkeypatch):
    def step(context):
        spec, cascade = context.inventory.workloads[0].containers[0].spec, measured(CASCADE)
        asks_itself = spec["livenessProbe"] == {"periodSeconds": 3, "tcpSocket": {"port": "http"}}
        pauses = spec.get("lifecycle") == {"preStop": {"sleep": {"seconds": 5}}}
        yield (cascade.passed if asks_itself else cascade.failed)("Deployment web", "Restarts.", aspect="main")
        yield (DROPPED.passed if pauses else DROPPED.failed)("Deployment web", "Requests.")

    drill_with(monkeypatch, step)
    write({"k8s/web.yaml": deployment("web", livenessProbe={"httpGet": {"port": "http"}, "periodSeconds": 3})})
    assert states_of(run_fix(only="5")) == {("liveness-cascades", "proved"), ("requests-dropped", "proved")}


@pytest.mark.parametrize(("event", "states"), [("Multi-Attach error", ["proved"]), ("secret not found", [])])
def test_a_rollout_that_waits_for_its_own_volume_gets_recreate(monkeypatch, event, states):
    def step(context):
        if any(data["spec"].get("strategy") for _, data in context.inventory.of("Deployment")):
            return [NO_RETURN.passed("Deployment web", "It had all its pods again.")]
        facts = Facts(reason="FailedMount", quotes=(event,))
        return [NO_RETURN.failed("Deployment web", "It does not finish.", aspect="rollout", facts=facts)]

    drill_with(monkeypatch, step)
    write({"k8s/web.yaml": deployment("web", None, "web:1", 1)})
    assert [each.state for each in run_fix(only="5").fixes] == states


@pytest.mark.parametrize(("arguments", "state"), [([], "advice"), (["--appendfsync", "no"], "proved")])
def test_a_servers_default_window_is_left_to_its_owner(monkeypatch, arguments, state):
    """Only a PVC brings it to light, so a patch for it would be the second one."""

    def step(context):
        is_synced = "always" in context.inventory.workloads[0].containers[0].command_line
        rule = measured(UNSAFE_FLUSH)
        return [(rule.passed if is_synced else rule.failed)("Deployment cache", "Keys.", fix="Sync always.")]

    drill_with(monkeypatch, step)
    write({"k8s/a.yaml": deployment("cache", None, "redis:7", 1, args=["--appendonly", "yes", *arguments])})
    assert states_of(run_fix(only="5")) == {("unsafe-flush", state)}


def test_no_evidence_proves_nothing(monkeypatch):
    report, _ = _drilled(monkeypatch, lambda _: [])
    assert states_of(report) == {("data-not-persistent", "advice"), ("service-interrupted", "not drilled")}


def test_ctrl_c_during_the_proof_keeps_the_report_and_the_patch(monkeypatch):
    def interrupt(_):
        raise KeyboardInterrupt

    report, _ = _drilled(monkeypatch, interrupt)
    assert states_of(report) == {("data-not-persistent", "advice"), ("service-interrupted", "not drilled")}
    assert "--fix was interrupted" in report.notes
    assert patched_files((LATEST / "fixes.patch").read_text()) == ["k8s/web.yaml"]


def _objects_in(text):
    return list(filter(None, yaml.safe_load_all(text)))


def _wrong_port():
    return deployment("web") + service("web", target="htp")


def test_a_linked_manifest_is_patched_where_it_is_and_the_trial_does_not_write_through_the_link():
    Path("k8s").mkdir()
    Path("k8s/web.yaml").symlink_to(Path("shared/web.yaml").absolute())
    assert "+++ b/shared/web.yaml" in applied({"shared/web.yaml": _wrong_port()})


def test_a_manifest_outside_the_repository_gets_advice_and_stays_as_it_is(tmp_path_factory):
    outside = tmp_path_factory.mktemp("outside") / "web.yaml"
    outside.write_text(_wrong_port())
    write({"k8s/twin.yaml": app("twin")})
    (fix,) = (fix for fix in run_fix("k8s", str(outside)).fixes if "outside the repository" in fix.why)
    assert not fix.is_in_patch
    assert outside.read_text() == _wrong_port()


@pytest.mark.parametrize(
    ("name", "content", "why"),
    [
        ("service.yaml", service("web", target="htp").encode("utf-16"), "cannot be read as UTF-8"),
        (
            "service.json",
            json.dumps(_objects_in(service("web", target="htp"))[0]).encode(),
            "does not edit JSON",
        ),
    ],
    ids=["UTF-16", "JSON"],
)
def test_a_file_that_an_edit_could_damage_gets_advice(name, content, why):
    write({"k8s/web.yaml": deployment("web")})
    Path("k8s", name).write_bytes(content)
    (fix,) = (fix for fix in run_fix().fixes if why in fix.why)
    assert not fix.is_in_patch


def test_an_object_in_a_list_is_edited_in_its_place():
    items = _objects_in(_wrong_port())
    patch = applied({"k8s/all.yaml": yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": items})})
    assert "+      targetPort: http" in patch


@pytest.mark.parametrize(
    ("error", "words"), [(OSError("disk full"), "disk full"), (KeyError(PASSWORD), "internal error in sim: KeyError")]
)
def test_an_error_in_fix_keeps_the_report_and_shows_no_secret(monkeypatch, error, words):
    monkeypatch.setattr(Prover, "statically", Mock(side_effect=error))
    write({"k8s/db.yaml": DATABASE})
    CliRunner().invoke(verify_manifests, ["k8s", "--no-topology", "--no-server", "--only", "1", "--fix"])
    report = judge_folder(LATEST)
    assert report.failures
    assert any(note.startswith(f"--fix did not finish: {words}") for note in report.notes)
    assert not [file.name for file in LATEST.glob("*.*") if PASSWORD.encode() in file.read_bytes()]


def test_a_setting_in_a_generated_configmap_is_changed_in_its_file():
    pod = {"volumes": [{"name": "settings", "configMap": {"name": "cache"}}]}
    cache = deployment(
        "cache",
        None,
        "redis:7",
        1,
        pod,
        args=["redis-server", "/etc/redis/redis.conf"],
        volumeMounts=[{"name": "settings", "mountPath": "/etc/redis"}],
        resources={"limits": {"memory": "100Mi"}},
    )
    files = {
        "k8s/kustomization.yaml": kustomization(
            "cache.yaml", configMapGenerator=[{"name": "cache", "files": ["redis.conf"]}]
        ),
        "k8s/cache.yaml": cache,
        "k8s/redis.conf": 'maxmemory 1gb\nmaxmemory-policy allkeys-lru\nsave ""\n',
    }
    patch = applied(files)
    assert patched_files(patch) == ["k8s/redis.conf"]
    assert "-maxmemory 1gb" in patch


@pytest.mark.parametrize(("names", "is_patched"), [('"web"', True), ('"web" "api"', False)])
def test_a_template_is_edited_only_if_it_renders_no_other_object(names, is_patched):
    own = service("NAME", target="htp", app="web").replace("NAME", "{{ . }}")
    looped = f"{{{{- range list {names} }}}}\n{own}{{{{- end }}}}\n"
    write(chart("web", deployment("web")) | {"web/templates/services.yaml": looped})
    fixes = [fix for fix in run_fix("web").fixes if any(key[0] == "service-port-unknown" for key in fix.keys)]
    assert {fix.is_in_patch for fix in fixes} == {is_patched}


@pytest.mark.parametrize(
    ("args", "is_patched"),
    [
        ([], True),
        (["--save", ""], True),
        (["--maxmemory-policy", "volatile-lru"], False),
        (["--appendonly", "yes", "--maxmemory-policy", "allkeys-lru"], False),
    ],
)
def test_no_fix_turns_eviction_on(monkeypatch, args, is_patched):
    drill_with(monkeypatch)
    limits = {"limits": {"memory": "100Mi"}}
    write({"k8s/jobs.yaml": deployment("jobs", None, "redis:7", 1, args=args, resources=limits)})
    (fix,) = (fix for fix in run_fix(only="1,5").fixes if any(key[0] == "cache-outgrows-limit" for key in fix.keys))
    assert fix.is_in_patch == is_patched
    assert "-lru" not in repr(fix)
    if is_patched:
        assert "maxmemory-policy" not in (LATEST / "fixes.patch").read_text()
