"""The helper containers of image builds are removed only once their process has ended."""

from __future__ import annotations

import os
from unittest.mock import Mock

import pytest
from docker.errors import NotFound

from sim.engine.images import leftovers
from sim.engine.images.store import LABEL_TASK


def _engine_with_a_helper_container() -> Mock:
    client = Mock()
    client.api.containers.return_value = [{"Id": "helper", "Labels": leftovers.task_labels("build")}]
    return client


@pytest.mark.parametrize(
    ("signal_error", "removed"),
    [(None, []), (PermissionError, []), (ProcessLookupError, ["helper"])],
    ids=["alive", "alive and another user's", "ended"],
)
def test_container_is_removed_only_if_its_process_has_ended(
    monkeypatch: pytest.MonkeyPatch, signal_error: type[OSError] | None, removed: list[str]
) -> None:
    client = _engine_with_a_helper_container()
    monkeypatch.setattr(os, "kill", Mock(side_effect=signal_error))
    assert leftovers.remove_finished_tasks(client) == len(removed)
    assert [call.args[0] for call in client.api.remove_container.call_args_list] == removed


def test_only_stopped_containers_with_sims_label_are_considered() -> None:
    client = _engine_with_a_helper_container()
    leftovers.remove_finished_tasks(client)
    filters = client.api.containers.call_args.kwargs["filters"]
    assert filters["label"] == LABEL_TASK
    assert not {"running", "paused", "restarting"} & set(filters["status"])


def test_container_that_another_process_has_just_removed_is_not_counted() -> None:
    client = Mock()
    client.api.containers.return_value = [{"Id": name, "Labels": {LABEL_TASK: "build"}} for name in ("gone", "there")]
    client.api.remove_container.side_effect = [NotFound("gone"), None]
    assert leftovers.remove_finished_tasks(client) == 1
