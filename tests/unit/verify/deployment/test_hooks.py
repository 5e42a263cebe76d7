"""The Jobs that an installation runs."""

from __future__ import annotations

import pytest

from sim.verify.deployment.adaptations import _why_not_run


@pytest.mark.parametrize(
    ("phases", "runs"), [("PreSync", True), ("PostDelete, PostSync", True), ("PostDelete", False), ("Skip", False)]
)
def test_an_argo_cd_hook_runs_only_if_a_successful_sync_runs_it(phases, runs):
    assert (not _why_not_run({"metadata": {"annotations": {"argocd.argoproj.io/hook": phases}}})) is runs
