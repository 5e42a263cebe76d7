"""sim's own build of a server does not hide that the registry lacks its tag."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from docker.errors import NotFound

from sim.cluster import documented_images
from sim.cluster.drilled import Provided
from sim.engine.images.registry import Registries
from sim.verdict import Fidelity
from sim.verify.deployment.image_supply import _failure, _ImageFetcher, _Obtained
from sim.verify.images import ImageOptions

_NO_SUCH_TAG = "manifest unknown"
_NO_VARIANT = "no matching manifest for linux/arm64/v8 in the manifest list entries: no match for platform: not found"


def _event(monkeypatch, image, answer, provided):
    """What is recorded if the engine has no image, and gives that answer to each pull."""

    def inspect_image(reference):
        raise NotFound(reference)

    monkeypatch.delenv("SIM_OFFLINE", raising=False)
    monkeypatch.setattr(documented_images, "local_images", lambda _: SimpleNamespace(present=lambda _: None))
    monkeypatch.setattr(Registries, "_check", lambda *_: "")
    monkeypatch.setattr(Registries, "_login", lambda *_: {})
    monkeypatch.setattr(Registries, "_download", lambda *_: answer)
    registries = Registries(SimpleNamespace(api=SimpleNamespace(inspect_image=inspect_image)), print)
    options = ImageOptions(pull=True)
    obtained = _ImageFetcher(registries, options, print).obtain([image])
    return _failure(image, obtained.get(image, _Obtained()), provided, options)


@pytest.mark.parametrize("image", ["redis:7.4-alpin", "redis:7-alpine", "registry.example.com/mirror/redis:7.4-alpin"])
@pytest.mark.parametrize(("answer", "is_absent"), [(_NO_SUCH_TAG, True), (_NO_VARIANT, False), ("timeout", False)])
def test_a_server_that_sim_can_build_is_missing_if_its_registry_says_so(monkeypatch, image, answer, is_absent):
    event = _event(monkeypatch, image, answer, Provided(Fidelity.SAME_SOFTWARE))
    assert bool(event and event.is_absent) is is_absent


@pytest.mark.parametrize(("answer", "is_absent"), [(_NO_SUCH_TAG, True), (_NO_VARIANT, False)])
def test_an_image_for_another_processor_is_not_missing(monkeypatch, answer, is_absent):
    event = _event(monkeypatch, "example.org/web:1", answer, None)
    assert (event.is_absent, "no variant for this processor" in event.message) == (is_absent, not is_absent)
