"""Which of the user's images are pulled without consent, and which Dockerfile builds which."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.history import Observation, Outcome
from sim.support.settings.project import find_project
from sim.verdict import Status
from sim.verify.checks.coverage import coverage_of
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.starts.objects import NO_IMAGE
from sim.verify.events import operations as ops
from sim.verify.images import can_be_pulled, needs_no_consent, paired_builds
from tests.unit.samples.repositories import deployment, write
from tests.unit.samples.verifications.verify_sample import inventory_of


def test_only_official_images_and_servers_from_their_makers_need_no_consent():
    assert all(map(needs_no_consent, ("nginx:1.27", "library/python", "bitnami/redis:7", "minio/minio")))
    assert not any(map(needs_no_consent, ("team/web", "team/redis", "example.org/redis", "bitnami/kubectl")))
    assert (can_be_pulled("team/web:1"), can_be_pulled("team/web:unset-tag")) == (True, False)


def test_an_image_is_paired_through_the_project_or_compose_and_never_outside_the_repository(tmp_path, monkeypatch):
    (tmp_path / "repository").mkdir()
    monkeypatch.chdir(tmp_path / "repository")
    services = "{web: {build: web}, job: {build: jobs, image: team/mailer}, redis: {build: web}, away: {build: ..}}"
    write({"compose.yaml": f"services: {services}", "sim.toml": 'build = {cart = {context = "src", target = "run"}}'})
    write(dict.fromkeys(("web/Dockerfile", "jobs/Dockerfile", "../Dockerfile"), "FROM scratch"))
    images = {"web": "team/site:1", "mail": "team/mailer:2", "cart": "team/c:3", "redis": "redis:7", "away": "team/a"}
    inventory = inventory_of("".join(deployment(name, image=image) for name, image in images.items()))
    paired = paired_builds(inventory, Path(), find_project().build)
    assert {image: each.folder.name for image, each in paired.items()} == {
        "team/site:1": "web",
        "team/mailer:2": "jobs",
        "team/c:3": "src",
    }
    write({"sim.toml": "build = {cart = {contxt = 'src'}}"})
    with pytest.raises(BadInput, match="build cannot be"):
        find_project()


@pytest.mark.parametrize(
    ("is_absent", "build_failed", "expected"),
    [(True, False, [Status.FAIL]), (False, True, [Status.UNKNOWN]), (False, False, [])],
)
def test_an_image_is_an_error_only_if_its_registry_says_that_it_lacks_it(is_absent, build_failed, expected):
    inventory = inventory_of(deployment("web"))
    detail = {"image": "example.org/web:1", "message": "why", "evidence": "", "option": "--pull"}
    detail |= {"is_absent": is_absent, "build_failed": build_failed}
    seen = [
        Observation(0, ops.STARTS, "rig", ops.IMAGE, "Deployment web", Outcome.FAILED, detail),
        Observation(0, ops.STARTS, "rig", ops.CLUSTER, "", Outcome.OK, {"shared": False, "command": ""}),
    ]
    assert [each.status for each in judge_starts(seen, inventory) if each.rule is NO_IMAGE] == expected
    assert "(--pull would run more)" in str(coverage_of(seen, inventory))
