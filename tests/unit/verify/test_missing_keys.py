"""The advice for a key that only the new version needs."""

from __future__ import annotations

import json
from dataclasses import asdict
from types import SimpleNamespace
from typing import Any

import pytest

from sim.verify.checks.survives.upgrade.judge import judge_upgrade
from sim.verify.events import operations as ops
from sim.verify.upgrade.missing_keys import find_missing_key
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, inventory_of, made, seen

_FROM_SECRET = {"name": "URI", "valueFrom": {"secretKeyRef": {"name": "db", "key": "uri"}}}
_WEB = deployment("web", env=[_FROM_SECRET])
_HOOK = made("Secret", "db", stringData={"uri": "a"})
_HOOK["metadata"]["annotations"] = {"helm.sh/hook": "pre-install"}


@pytest.mark.parametrize(
    ("written", "live_key", "advice"),
    [
        ([_HOOK], "password", "key uri to Secret db: it is a Helm hook"),
        ([], "password", "key uri to Secret db: a Job, an operator or a person"),
        ([_HOOK], "uri", "Migrate the data"),
    ],
)
def test_the_fix_names_the_key_and_why_it_is_not_added(written: list[Object], live_key: str, advice: str) -> None:
    inventory = inventory_of(_WEB, *written)
    api: Any = SimpleNamespace(get=lambda *_: {"data": {live_key: "YQ=="}})
    missing = find_missing_key(api, inventory.workloads[0], inventory)
    detail: Object = {"fidelity": "documented", "not_shown": "", "reason": "CreateContainerConfigError", "message": ""}
    detail |= {"definite": True, "missing": json.loads(json.dumps(asdict(missing))) if missing else None}
    history = [seen(ops.UPGRADE_BEGAN, ""), seen(ops.UPGRADED, _WEB, ok=False, **detail)]
    (result,) = judge_upgrade(history, inventory)
    assert advice in result.fix
