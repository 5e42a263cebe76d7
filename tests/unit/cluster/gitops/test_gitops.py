"""The stand-in for Argo CD without a cluster: what it refuses, when it syncs, and what it reads from Git."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import Any

import pytest

from sim.cluster.gitops.application import Ignored, Settings
from sim.cluster.gitops.comparing import Compared, keeping_ignored
from sim.cluster.gitops.repository import commit_of, export
from sim.cluster.gitops.syncing import automatic_sync
from sim.cluster.inspection.health import health_of, worst
from sim.cluster.manifests import read_manifests
from sim.cluster.resources import Object
from sim.errors import BadInput


def _settings(repository: str = "/srv/shop", **more: Any) -> Settings:
    destination = {"server": "https://kubernetes.default.svc", "namespace": "shop"}
    return Settings.of({"spec": {"source": {"repoURL": repository, "path": "k8s"}, "destination": destination, **more}})


def _deployment(replicas: int, /, **status: Any) -> Object:
    metadata = {"name": "web", "generation": 2}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"replicas": replicas}} | (
        {"status": status} if status else {}
    )


@pytest.mark.parametrize("url", ["/srv/my shop", "file:///srv/my%20shop"])
def test_a_repository_is_a_path_or_a_file_url(url: str) -> None:
    assert _settings(url).source.repository == Path("/srv/my shop")


@pytest.mark.parametrize(
    "url",
    ["https://git.invalid/shop", "git@git.invalid:shop", "file://git.invalid/shop", "//git.invalid/a", "shop", ""],
)
def test_any_other_repository_is_refused(url: str) -> None:
    with pytest.raises(BadInput, match="not a repository on this machine"):
        _ = _settings(url).source.repository


@pytest.mark.parametrize(
    ("setting", "named"),
    [
        ({"source": {"repoURL": "/srv/shop", "helm": {}}}, "spec.source.helm: the stand-in for Argo CD does not know"),
        ({"destination": {"server": "https://other.invalid"}}, "deploys only to"),
        ({"syncPolicy": {"syncOptions": ["Replace=true"]}}, "does not know Replace=true"),
        ({"syncPolicy": {"automated": {"prune": "perhaps"}}}, "spec.syncPolicy.automated.prune"),
    ],
)
def test_a_setting_that_would_be_ignored_is_refused(setting: Object, named: str) -> None:
    with pytest.raises(BadInput, match=named):
        _settings(**setting)


_SAME = Compared(_deployment(1), _deployment(1), synced=True)
_DIFFERENT = Compared(_deployment(1), _deployment(2))
_REMOVED = Compared(_deployment(1), _deployment(1), to_prune=True)


@pytest.mark.parametrize(
    ("automated", "compared", "last", "syncs"),
    [
        (None, [_DIFFERENT], ("old", "Succeeded"), False),
        ({"enabled": False}, [_DIFFERENT], ("old", "Succeeded"), False),
        ({}, [_SAME], ("old", "Succeeded"), False),
        ({}, [_DIFFERENT], ("old", "Failed"), True),
        ({}, [_DIFFERENT], ("new", "Succeeded"), False),
        ({"selfHeal": True}, [_DIFFERENT], ("new", "Succeeded"), True),
        ({"selfHeal": True}, [_DIFFERENT], ("new", "Failed"), False),
        ({"selfHeal": True}, [_SAME, _REMOVED], ("old", "Succeeded"), False),
        ({"prune": True}, [_SAME, _REMOVED], ("old", "Succeeded"), True),
        ({"prune": True}, [_REMOVED], ("old", "Succeeded"), False),
        ({"prune": True, "allowEmpty": True}, [_REMOVED], ("old", "Succeeded"), True),
    ],
)
def test_when_a_sync_is_automatic(
    automated: Object | None, compared: list[Compared], last: tuple[str, str], syncs: bool
) -> None:
    before = {"operationState": {"phase": last[1], "syncResult": {"revision": last[0], "source": {"path": "k8s"}}}}
    found = automatic_sync(_settings(syncPolicy={"automated": automated}), "new", compared, before)
    assert (found is not None) is syncs


@pytest.mark.parametrize(
    ("rule", "replicas"),
    [
        ({}, 2),
        ({"name": "other"}, 1),
        ({"group": ""}, 1),
        ({"jsonPointers": ["/spec/none/0", "", "/spec/replicas/x"]}, 1),
    ],
)
def test_an_ignored_field_keeps_its_live_value(rule: Object, replicas: int) -> None:
    ignored = Ignored.model_validate(
        {"group": "apps", "kind": "Deployment", "jsonPointers": ["/spec/replicas"], **rule}
    )
    assert keeping_ignored(_DIFFERENT, [ignored]) == _deployment(replicas)


def test_health_follows_the_rollout() -> None:
    done = {"observedGeneration": 2, "replicas": 2, "updatedReplicas": 2, "availableReplicas": 2}
    stalled = [{"type": "Progressing", "status": "False", "reason": "ProgressDeadlineExceeded"}]
    statuses = (done, done | {"observedGeneration": 1}, done | {"replicas": 3}, done | {"conditions": stalled})
    healths = [health_of(_deployment(2, **status)) for status in statuses]
    assert healths == ["Healthy", "Progressing", "Progressing", "Degraded"]
    assert worst([*healths[:3], health_of(None)]) == "Missing"


def test_a_commit_is_exported_without_later_edits_and_links(tmp_path: Path) -> None:
    repository = tmp_path / "shop"
    (repository / "k8s").mkdir(parents=True)
    (repository / "k8s" / "a b.yaml").write_text("committed\n")
    (repository / "link").symlink_to(tmp_path)
    for arguments in (["init", "-b", "main"], ["add", "."], ["commit", "--no-gpg-sign", "-m", "First"]):
        git = ["git", "-c", "user.name=sim", "-c", "user.email=sim@example.invalid", *arguments]
        subprocess.run(git, cwd=repository, check=True, capture_output=True)
    (repository / "k8s" / "a b.yaml").write_text("edited\n")
    export(repository, commit_of(repository, "main"), tmp_path / "out")
    assert {file.name: file.read_text() for file in (tmp_path / "out").rglob("*.*")} == {"a b.yaml": "committed\n"}
    assert not (tmp_path / "out" / "link").exists()
    for folder, revision in ((repository, "none"), (repository, "--all"), (repository / "k8s", "main")):
        with pytest.raises(BadInput, match="has no revision"):
            commit_of(folder, revision)


def test_a_refusal_names_the_line_of_its_field(tmp_path: Path) -> None:
    text = "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: {}\nspec:\n  replicas: -1\n"
    (tmp_path / "all.yaml").write_text(f"{text.format('api')}---\n{text.format('web')}")
    manifests, words = read_manifests(tmp_path, tmp_path), "spec.replicas: Invalid value: -1"
    assert manifests.refusal(manifests.objects[1], words) == f"all.yaml:13: Deployment web: {words}"
    assert manifests.refusal(manifests.objects[1], "forbidden").startswith("all.yaml:9: ")
