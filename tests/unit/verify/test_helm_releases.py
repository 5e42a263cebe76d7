"""What sim gives back to Helm as its post-renderer, and how it judges Helm's end."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
import yaml

from sim.support.object_id import ObjectId
from sim.verify.checks.starts.releases import judge_installations
from sim.verify.checks.subjects import Subjects
from sim.verify.deployment.helm.merging import as_yaml, merged, read_rendering
from sim.verify.deployment.helm.releases import ChartRelease, next_wave
from sim.verify.events import operations as ops
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, seen

_A, _B, _OURS = ({"name": name, "value": "1"} for name in ("A", "B", "OURS"))


@pytest.mark.parametrize(
    ("written", "ours", "helms", "expected"),
    [
        (
            {"image": "a", "key": "x"},
            {"image": "b", "key": "x"},
            {"image": "a", "key": "y"},
            {"image": "b", "key": "y"},
        ),
        ({"class": "ssd", "n": 1}, {"n": 1}, {"class": "ssd", "n": 2}, {"n": 2}),
        ({"a": 1, "b": 1}, {"a": 2, "b": 1}, {"a": 1}, {"a": 2}),
        ({}, {"labels": {"ours": 1}}, {"labels": {"helms": 1}}, {"labels": {"ours": 1, "helms": 1}}),
        ([_A], [_A, _OURS], [_A, _B], [_A, _OURS, _B]),
        ([_A, _B], [_A, _B, _OURS], [_B], [_B, _OURS]),
        (["a", "b"], ["x", "b"], ["a", "y"], ["x", "y"]),
        ("random", "kept", "another", "kept"),
    ],
)
def test_both_sims_changes_and_helms_stay(written, ours, helms, expected) -> None:
    assert merged(written, ours, helms) == expected


def _job(name: str, hook: str = "pre-upgrade") -> str:
    return f"---\napiVersion: batch/v1\nkind: Job\nmetadata: {{name: {name}, annotations: {{helm.sh/hook: {hook}}}}}\n"


def test_a_job_is_recognised_under_the_name_of_another_revision() -> None:
    written = [ObjectId("", "Job", name, "batch") for name in ("seed-1", "migrate-1")]
    text = _job("migrate-2") + _job("seed-2") + _job("backup") + _job("smoke", "test")

    origins = {each.id.name: each.origin and each.origin.name for each in read_rendering(text, written, "default")}

    assert origins == {"migrate-2": "migrate-1", "seed-2": "seed-1", "backup": None}


@pytest.mark.parametrize("text", ["no", "1e3", "010", "", "a\n---\nb: #", "\u2028\x85\x7f🛒", '"\\'])
def test_a_text_stays_that_text(text) -> None:
    body = {"kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"key": text}}

    (document,) = yaml.safe_load_all(as_yaml([(body, "chart/templates/a.yaml")]))

    assert document["data"] == {"key": text}


_WEB = "Deployment shop/web"
_STUCK = {"reason": "FailedCreate", "message": "no such account", "container": "", "definite": True, "doubt": ""}
_STUCK |= {"uncreated": 0, "log": "", "evidence": ""}


def _judged(*others, **detail) -> list[str]:
    usual = {"release": "shop", "command": "install", "has_rendered": True, "objects": [_WEB], "ok": False}
    history = [seen(ops.HELM, _WEB, **usual | detail), *others]
    results = judge_installations(history, Subjects(inventory_of(deployment("web"))))
    return [
        "not checked" if each.not_checked else each.severity if each.status == "FAIL" else each.status
        for each in results
    ]


@pytest.mark.parametrize(
    ("detail", "expected"),
    [
        ({"ok": True}, "PASS"),
        ({"message": "duplicate entries for key"}, "error"),
        ({"awaited": True, "hook": "pre-install", "cause": _STUCK}, "error"),
        ({"awaited": True, "hook": "pre-install", "cause": _STUCK | {"doubt": "it may be late"}}, "UNKNOWN"),
        ({"awaited": True, "hook": "post-install"}, "warning"),
        ({"awaited": True, "hook": "post-install", "restarts_in_place": True}, "not checked"),
        ({"has_rendered": False, "message": "requires kubeVersion"}, "not checked"),
        ({"failed_earlier": True}, "UNKNOWN"),
    ],
)
def test_helms_end(detail, expected) -> None:
    assert _judged(**detail) == [expected]


def test_what_fails_without_helm_too_has_only_its_own_result() -> None:
    assert _judged(seen(ops.APPLY, _WEB, ok=False, message="invalid", no_operator=False), message="invalid") == []


def test_without_a_release_there_is_no_result() -> None:
    assert not list(judge_installations((), Subjects(inventory_of(deployment("web")))))


def _release(name: str, *objects: dict) -> ChartRelease:
    manifests = {
        ObjectId("shop", body["kind"], body["metadata"]["name"]): SimpleNamespace(data=body) for body in objects
    }
    return ChartRelease(SimpleNamespace(name=name), manifests)


def test_a_release_comes_after_those_that_it_names_whatever_sim_guesses() -> None:
    account = {"kind": "Secret", "metadata": {"name": "account"}}
    releases = [
        _release("app", deployment("app"), deployment("cache")),
        _release("db", deployment("db", envFrom=[{"secretRef": {"name": "account"}}])),
        _release("secrets", account),
    ]
    app, cache, db = (ObjectId("shop", "Deployment", name) for name in ("app", "cache", "db"))

    def first_of(left: list[ChartRelease], named: dict) -> list[str]:
        return [release.name for release in next_wave(left, named, {app: {db, cache}, db: {cache}})]

    assert first_of(releases, {app: {db}}) == ["secrets"]
    assert first_of(releases[:2], {app: {db}}) == ["db"]
    assert first_of(releases[:2], {}) == ["app", "db"]
