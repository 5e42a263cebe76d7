"""``isolation/databases`` on the modelled platform."""

from __future__ import annotations

import pytest
from sim.scenarios.isolation.databases import DATABASES

from sim.checks.operations import CANARY, LOGIN
from sim.errors import RigError
from sim.verdict import Status
from tests.fake.drill_rehearsal import Sabotage, judged, run
from tests.memory.platform import FakePlatform
from tests.memory.servers.mysql.fake import FakeAccount

_SCENARIO = DATABASES
_AUTH, _ORDERS = "auth-service-mysql", "orders-service-mysql"
_NATIVE = "mysql_native_password"


def _password(platform: FakePlatform, server: str) -> str:
    return platform.secrets[platform.plan.server(server).facts["password_secret"]]


def _account_on_another_server(platform: FakePlatform) -> None:
    account = FakeAccount(_password(platform, _AUTH), _NATIVE, [("SELECT", "orders_db.*")])
    platform.databases[_ORDERS].accounts["auth_user", "%"] = account


def _shared_script(platform: FakePlatform) -> None:
    """The account and schema that the document's shared init script would create if it did not fail (C1)."""
    account = FakeAccount(_password(platform, _AUTH), _NATIVE, [("ALL PRIVILEGES", "auth_db.*")])
    platform.databases[_ORDERS].accounts["auth_user", "%"] = account
    platform.databases[_ORDERS].schemas.add("auth_db")


def _grants_on_all_schemas(platform: FakePlatform) -> None:
    platform.databases[_AUTH].accounts["auth_user", "%"].grants = [("ALL PRIVILEGES", "*.*")]


def _allow_remote_root(platform: FakePlatform) -> None:
    root = platform.plan.server(_AUTH).facts["root_password_secret"]
    platform.databases[_AUTH].accounts["root", "%"] = FakeAccount(platform.secrets[root], _NATIVE)


def _anonymous_account(platform: FakePlatform) -> None:
    platform.databases[_AUTH].accounts["", "%"] = FakeAccount("", _NATIVE)


def _no_database(platform: FakePlatform) -> None:
    platform.databases[_AUTH].schemas.discard("auth_db")


def _no_user(platform: FakePlatform) -> None:
    del platform.databases[_AUTH].accounts["auth_user", "%"]


def test_all_logins_are_tried_and_the_canary_is_seen_and_removed() -> None:
    """Each of 11 users, root and an anonymous user on each of 11 servers."""
    drill = run(_SCENARIO)
    assert drill.result.verdict is Status.PASS, drill.result.reason
    pairs = {(o.detail["user"], o.target) for o in drill.of(LOGIN)}
    assert len(pairs) == 11 * 11 + 2 * 11
    assert [o.detail["phase"] for o in drill.of(CANARY)] == ["open", "closed"]
    users = {user for state in drill.platform.databases.values() for user, _ in state.accounts}
    assert not any(user.startswith("canary") for user in users)


def test_history_contains_no_secrets() -> None:
    drill = run(_SCENARIO)
    text = "\n".join(o.to_json() for o in drill.observations)
    assert not any(secret in text for secret in drill.platform.secrets.values())


@pytest.mark.parametrize(
    ("sabotage", "named"),
    [
        (_account_on_another_server, f"auth_user on {_ORDERS}"),
        (_shared_script, f"auth_user on {_ORDERS} naming auth_db"),
        (_grants_on_all_schemas, f"auth_user on {_AUTH} naming mysql"),
        (_allow_remote_root, f"root on {_AUTH}"),
        (_anonymous_account, f"anonymous on {_AUTH}"),
        (_no_database, f"auth_user on {_AUTH} naming auth_db"),
        (_no_user, f"auth_user on {_AUTH} naming auth_db"),
    ],
)
def test_wrongly_accepted_or_rejected_login_fails_and_is_named(sabotage: Sabotage, named: str) -> None:
    result = run(_SCENARIO, sabotage).result
    assert result.verdict is Status.FAIL, result.reason
    assert any(line.startswith(named) for line in result.evidence), result.evidence


@pytest.mark.usefixtures("unnoticed_deaths")
def test_server_that_is_down_is_unknown_not_isolated() -> None:
    result = run(_SCENARIO, lambda p: p.control.kill(_AUTH)).result
    assert result.verdict is Status.UNKNOWN
    assert _AUTH in result.reason


def _canary_is_not_created(platform: FakePlatform) -> None:
    """The servers ignore new accounts, so the control's account cannot log in."""
    for state in platform.databases.values():
        state.accounts = _IgnoresNewAccounts(state.accounts)


class _IgnoresNewAccounts(dict[tuple[str, str], FakeAccount]):
    def __setitem__(self, key: tuple[str, str], account: FakeAccount) -> None:
        pass


class _KeepsDroppedAccounts(dict[tuple[str, str], FakeAccount]):
    def pop(self, *_: object) -> None:  # type: ignore[override]
        return None


def _canary_is_not_dropped(platform: FakePlatform) -> None:
    """The servers keep dropped accounts, so the control's account can still log in."""
    for state in platform.databases.values():
        state.accounts = _KeepsDroppedAccounts(state.accounts)


@pytest.mark.parametrize(("sabotage", "phase"), [(_canary_is_not_created, "open"), (_canary_is_not_dropped, "closed")])
def test_canary_not_seen_open_and_then_closed_is_unknown(sabotage: Sabotage, phase: str) -> None:
    result = run(_SCENARIO, sabotage).result
    assert result.verdict is Status.UNKNOWN
    assert "the control failed" in result.reason
    assert phase in result.reason


def test_history_without_a_login_or_without_the_canary_is_unknown() -> None:
    drill = run(_SCENARIO)
    login = drill.of(LOGIN)[0]
    result = judged(_SCENARIO, [o for o in drill.observations if o is not login])
    assert result.verdict is Status.UNKNOWN
    assert login.target in result.reason
    assert judged(_SCENARIO, drill.of(LOGIN)).verdict is Status.UNKNOWN
    assert judged(_SCENARIO, ()).verdict is Status.UNKNOWN


def test_error_in_the_rig_is_unknown() -> None:
    def broken(platform: FakePlatform) -> None:
        def sql(_: str) -> None:
            raise RigError("The engine went away.")

        platform.servers.sql = sql  # type: ignore[method-assign,assignment]

    assert run(_SCENARIO, broken).result.verdict is Status.UNKNOWN
