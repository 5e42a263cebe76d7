"""A value that a chart lacks is the pipeline's to give only where something shows that."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import chart, deployment, service, verified


def _chart(image, target="http", values="{}"):
    return chart(
        "web", deployment("web", image="IMAGE").replace("IMAGE", image) + service("web", target=target), values
    )


@pytest.mark.parametrize("target", ["http", "web"])
def test_an_image_that_no_values_have_is_given_at_the_installation(target):
    found = verified(_chart("{{ .Values.image.repository }}:{{ .Values.image.tag }}", target), "web")
    assert found.errors == [("service-port-unknown", "web/templates/all.yaml")] * (target != "http")
    assert all(f"the value image.{name} is given" in found.not_read for name in ("repository", "tag"))


@pytest.mark.parametrize(("setting", "workloads"), [("build.ref", 1), ("build.reference", 0)])
def test_another_value_must_be_named_by_a_script(setting, workloads):
    pipeline = {".ci/deploy.sh": f"helm upgrade web web --set {setting}=$IMAGE"}
    assert verified(_chart("{{ .Values.build.ref }}") | pipeline, "web").units == {"web": workloads}


def test_a_misspelt_key_stays_an_error():
    found = verified(_chart("{{ .Values.image.repository }}", values="Image: {repository: web}"), "web")
    assert found.errors == [("build-failed", "web/templates/all.yaml")]
