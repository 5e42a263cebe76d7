"""Every scenario of the secrets store, end to end on the modelled platform; each fails when it is sabotaged."""

from __future__ import annotations

import functools
import json
import secrets
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.secrets.table import SCENARIOS

from sim.checks import operations as ops
from sim.documented.servers.restoring import rotator_of
from sim.errors import RigError
from sim.history import Observation, Outcome
from sim.stacks.undo import apply_all
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, Sabotage, judged, run
from tests.memory.platform import FakePlatform
from tests.memory.servers.vault.fake import FakeVault

_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


@functools.cache
def _run_once(name: str) -> Drill:
    return run(_BY_NAME[name])


def _vault(platform: FakePlatform) -> FakeVault:
    found: FakeVault = platform.servers.client("vault").call
    return found


def _bug(name: str) -> Sabotage:
    return lambda platform: setattr(_vault(platform).bugs, name, True)


def _too_wide_a_policy(platform: FakePlatform) -> None:
    _vault(platform).policies["products-service"].append("secret/data/database/*")


def _no_policy(platform: FakePlatform) -> None:
    _vault(platform).policies["products-service"].clear()


def _outdated_entry(platform: FakePlatform) -> None:
    _vault(platform).entries["cache/auth-service"].append({"username": "auth-service", "password": "of last year"})


def _someone_elses_password(platform: FakePlatform) -> None:
    process = platform.processes["products-service"]
    environment = {**process.spec.environment, "OTHER": "${ORDERS_SERVICE_MYSQL_PASSWORD}"}
    process.spec = replace(process.spec, environment=environment)


def _database(**values: bool) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        for name, value in values.items():
            setattr(platform.databases["orders-service-mysql"], name, value)

    return sabotage


def _store_keeps_keys(platform: FakePlatform) -> None:
    platform.objects["minio"].keeps_keys = True


def _products_database_keeps_passwords(platform: FakePlatform) -> None:
    platform.databases["products-service-mysql"].keeps_old_passwords = True


def _missing_root_password(platform: FakePlatform) -> None:
    _vault(platform).entries["database/auth-service-mysql/root"].append({})


SABOTAGES: Mapping[str, Sabotage] = {
    "secrets/own-only": _too_wide_a_policy,
    "secrets/audit-log": _bug("logs_no_refusals"),
    "secrets/environment": _someone_elses_password,
    "secrets/rotation": _database(retains_passwords=False),
    "secrets/wide-policy": _bug("ignores_wildcards"),
    "secrets/sync": _outdated_entry,
    "secrets/rotation-shared": _store_keeps_keys,
    "secrets/rotation-without-grace": _products_database_keeps_passwords,
    "secrets/store-away": _bug("stays_sealed"),
}
_ALSO = (
    ("secrets/own-only", _no_policy),
    ("secrets/own-only", _outdated_entry),
    ("secrets/audit-log", _bug("logs_secrets")),
    ("secrets/sync", _no_policy),
    ("secrets/sync", _missing_root_password),
    ("secrets/rotation", _bug("logs_secrets")),
    ("secrets/rotation", _database(keeps_old_passwords=True)),
)


@_every_scenario
def test_a_store_as_documented_passes(name: str) -> None:
    """Every claim holds."""
    result = _run_once(name).result
    assert result.verdict is Status.PASS, (result.reason, result.evidence)


@pytest.mark.parametrize(("name", "sabotage"), [*SABOTAGES.items(), *_ALSO])
def test_a_sabotaged_platform_fails(name: str, sabotage: Sabotage) -> None:
    """Each scenario detects its sabotage, and names it in the evidence."""
    result = run(_BY_NAME[name], sabotage).result
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


def test_no_scenario_is_without_a_sabotage() -> None:
    """A scenario that nothing was seen to fail would be taken on trust."""
    assert set(SABOTAGES) == set(_BY_NAME)


@_every_scenario
def test_less_than_the_whole_history_is_no_pass(name: str) -> None:
    """An empty one is UNKNOWN; half of one, or one without a kind of observation, proves nothing either."""
    seen = _run_once(name).observations
    assert judged(_BY_NAME[name], ()).verdict is Status.UNKNOWN
    kinds = {o.op for o in seen} - {"fault", ops.INTENT}
    for part in (seen[: len(seen) // 2], *(tuple(o for o in seen if o.op != op) for op in kinds)):
        assert judged(_BY_NAME[name], part).verdict is not Status.PASS, [o.op for o in part]


@_every_scenario
def test_a_history_holds_no_secret(name: str) -> None:
    """It is kept and shown to others; the verdict is the same from the file."""
    drill = _run_once(name)
    lines = [o.to_json() for o in drill.observations]
    assert not [secret for secret in drill.platform.secrets.values() if any(secret in line for line in lines)]
    assert judged(_BY_NAME[name], tuple(map(_read_back, drill.observations))) == drill.result


def _read_back(observation: Observation) -> Observation:
    detail: dict[str, Any] = json.loads(observation.to_json())["detail"]
    return replace(observation, detail=detail)


_ROTATIONS = ("secrets/rotation", "secrets/rotation-shared", "secrets/rotation-without-grace")


def _assert_own_credentials(platform: FakePlatform) -> None:
    own, vault = platform.secrets, _vault(platform)
    for service in ("orders", "products"):
        secret = own[f"{service.upper()}_SERVICE_MYSQL_PASSWORD"]
        account = platform.databases[f"{service}-service-mysql"].accounts[f"{service}_user", "%"]
        assert (account.password, account.retained) == (secret, "")
        assert vault.entries[f"database/{service}-service-mysql"][-1]["password"] == secret
    assert not {"users", "permissions"} & {
        name for name, fresh in platform.resets.fresh["the broker"].items() if getattr(platform.broker, name) != fresh
    }
    assert platform.caches["redis"].users == platform.resets.fresh["redis"]["users"]
    keys = platform.objects["minio"].secret_keys
    assert (keys["products-service"], "products-service-2" in keys) == (own["PRODUCTS_SERVICE_S3_SECRET_KEY"], False)
    for folder in ("broker", "cache", "object-store"):
        versions = vault.entries[f"{folder}/products-service"]
        assert versions[-1] == versions[0]
    assert not [process.spec.name for process in platform.processes if process.variables]


@pytest.mark.parametrize("name", _ROTATIONS)
def test_the_platform_has_its_own_credentials_again(name: str) -> None:
    """After a rotation: on the servers, in every pod, and in the store."""
    platform = _run_once(name).platform
    _assert_own_credentials(platform)
    assert not platform.control.active_faults


@pytest.mark.parametrize("step", ["add", "revoke"])
def test_the_stored_steps_undo_an_aborted_rotation(step: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The rotation stops halfway and undoes nothing, as when sim is killed."""

    def die(*_: object) -> None:
        raise RigError("killed")

    monkeypatch.setattr(rotator_of("redis"), step, die)
    monkeypatch.setattr("sim.scenarios.secrets.sessions.apply_all", die)
    drill = run(_BY_NAME["secrets/rotation-shared"])
    assert drill.result.verdict is Status.UNKNOWN
    assert "products-service-2" in drill.platform.broker.users
    (fault,) = drill.platform.control.active_faults
    assert not [secret for secret in drill.platform.secrets.values() if secret in repr(fault)]
    apply_all(fault.undo_steps, drill.platform.control)
    _assert_own_credentials(drill.platform)


@pytest.mark.parametrize("kind", ["rabbitmq", "redis", "object-store"])
def test_a_rotation_without_a_grace_period_fails(kind: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """On each server by itself. Only the cache can be lost without a customer noticing."""
    rotator: Any = rotator_of(kind)
    add, revoke = rotator.add, rotator.revoke

    def add_and_revoke(self: Any, old: Any, new: Any) -> None:
        add(self, old, new)
        if old != new:
            revoke(self, old)

    monkeypatch.setattr(rotator, "add", add_and_revoke)
    result = run(_BY_NAME["secrets/rotation-shared"]).result
    assert result.verdict is Status.FAIL
    assert any(line.startswith("both valid: the old password got") for line in result.evidence)
    assert any("requests failed" in line for line in result.evidence) == (kind != "redis")


def test_a_history_holds_no_new_password(monkeypatch: pytest.MonkeyPatch) -> None:
    """They are not among the stack's secrets, so the report would not redact them."""
    monkeypatch.setattr(secrets, "token_hex", lambda _: "the-new-password")
    drill = run(_BY_NAME["secrets/rotation-shared"])
    assert _vault(drill.platform).entries["cache/products-service"][1]["password"] == "the-new-password"
    assert not [o.op for o in drill.observations if "the-new-password" in o.to_json()]


@pytest.mark.parametrize(
    ("name", "op", "change", "status"),
    [
        ("secrets/rotation-shared", ops.POD_CREDENTIALS, {"old": ["redis"]}, Status.FAIL),
        ("secrets/rotation-shared", ops.POD_CREDENTIALS, {"down": {"cache": "WRONGPASS"}}, Status.FAIL),
        ("secrets/rotation-without-grace", ops.POD_CREDENTIALS, {"down": {"cache": "not reached"}}, Status.UNKNOWN),
        ("secrets/store-away", ops.SECRET_CONSUMERS, {"kept": False}, Status.FAIL),
        ("secrets/store-away", ops.SECRET_CONSUMERS, {"waiting": ""}, Status.FAIL),
        ("secrets/store-away", ops.SECRET_CONSUMERS, {"message": ""}, Status.FAIL),
        ("secrets/store-away", ops.SECRET_CONSUMERS, {"ready": False}, Status.FAIL),
        ("secrets/sync", ops.SECRET_REFRESH, {"arrived": False}, Status.FAIL),
        ("secrets/sync", ops.SECRET_REFRESH, {"arrived": True}, Status.FAIL),
        ("secrets/sync", ops.SECRET_SYNCED, {"secret": {"metadata": {}}}, Status.FAIL),
        ("secrets/sync", ops.SECRET_SYNCED, {"not_synced": ["JWT_SECRET"]}, Status.FAIL),
    ],
)
def test_bad_evidence_is_no_pass(name: str, op: str, change: Mapping[str, Any], status: Status) -> None:
    """One detail of a passing history is changed."""
    seen = [replace(o, detail={**o.detail, **change}) if o.op == op else o for o in _run_once(name).observations]
    assert judged(_BY_NAME[name], seen).verdict is status


def test_a_catalogue_that_answers_without_valid_credentials_fails_the_control() -> None:
    """Then the credentials are not what the service depends on."""
    name = "secrets/rotation-without-grace"
    seen = [replace(o, outcome=Outcome.OK) for o in _run_once(name).observations]
    assert judged(_BY_NAME[name], seen).verdict is Status.FAIL


@pytest.mark.parametrize("name", ["secrets/rotation", "secrets/store-away"])
def test_a_history_of_an_earlier_version_keeps_its_verdict(name: str) -> None:
    """It has none of the later observations, and names no kind of server."""
    later = {ops.INTENT, ops.POD_CREDENTIALS, ops.PASSWORDS_LOGGED, ops.SECRET_CONSUMERS}
    seen = [
        replace(o, detail={key: value for key, value in o.detail.items() if key != "kind"})
        for o in _run_once(name).observations
        if o.op not in later
    ]
    assert judged(_BY_NAME[name], seen).verdict is Status.PASS
