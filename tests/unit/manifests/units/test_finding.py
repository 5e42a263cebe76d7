"""Which units a folder has: alternatives are never merged, and what belongs together is."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.audit import audit
from sim.errors import BadInput
from tests.unit.samples.repositories import app, chart, deployment, kustomization, made, service, verified, write

_OVERLAYS = {
    "base/kustomization.yaml": kustomization("web.yaml"),
    "base/web.yaml": app("web") + service("search"),
    "overlays/staging/kustomization.yaml": kustomization("../../base", "search.yaml", namespace="staging"),
    "overlays/staging/search.yaml": deployment("search"),
    "overlays/prod/kustomization.yaml": kustomization("../../base", namespace="live"),
}


def test_one_overlay_does_not_supply_what_another_lacks():
    found = verified(_OVERLAYS)
    assert found.units == {"overlays/prod": 1, "overlays/staging": 2}
    assert found.errors == [("service-without-pods", "base/web.yaml")]
    assert found.of("FAIL", "error")[0]["units"] == ["overlays/prod"]
    assert "2 units" in found.said
    assert next(iter(found.units)) == "overlays/prod", "the live steps are about the first"
    assert verified({}, ".", "--unit", "overlays/staging").exit_code == 0
    with pytest.raises(BadInput, match="did you mean 'overlays/prod'"):
        verified({}, ".", "--unit", "overlays/prd")


def test_a_finding_that_overlays_share_is_there_once():
    (error,) = verified(_OVERLAYS | {"base/web.yaml": app("web", target="web")}).of("FAIL", "error")
    assert error["units"] == ["overlays/prod", "overlays/staging"]


def test_the_projects_units_are_the_only_ones_verified():
    write({"sim.toml": 'verify = ["."]\nunits = ["overlays/staging"]\n'})
    assert verified(_OVERLAYS, "--no-topology").units == {"overlays/staging": 2}


def test_against_a_revision_compares_each_unit_with_its_earlier_self():
    write(_OVERLAYS)
    for words in ("init -q", "add .", "-c user.name=test -c user.email=test@example.org commit -qm first"):
        subprocess.run(["git", *words.split()], check=True)
    changed = {"overlays/staging/search.yaml": deployment("search", ports=[])}
    (worse,) = verified(changed, ".", "--against", "HEAD").report["against"]["worse"]
    assert (worse["rule"], worse["units"]) == ("service-port-unknown", ["overlays/staging"])


def test_folders_of_environments_are_apart_and_each_has_what_it_needs():
    needing = deployment("web", envFrom=[{"configMapRef": {"name": "settings"}}])
    files = {"staging/web.yaml": needing, "production/web.yaml": needing}
    found = verified(files | {"common/settings.yaml": made("v1", "ConfigMap", "settings", data={"A": "b"})})
    assert (found.exit_code, found.units, found.warnings) == (0, {"production": 1, "staging": 1}, set())


def test_folders_that_do_not_exclude_each_other_are_one_unit():
    found = verified({"k8s/pods/web.yaml": deployment("web"), "k8s/services/web.yaml": service("web", target="web")})
    assert (list(found.units.values()), found.errors) == ([1], [("service-port-unknown", "k8s/services/web.yaml")])


def test_the_overlays_of_several_services_are_one_unit_for_each_environment():
    files = {
        f"src/{name}/{path}": text
        for name in ("cart", "web")
        for path, text in {
            "base/kustomization.yaml": kustomization("app.yaml"),
            "base/app.yaml": app(name),
            "overlays/dev/kustomization.yaml": kustomization("../../base"),
            "overlays/prod/kustomization.yaml": kustomization("../../base"),
        }.items()
    }
    assert verified(files).units == {"src:production": 2, "src:development": 2}


def test_listed_paths_are_deployed_together():
    files = {"one/web.yaml": deployment("web"), "two/web.yaml": deployment("web", replicas=3)}
    assert verified(files, "one", "two").errors == [("object-duplicated", "two/web.yaml")]
    assert verified(files).errors == []


def test_a_chart_is_a_unit_with_each_of_its_values_files_and_apart_from_plain_manifests():
    files = chart("web", app("web", target="TARGET"), "target: http") | {"web/values-prod.yaml": "target: https"}
    found = verified(files | {"k8s/web.yaml": app("web")})
    assert set(found.units) == {"web", "web:prod", "k8s"}
    assert [each["units"] for each in found.of("UNKNOWN", "error") if each["subject"]] == [["web:prod"]]
    assert verified({}, "web").exit_code == 0, "a chart that is named has its default values"


def test_a_unit_that_does_not_build_is_one_finding_and_the_others_go_on():
    found = verified(_OVERLAYS | {"overlays/staging/kustomization.yaml": kustomization("../../base", "gone.yaml")})
    assert [rule for rule, _ in found.errors] == ["build-failed", "service-without-pods"]


def test_other_files_tests_and_patches_are_left_out():
    others = {
        "grafana/boards.yaml": "apiVersion: 1\nproviders: []\n",
        "web/tsconfig.json": '{ // a comment\n "a": [1,] ]',
        "skaffold.yaml": "apiVersion: skaffold/v4beta1\nkind: Config\nmetadata: {name: web}\n",
        "cluster.yaml": "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n",
        "k8s/patch-replicas.yaml": made("apps/v1", "Deployment", "web", spec={"replicas": 3}),
        "tests/broken.yaml": app("web", target="absent"),
        "docs/sample.yaml": service("sample"),
    }
    found = verified(others | {"k8s/web.yaml": app("web")})
    assert (found.exit_code, found.units) == (0, {"k8s": 1})
    assert all(name in str(found.report["notes"]) for name in ("grafana/boards.yaml", "tsconfig.json", "tests"))
    assert verified({}, "tests").exit_code == 1


def test_a_broken_manifest_is_an_error_and_its_service_gets_none():
    files = {"web.yaml": deployment("web").replace("  replicas", "\treplicas"), "service.yaml": service("web")}
    assert verified(files).errors == [("manifest-refused", "web.yaml")]


def test_a_key_that_is_given_twice_is_a_warning_since_kubectl_takes_the_later():
    found = verified({"web.yaml": app("web").replace("  replicas: 2", "  replicas: 1\n  replicas: 2")})
    assert (found.exit_code, found.warnings) == (0, {"manifest-refused"})


def test_without_a_workload_there_is_no_pass():
    found = verified({"settings.yaml": made("v1", "ConfigMap", "settings", data={"A": "b"})})
    assert (found.exit_code, found.of("UNKNOWN", "error")[-1]["message"]) == (3, "No workload was found.")


def test_a_loop_of_links_is_refused_when_it_is_named_and_passed_over_otherwise():
    Path("loop").symlink_to("loop")
    Path("up").symlink_to(".")
    assert verified({"web.yaml": app("web")}).exit_code == 0
    with pytest.raises(BadInput, match="loop of symbolic links"):
        verified({}, "loop")


@pytest.mark.parametrize(
    ("names", "is_compared"), [(("wiki", "api-gateway", "search"), False), (("api-gateway", "auth-service"), True)]
)
def test_only_the_documented_platform_is_compared_with_its_topology(names, is_compared):
    found = verified({"all.yaml": "".join(map(app, names))})
    assert (found.exit_code, bool(found.report["topology"])) == (int(is_compared), is_compared)
    assert ("not the documented platform" in found.report["steps"][1]["summary"]) is not is_compared


def test_a_bare_audit_reads_the_current_folder():
    write({"web.yaml": app("web", selects="wbe")})
    ran = CliRunner().invoke(audit, ["--no-server"], standalone_mode=False)
    assert (ran.return_value, "web.yaml:" in ran.stdout) == (1, True)


@pytest.mark.parametrize("replicas", [1, 2])
def test_database_replicas_on_one_pvc_are_one_error(replicas):
    pod = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    mounts = [{"name": "data", "mountPath": "/var/lib/postgresql/data"}]
    database = deployment("db", image="postgres:17", replicas=replicas, pod=pod, volumeMounts=mounts)
    found = verified({"db.yaml": database})
    assert found.errors == [("data-directory-shared", "db.yaml")] * (replicas > 1)
    assert "database-replicas-diverge" not in found.warnings


def test_a_broken_link_that_nothing_deploys_does_not_fail_the_run():
    Path("docs").mkdir()
    Path("docs/site.yaml").symlink_to("gone.yaml")
    assert verified({"web.yaml": app("web")}).exit_code == 0
