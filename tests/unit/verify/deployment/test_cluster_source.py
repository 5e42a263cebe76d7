"""The images are fetched while sim's own cluster starts, and both share one line of progress."""

from concurrent.futures import Future
from contextlib import contextmanager, nullcontext
from pathlib import Path

import pytest

from sim.result import Step
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.deployment import cluster_source
from sim.verify.options import LiveOptions

_BUILT = "web: built in 12 s"


@pytest.mark.parametrize(("are_images_first", "expected"), [(True, "waiting for the cluster"), (False, _BUILT)])
def test_the_last_line_names_what_is_still_under_way(monkeypatch, are_images_first, expected):
    said, images = [], Future()

    def finish_images():
        said.append(_BUILT)
        images.set_result({})

    @contextmanager
    def own_cluster(*_args, **_options):
        if are_images_first:
            finish_images()
        yield

    monkeypatch.setattr(cluster_source, "connect", lambda: None)
    monkeypatch.setattr(cluster_source, "require_fit_engine", lambda _: None)
    monkeypatch.setattr(cluster_source, "size_warning", lambda _: nullcontext(""))
    monkeypatch.setattr(cluster_source, "own_cluster", own_cluster)
    monkeypatch.setattr(cluster_source, "images_under_way", lambda _: nullcontext(images))
    monkeypatch.setattr(cluster_source, "operators_under_way", lambda _: nullcontext())
    context = Verification(
        units=[],
        steps=(Step.STARTS,),
        folder=Path(),
        options=LiveOptions(),
        server=None,
        topology=None,
        environment="production",
        documented=lambda _: None,
        hooks=Hooks(on_progress=said.append),
        state=RunState(),
    )

    context.once(cluster_source.drilled_cluster)
    if not are_images_first:
        finish_images()

    assert said[-1] == expected
