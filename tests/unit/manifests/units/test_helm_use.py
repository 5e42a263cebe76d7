"""What follows from the version of Helm that a release is installed with, and from its flags."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests
from sim.errors import BadInput
from sim.support.settings.helm_flags import HelmUse
from sim.support.settings.project import read_project
from tests.unit.samples.repositories import IN_GIT, app, application, chart, deployment, made, verified, write

_RULE = "list-key-repeated"
_MODE = {"name": "MODE", "value": "a"}
_REPEATED_VARIABLE = deployment("web", env=[_MODE, _MODE, _MODE])
_SCRATCH = {"volumes": [{"name": "a", "emptyDir": {}}, {"name": "b", "emptyDir": {}}]}


@pytest.fixture(autouse=True)
def _own_project(monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _release(more=""):
    return {"sim.toml": f'[[deployments.main.releases]]\nname = "web"\nchart = "web"\n{more}\n'}


def _found(rule, files, *arguments):
    results = verified(files, *arguments).report["results"]
    return [each for each in results if each["rule"] == rule and each["status"] != "PASS"]


def _ports(protocol):
    return deployment("web", ports=[{"containerPort": 53}, {"containerPort": 53, "protocol": protocol}])


def _mounts(path):
    mounts = [{"name": "a", "mountPath": "/a"}, {"name": "b", "mountPath": path}]
    return deployment("web", pod=_SCRATCH, volumeMounts=mounts)


def _service(protocol):
    ports = [{"name": "a", "port": 53}, {"name": "b", "port": 53, "protocol": protocol}]
    return app("web") + made("v1", "Service", "dns", spec={"ports": ports})


def _hook(text, events):
    data = yaml.safe_load(text)
    data["metadata"]["annotations"] = {"helm.sh/hook": events}
    return "---\n" + yaml.safe_dump(data)


@pytest.mark.parametrize(
    ("faulty", "healthy", "what"),
    [
        (_REPEATED_VARIABLE, deployment("web", env=[_MODE]), "container main has MODE more than once in env"),
        (_ports("TCP"), _ports("UDP"), "container main has 53/TCP more than once in ports"),
        (_mounts("/a"), _mounts("/b"), "container main has /a more than once in volumeMounts"),
        (_service("TCP"), _service("UDP"), "it has 53/TCP more than once in ports"),
    ],
)
def test_helm_4_cannot_install_a_list_with_a_key_twice(faulty, healthy, what):
    (finding,) = _found(_RULE, chart("web", faulty) | _release(), "main")
    assert (finding["severity"], finding["message"]) == ("error", f"{what}, so Helm 4 cannot install it")
    assert finding["mend"].startswith("Remove the repetition")
    assert "helm_version = 3" in finding["mend"]
    assert not _found(_RULE, chart("web", healthy), "main")


@pytest.mark.parametrize("use", ["helm_version = 3", 'flags = ["--server-side=false"]', 'flags = ["--force"]'])
def test_client_side_apply_accepts_a_repeated_variable(use):
    assert not _found(_RULE, chart("web", _REPEATED_VARIABLE) | _release(use), "main")


def test_a_repeated_variable_is_no_error_where_helm_does_not_install():
    assert not _found(_RULE, {"plain/web.yaml": _REPEATED_VARIABLE}, "plain")
    files = chart("web", _REPEATED_VARIABLE) | IN_GIT | {"apps/web.yaml": application("web", "web")}
    assert not _found(_RULE, files, "apps")


def test_a_repeated_variable_in_a_guessed_rendering_is_unknown():
    required = '# {{ required "give it" .Values.token }}\n'
    found = _found(_RULE, chart("charts/web", required + _REPEATED_VARIABLE) | IN_GIT)
    assert [each["status"] for each in found] == ["UNKNOWN"]


_NEEDS_A_SECRET = {"containers": [{"name": "main", "image": "web:1", "envFrom": [{"secretRef": {"name": "login"}}]}]}
_EARLY_JOB = _hook(made("batch/v1", "Job", "migrate", spec={"template": {"spec": _NEEDS_A_SECRET}}), "pre-install")


@pytest.mark.parametrize(
    ("rule", "templates"),
    [
        ("hook-runs-too-early", _EARLY_JOB + made("v1", "Secret", "login")),
        ("hook-deleted-by-upgrade", _hook(deployment("worker"), "post-upgrade")),
        (_RULE, _hook(_REPEATED_VARIABLE, "post-install")),
    ],
)
def test_hooks_that_never_run_have_no_findings(rule, templates):
    assert _found(rule, chart("web", app("api") + templates) | _release(), "main")
    assert not _found(rule, _release('flags = ["--no-hooks"]'), "main")


@pytest.mark.parametrize(
    ("written", "use"),
    [
        ("", HelmUse(4)),
        ("helm_version = 3", HelmUse(3)),
        ('flags = ["--atomic", "--wait", "--force"]', HelmUse(4, ("--wait", "--force-replace"))),
        ('flags = ["--install", "--timeout 10m", "--history-max=3"]', HelmUse(4, ("--timeout",))),
    ],
)
def test_a_release_states_how_helm_is_called(written, use):
    write(chart("web", app("web")) | _release(written))
    (release,) = read_project(Path("sim.toml")).deployments["main"].releases
    assert HelmUse(release.helm_version, release.flags) == use


@pytest.mark.parametrize(
    ("use", "flags"),
    [
        (HelmUse(4, ("--force-conflicts", "--timeout")), ["--force-conflicts", "--server-side=true"]),
        (HelmUse(3, ("--force-conflicts",)), ["--server-side=false"]),
        (HelmUse(4, ("--force-replace", "--force-conflicts")), ["--force-replace", "--server-side=false"]),
    ],
)
def test_conflicts_are_forced_only_where_the_server_applies(use, flags):
    assert use.flags_for("upgrade") == flags


@pytest.mark.parametrize(
    ("written", "named"),
    [
        ("helm_version = 2", "helm_version"),
        ('helm_version = "3"', "helm_version"),
        ('flags = "--atomic"', "flags"),
        ('flags = ["--atomc"]', "--atomic"),
        ('flags = ["--kubeconfig=private-word"]', "--kubeconfig"),
        ('flags = ["--kubeconfig", "private-word"]', "--kubeconfig"),
        ('flags = ["--post-renderer private-word"]', "--post-renderer"),
        ('flags = ["--set=password=private-word"]', "--set"),
        ('flags = ["--timeout", "private-word"]', "--timeout"),
        ('flags = ["--atomic", "private-word"]', "flags"),
        ('flags = ["-fprivate-word"]', "-f"),
    ],
)
def test_another_version_or_flag_is_bad_input_and_its_value_is_not_printed(written, named):
    write(chart("web", app("web")) | _release(written))
    with pytest.raises(BadInput) as raised:
        CliRunner().invoke(verify_manifests, ["main", "--only", "1", "--no-server"], catch_exceptions=False)
    said = f"{raised.value} {raised.value.evidence} {raised.value.next_step}"
    assert raised.value.exit_code == 2
    assert named in said
    assert "private-word" not in said
