"""How a reset compares a stack's settings and limits with the recorded ones, and restores them where that is safe."""

from __future__ import annotations

import base64
import json
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from sim.cli.stack.reset import _document, _print
from sim.documented.containers.data.configured import ConfiguredLimits, ConfiguredServer, reconcile
from sim.documented.servers.alertmanager import connect as alertmanager
from sim.documented.servers.mysql.settings import _statements
from sim.documented.servers.rabbitmq.settings import RabbitSettings, thresholds
from sim.documented.servers.redis.settings import RedisSettings, in_order
from sim.engine.host_facts import Host
from sim.errors import RigError
from sim.scenario import ServerState, Usage
from sim.servers.settings import Settings, changed
from sim.stacks.network.policy_enforcement import MISSING, difference
from sim.stacks.reset_report import LIMITS, SETTINGS, Reset, Restored
from sim.stacks.saved.freshness import _FRESH
from tests.unit.samples.topologies.plan_sample import plan

_MIB = 2**20
_HOST = Host(cpus=4, memory_bytes=8192 * _MIB, kernel="", engine="", python="")
_TABLE = "table inet sim_policy {\n\tchain ingress {\n\t\ttcp dport 80 accept\n\t}\n}\n"


class _FakeRedis:
    """Redis with two directives, of which ``port`` cannot be changed, and two users."""

    def __init__(self) -> None:
        self.directives = {"maxmemory-policy": "noeviction", "port": "6379"}
        self.users = {"default": "on ~* +@all", "orders": "on #abc ~orders:* +@all -client +client|id"}

    def __call__(self, *command: str) -> Any:
        match command:
            case ("CONFIG", "GET", "*"):
                return dict(self.directives)
            case ("CONFIG", "SET", "port", _):
                raise RigError("can't set immutable config")
            case ("CONFIG", "SET", name, value):
                self.directives[name] = value
            case ("FUNCTION", "LIST", "WITHCODE"):
                return []
            case ("ACL", "LIST"):
                return [f"user {name} {rules}" for name, rules in self.users.items()]
            case ("ACL", "SETUSER", name, "reset", *rules):
                self.users[name] = " ".join(rules)
            case ("ACL", "DELUSER", name):
                del self.users[name]
        return "OK"


def test_changed_new_and_missing_settings_are_listed_in_order() -> None:
    assert changed({"a": "1", "b": "2", "c": "3"}, {"a": "1", "b": "x", "d": "4"}) == ("b", "c", "d")
    assert changed({"a": "1"}, {"a": "1"}) == ()


def test_redis_users_and_directives_are_restored() -> None:
    """A directive that Redis cannot change while it runs is reported as left."""
    redis = _FakeRedis()
    settings = RedisSettings(redis)
    fresh = settings.read()
    redis.users |= {"orders": "on nopass ~* +@all", "mallory": "on nopass ~* +@all"}
    redis.directives |= {"maxmemory-policy": "allkeys-random", "port": "1"}
    result = reconcile(ConfiguredServer("redis", settings, fresh))
    assert result.found == ("directive maxmemory-policy", "directive port", "user mallory", "user orders")
    assert result.left == ("directive port",)
    assert result.returned == 3
    assert redis.users == {"default": "on ~* +@all", "orders": "on #abc ~orders:* +@all -client +client|id"}


def test_server_that_stops_answering_during_the_reset_is_not_fresh() -> None:
    """Without an answer nothing shows that its settings were restored."""

    class Silent:
        reads = 0

        def read(self) -> dict[str, str]:
            self.reads += 1
            if self.reads > 1:
                raise RigError("No answer.")
            return {"a": "2"}

        def restore(self, *_: object) -> None:
            """Change nothing."""

    result = reconcile(ConfiguredServer("redis", Silent(), {"a": "1"}))
    assert result.left == ("No answer.",)


def test_redis_acl_rules_are_equal_in_any_order_except_across_a_category() -> None:
    """``sanitize-payload`` is Redis's default and is ignored."""
    rules = ["on", "#a", "~x:*", "+@all", "-@scripting"]
    once = [*rules, "+eval", "-client", "+client|info", "+client|id", "-dbsize"]
    later = ["on", "sanitize-payload", *rules[1:], "-dbsize", "-client", "+client|id", "+client|info", "+eval"]
    assert in_order(once) == in_order(later)
    assert in_order(["+eval", "-@scripting"]) != in_order(["-@scripting", "+eval"])


@pytest.mark.parametrize(
    ("name", "was", "statements"),
    [
        ("variable max_connections", "151", ["SET GLOBAL `max_connections` = 151"]),
        ("variable long_query_time", "10.000000", ["SET GLOBAL `long_query_time` = 10.000000"]),
        ("variable read_only", "OFF", ["SET GLOBAL `read_only` = 'OFF'"]),
        ("persisted read_only", None, ["RESET PERSIST IF EXISTS `read_only`"]),
        ("account mallory@%", None, ["DROP USER IF EXISTS 'mallory'@'%'"]),
        ("schema intruder", None, ["DROP DATABASE IF EXISTS `intruder`"]),
        ("trigger db.late", None, ["DROP trigger IF EXISTS `db`.`late`"]),
        ("account root@localhost", "CREATE USER `root`@`localhost`", []),
        ("schema mysql", "utf8mb4_bin", []),
        ("schema a", "utf8mb4_bin", ["CREATE DATABASE IF NOT EXISTS `a`", "ALTER DATABASE `a` COLLATE `utf8mb4_bin`"]),
        ("read-only a", None, ["ALTER DATABASE `a` READ ONLY = 0"]),
        ("view db.née `x`", None, ["DROP view IF EXISTS `db`.`née ``x```"]),
    ],
)
def test_each_mysql_setting_is_restored_by_its_statement(name: str, was: str | None, statements: list[str]) -> None:
    """The root account and the server's own schemas cannot be restored safely."""
    assert list(_statements(name, was)) == statements


def test_mysql_account_is_restored_by_altering_it() -> None:
    """It is not dropped, so that its open sessions go on."""
    statements = list(
        _statements("account a@%", "CREATE USER `a`@`%` IDENTIFIED WITH 'x' AS 0xAB;\nGRANT SELECT ON `b`.* TO `a`@`%`")
    )
    assert statements == [
        "CREATE USER IF NOT EXISTS `a`@`%` IDENTIFIED WITH 'x' AS 0xAB",
        "ALTER USER `a`@`%` IDENTIFIED WITH 'x' AS 0xAB",
        "REVOKE ALL PRIVILEGES, GRANT OPTION FROM 'a'@'%'",
        "GRANT SELECT ON `b`.* TO `a`@`%`",
    ]


def test_rabbitmq_settings_are_restored_on_the_node_that_they_belong_to() -> None:
    """Except the net tick time: nodes take it over from each other, so it is set on all of them at once."""
    asked: list[tuple[str, str]] = []
    ticks: list[int] = []

    def execute(node: str, argv: tuple[str, ...], _: object) -> tuple[int, str]:
        asked.append((node, argv[-1]))
        return 0, "ok"

    fresh = {"n-0 memory_watermark_in_force": "0.8", "n-1 heartbeat": "60", "n-0 net_tick_in_force": "60"}
    RabbitSettings(("n-0", "n-1"), execute, ticks.append).restore(fresh, [*fresh, "n-1 surplus"])
    assert ticks == [60]
    assert asked == [
        ("n-0", "vm_memory_monitor:set_vm_memory_high_watermark(0.8)."),
        ("n-1", "application:set_env(rabbit,heartbeat,60)."),
        ("n-1", "application:unset_env(rabbit,surplus)."),
    ]


def test_settings_of_a_restarted_rabbitmq_node_do_not_differ() -> None:
    """Although it prints its maps in another order, and its process ids are new."""

    def node(log: str, process: str) -> Settings:
        lines = f"rabbit@n-0\theartbeat\t60\nrabbit@n-0\tlog\t{log}\nrabbit@n-0\tpid\t{process}\n"
        output = f'<<"{base64.b64encode(lines.encode()).decode()}">>'
        return RabbitSettings(("n-0",), lambda *_: (0, output), lambda _: None).read()

    before = node("[{f,#{single_line => false,use_colors => true}}]", "<0.12.0>")
    assert not changed(before, node("[{f,#{use_colors => true,single_line => false}}]", "<0.99.0>"))
    assert "60" in before.values()


def test_new_alertmanager_silence_is_deleted(monkeypatch: pytest.MonkeyPatch) -> None:
    """One that existed at first stays, and an expired one is ignored."""
    states = {"old": "active", "new": "active", "over": "expired"}
    listed = [{"id": name, "status": {"state": state}, "createdBy": "me"} for name, state in states.items()]
    asked: list[tuple[str, str]] = []
    monkeypatch.setattr(alertmanager, "http_get", lambda *_: SimpleNamespace(json=lambda: listed))
    monkeypatch.setattr(alertmanager, "http_request", lambda *words: asked.append(words))
    settings = alertmanager.AlertmanagerSettings(lambda: "here")  # type: ignore[arg-type, return-value]
    found = settings.read()
    assert set(found) == {"silence old", "silence new"}
    settings.restore({"silence old": "me"}, ["silence new"])
    assert asked == [("DELETE", "http://here/api/v2/silence/new")]


class _FakeEngine:
    """Containers with the planned limits, each of which uses ``uses_bytes`` of memory."""

    def __init__(self, uses_bytes: int = _MIB) -> None:
        self.memory = {s.name: s.limits.memory_bytes or 0 for s in plan().servers}
        self.cores = {s.name: s.limits.cpu_cores or 0.0 for s in plan().servers}
        self._uses_bytes = uses_bytes

    def state(self, server: str) -> ServerState:
        return ServerState("running", memory_limit_bytes=self.memory[server], cpu_limit_cores=self.cores[server])

    def usage(self, _: str) -> Usage:
        return Usage(0, self._uses_bytes)

    def limit(self, server: str, *, memory_bytes: int, cpu_cores: float) -> None:
        self.memory[server], self.cores[server] = memory_bytes, cpu_cores


def _limits(engine: _FakeEngine, *, enforced: bool = True) -> ConfiguredLimits:
    return ConfiguredLimits(engine, plan(), enforced, _HOST)  # type: ignore[arg-type]


def test_changed_container_limits_are_listed_and_restored() -> None:
    engine = _FakeEngine()
    assert _limits(engine).differences() == []
    was = engine.memory["redis"]
    engine.memory["redis"], engine.cores["redis"] = _HOST.memory_bytes, 4.0
    result = reconcile(_limits(engine))
    assert len(result.found) == 2
    assert "redis: memory limit 8192 MiB, should be 256 MiB" in result.found
    assert (result.left, engine.memory["redis"]) == ((), was)


def test_memory_limit_below_the_current_use_is_not_restored() -> None:
    """The kernel would kill the server."""
    engine = _FakeEngine(uses_bytes=4096 * _MIB)
    engine.memory["redis"] = 0
    result = reconcile(_limits(engine))
    assert result.left == result.found == ("redis: memory limit none, should be 256 MiB",)


def test_limit_of_the_whole_machine_counts_as_no_limit() -> None:
    """The container engine cannot remove a running container's limit, only raise it."""
    engine = _FakeEngine()
    engine.memory = dict.fromkeys(engine.memory, _HOST.memory_bytes)
    engine.cores = dict.fromkeys(engine.cores, 0.0)
    assert _limits(engine, enforced=False).differences() == []


def test_network_policy_difference_counts_missing_and_new_rules() -> None:
    assert difference(_TABLE, _TABLE) == ""
    assert difference(_TABLE, "") == MISSING
    assert "(0 gone, 1 new)" in difference(_TABLE, _TABLE.replace("\t}\n}", "\t\taccept\n\t}\n}"))


def test_contents_recorded_by_an_older_version_load_without_settings() -> None:
    old = _FRESH.validate_json(json.dumps({"databases": {}, "broker": None, "objects": None}))
    assert old.settings is None


def test_reset_with_unrecorded_settings_is_unknown_and_not_fresh(capsys: pytest.CaptureFixture[str]) -> None:
    done = Reset((Restored("containers", LIMITS),), 1.0, unknown=("redis",))
    _print("dev", done)
    output = capsys.readouterr().out
    assert "unknown" in output
    assert "redis" in output
    assert "is reset to its initial state" not in output
    assert (_document("dev", done)["fresh"], _document("dev", done)["unknown"]) == (None, ["redis"])
    assert _document("dev", replace(done, unknown=()))["fresh"] is True


def test_reset_prints_what_it_restored_and_what_it_could_not(capsys: pytest.CaptureFixture[str]) -> None:
    done = Reset(
        (Restored("redis", SETTINGS, ("user orders", "directive port"), ("directive port",), returned=1),), 1.0
    )
    _print("dev", done)
    lines = capsys.readouterr().out.splitlines()
    assert "✗ Settings   2 changed, 1 restored" in lines
    assert "  redis user orders" in lines
    assert "  redis: directive port" in lines
    assert "stack dev was not fully reset. Retry: sim reset --stack dev" in lines


def test_rabbitmq_thresholds_are_read_as_shares_of_memory() -> None:
    """From the output of ``rabbitmqctl eval``. A threshold in bytes has no share."""
    output = '"rabbit@n-0.nodes 0.9 4294967296 2147483648;rabbit@n-1.nodes {absolute,\\"1GB\\"} 50000000 2147483648;"'
    assert thresholds(output) == {
        "n-0": {"vm_memory_high_watermark.relative": 0.9, "disk_free_limit.relative": 2.0},
        "n-1": {"disk_free_limit.relative": 0.023},
    }
