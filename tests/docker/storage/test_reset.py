"""A stack spoilt in every way is reset to what it was when it came up: looked at by protocol, not by report."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import DocumentedStack, open_stack
from sim.documented.servers.mysql.settings import MySqlSettings
from sim.documented.servers.object_store.setup import public_read
from sim.documented.servers.rabbitmq.settings import RabbitSettings
from sim.documented.topology.plan.access import bucket_users
from sim.engine.connection import connect
from sim.errors import EXIT_BAD_INPUT, EXIT_PASS, EXIT_UNKNOWN, Unreachable
from sim.servers.mysql.admin import LocalAdmin
from sim.servers.object_store.s3.s3_connection import list_buckets
from sim.stacks.saved import active_faults, freshness, state
from sim.topology.load import load_topology
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import kept_stack

STACK = "reset-test"
DATABASE = "auth-service-mysql"
NODE = "rabbitmq-cluster-server-0"
WATERMARK = "vm_memory_monitor:get_vm_memory_high_watermark()."


def sim(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, "-m", "sim", *words], check=False, capture_output=True, text=True)


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """The service auth with all it needs, and the store, in a state folder of its own."""
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", "auth,minio") as found:
        yield found


def rows(stack: DocumentedStack, statement: str) -> list[tuple[str, ...]]:
    """Run by root at the database of auth, whose schema is ``{}`` in the statement; the rows it gave."""
    spec = stack.plan.server(DATABASE)
    password = stack.secrets[spec.facts["root_password_secret"]]
    return list(LocalAdmin(DATABASE, password, stack.engine.execute).rows(statement.format(spec.facts["schema"])))


def spoil(stack: DocumentedStack) -> None:
    """Whatever people, scenarios and faults can leave behind.

    Rows deleted, added and changed, a table dropped and one added, numbers burnt; messages, queues, users, objects,
    keys, a policy; a fault in force by hand, rules that nobody wrote down, and a server dead.
    """
    rows(
        stack,
        "DELETE FROM {0}.role_has_permissions; DELETE FROM {0}.users; UPDATE {0}.roles SET name = CONCAT(name, '-x')",
    )
    rows(
        stack,
        "CREATE TABLE {0}.intruder (id INT PRIMARY KEY); INSERT INTO {0}.intruder VALUES (1); DROP TABLE {0}.inbox",
    )
    rows(stack, "INSERT INTO {0}.permissions (name, guard_name, description) VALUES ('sin', 'api', 'mortal')")
    broker = stack.servers.broker()
    broker.declare_queue("sim.left")
    broker.declare_queue("sim.transient", {"x-queue-type": "classic", "x-expires": 600_000})
    publisher = broker.publisher(1)
    dead_letters = next(name for name in broker.depths() if name.endswith(".dead-letter"))
    for queue in ("sim.left", dead_letters):
        assert publisher.publish("", queue, b"left", timeout_s=DEADLINE_S).outcome == "OK"
    publisher.close()
    broker.delete_queue(next(name for name in broker.depths() if name.startswith("newsletters")))
    node = broker.nodes[0]
    assert stack.engine.execute(node, ("rabbitmqctl", "add_user", "mallory", "mallory"))[0] == 0
    store = stack.servers.object_store()
    for bucket in store.buckets():
        store.put(bucket, "left/behind.txt", b"left")
        store.put(bucket, "left/behind.txt", b"left again")
        store.put(bucket, "deleted.txt", b"left")
        store.delete(bucket, "deleted.txt")
    store.make_bucket("intruder")
    store.put("intruder", "left.txt", b"left")
    store.set_policy("sav", public_read("sav"))
    stack.servers.cache().set("left", "behind")
    table = (
        "table inet sim_fault_0badc0ffee00 { chain input { type filter hook input priority -300; tcp dport 1 drop; }; }"
    )
    assert stack.engine.in_network("redis", ("nft", "-f", "-"), table)[0] == 0
    assert sim("fault", "inject", "pause", "redis", "--stack", STACK).returncode == 0
    stack.control.kill("alertmanager-0" if "alertmanager-0" in {s.name for s in stack.plan.servers} else DATABASE)


SPOILT = (
    "minio: no policy is in force",
    "redis: memory limit",
    "auth-service-mysql account intruder@%",
    "auth-service-mysql variable max_connections",
    "redis user auth-service",
    "redis directive maxmemory-policy",
    f"the broker {NODE} memory_watermark_in_force",
)
"""How a reset calls what :func:`loosen` did."""


def loosen(stack: DocumentedStack) -> None:
    """What people change of a running stack without leaving any data behind."""
    assert stack.control.in_network("minio", ("nft", "delete", "table", "inet", "sim_policy"))[0] == 0
    stack.control.limit("redis", memory_bytes=0)
    rows(stack, "SET GLOBAL max_connections = 77")
    rows(stack, "CREATE USER intruder@'%' IDENTIFIED BY 'open'; GRANT SELECT ON {}.* TO intruder@'%'")
    stack.servers.cache_access().set_user("auth-service", "~*", "+@all")
    stack.servers.cache().configure("maxmemory-policy", "allkeys-random")
    assert stack.engine.execute(NODE, ("rabbitmqctl", "set_vm_memory_high_watermark", "0.9"))[0] == 0


def configured(stack: DocumentedStack) -> dict[str, Any]:
    """What servers are set to and kept in, each by its own word."""
    acl = stack.servers.cache_access().users()["auth-service"]
    return {
        "keys": acl.keys,
        "connections": stack.servers.sql(DATABASE).variables("max_connections"),
        "accounts": stack.servers.sql(DATABASE).accounts(),
        "directive": stack.servers.cache().config("maxmemory-policy"),
        "memory": stack.control.state("redis").memory_limit_bytes,
        "watermark": stack.engine.execute(
            NODE, ("rabbitmqctl", "eval", "vm_memory_monitor:get_vm_memory_high_watermark().")
        ),
        "policies": stack.control.in_network("minio", ("nft", "-s", "list", "table", "inet", "sim_policy")),
    }


def test_what_was_loosened_is_named_and_put_back(stack: DocumentedStack, before: dict[str, Any]) -> None:
    """A widened user, a changed setting, a lifted limit, deleted policies: none of them is called fresh."""
    was = configured(stack)
    loosen(stack)
    done = sim("reset", "--stack", STACK, "--json")
    assert done.returncode == EXIT_PASS, done.stderr + done.stdout
    told = json.loads(done.stdout)
    found = [f"{one['part']} {what}" for one in told["parts"] for what in one["found"]]
    for what in SPOILT:
        assert any(what in one for one in found), (what, found)
    assert told["fresh"] is True
    assert configured(stack) == was
    assert_fresh(stack, before)


@pytest.mark.usefixtures("stack")
def test_what_an_earlier_sim_did_not_write_down_is_unknown() -> None:
    """A stack that it kept is reset all the same; of its settings nothing is claimed."""
    memory = state.folder(STACK) / "fresh.json"
    written = memory.read_text()
    memory.write_text(json.dumps({name: value for name, value in json.loads(written).items() if name != "settings"}))
    try:
        done = sim("reset", "--stack", STACK)
        told = json.loads(sim("reset", "--stack", STACK, "--json").stdout)
    finally:
        memory.write_text(written)
    assert done.returncode == EXIT_PASS, done.stderr + done.stdout
    assert "Settings   unknown" in done.stdout
    assert "reset to its initial state" not in done.stdout
    assert (told["fresh"], told["unknown"]) == (None, [DATABASE, "redis", "the broker"])


def fresh_things(stack: DocumentedStack) -> dict[str, Any]:
    """What was there when the stack came up, by each server's own protocol."""
    broker, store = stack.servers.broker(), stack.servers.object_store()
    tables = [name for (name,) in rows(stack, "SHOW TABLES FROM {}")]
    return {
        "tables": {name: rows(stack, f"SELECT COUNT(*) FROM {{}}.{name}") for name in tables},  # noqa: S608 - its own
        "roles": rows(stack, "SELECT * FROM {}.roles"),
        "admin": rows(stack, "SELECT * FROM {}.users"),
        "counters": rows(stack, "SHOW CREATE TABLE {}.permissions"),
        "queues": dict(sorted(broker.depths().items())),
        "users": broker.users(),
        "exchanges": broker.exchanges(stack.plan.of_kind("rabbitmq")[0].facts["vhost"]),
        "objects": {bucket: store.keys(bucket, "") for bucket in store.buckets()},
        "policies": {bucket: bool(store.policy(bucket)) for bucket in store.buckets()},
        "states": stack.engine.states(),
    }


def assert_fresh(stack: DocumentedStack, before: dict[str, Any]) -> None:
    now = fresh_things(stack)
    for what, was in before.items():
        assert now[what] == was, f"{what}: {_differing(was, now[what])}"


def _differing(was: Any, now: Any) -> Any:
    if not isinstance(was, dict) or not isinstance(now, dict):
        return was, now
    return {k: (was.get(k), now.get(k)) for k in {*was, *now} if was.get(k) != now.get(k)}


@pytest.fixture(scope="module")
def before(stack: DocumentedStack) -> dict[str, Any]:
    found = fresh_things(stack)
    assert found["admin"]
    assert not any(found["queues"].values())
    return found


def test_everything_spoilt_is_as_it_was(stack: DocumentedStack, before: dict[str, Any]) -> None:
    """Seeded rows are back with their ids and hashes, what was added is gone, whoever was broken is whole."""
    spoil(stack)
    done = sim("reset", "--stack", STACK, "--json")
    assert done.returncode == EXIT_PASS, done.stderr + done.stdout
    told = json.loads(done.stdout)
    assert told["fresh"]
    assert told["unseen"] == []
    kinds = {part["kind"] for part in told["parts"]}
    held = {"database", "broker", "objects", "cache"}
    assert kinds == {*held, "faults", "services", "policies", "limits", "settings"}
    assert told["canaries"] == len([p for p in told["parts"] if p["kind"] in held])
    assert all(part["found"] for part in told["parts"] if part["kind"] in {*held, "faults"})
    assert not any(part["left"] for part in told["parts"])
    stack = open_stack(connect(), STACK)
    assert_fresh(stack, before)
    assert stack.servers.cache().get("left") is None
    assert active_faults.load(STACK) == ()
    assert "sim_fault" not in stack.engine.in_network("redis", ("nft", "list", "ruleset"))[1]
    assert stack.servers.object_store().versions("sav", "left/behind.txt") == ()


def test_settings_are_the_same_whoever_reads_them(stack: DocumentedStack) -> None:
    """From outside the container, or by the servers' own programs: a stack may have been recorded either way."""

    def ctl(node: str, argv: Sequence[str], environment: Mapping[str, str]) -> tuple[int, str]:
        return stack.engine.execute(node, ("rabbitmqctl", "eval", argv[-1]), environment)

    password = stack.secrets[stack.plan.server(DATABASE).facts["root_password_secret"]]
    database, broker = stack.servers.settings(DATABASE), stack.servers.settings(NODE)
    assert database is not None
    assert broker is not None
    assert database.read() == MySqlSettings(LocalAdmin(DATABASE, password, stack.engine.execute)).read()
    assert broker.read() == RabbitSettings((NODE,), ctl, lambda _: None).read()


def test_root_gets_the_same_answers_from_outside_the_container_as_inside(stack: DocumentedStack) -> None:
    facts, server = stack.plan.server(DATABASE).facts, stack.servers.sql(DATABASE)
    inside = LocalAdmin(DATABASE, stack.secrets[facts["root_password_secret"]], stack.engine.execute)
    assert server.grants(facts["user"]) == inside.grants(facts["user"], "%") != ()
    assert server.grants("nobody") == ()
    stack.engine.pause(DATABASE)
    try:
        with pytest.raises(Unreachable, match="cannot run a command now"):
            server.accounts()
    finally:
        stack.engine.unpause(DATABASE)


def test_a_changed_or_disabled_key_of_the_store_works_again_after_a_reset(stack: DocumentedStack) -> None:
    changed, disabled, *_ = users = bucket_users(load_topology())
    administration = stack.servers.client("minio").administration()
    administration.user_add(changed.name, "another-secret")
    administration.user_disable(disabled.name)
    assert not stack.reset().problem
    endpoint = stack.engine.endpoint("minio", "s3")
    for user in users:
        assert list_buckets("minio", endpoint, user.name, stack.secrets[user.secret_key_secret]) == (user.bucket,)


def test_a_reset_of_a_fresh_stack_changes_nothing_and_says_so(stack: DocumentedStack, before: dict[str, Any]) -> None:
    """Twice is once. Within a terminal's width."""
    done = sim("reset", "--stack", STACK)
    assert done.returncode == EXIT_PASS, done.stderr
    assert f"stack {STACK} is reset to its initial state" in done.stdout
    assert "all seen, none left" in done.stdout
    assert max(map(len, done.stdout.splitlines())) <= 80
    assert_fresh(stack, before)


def test_a_reset_killed_half_way_is_finished_by_the_next(
    stack: DocumentedStack, before: dict[str, Any], tmp_path: Path
) -> None:
    """Killed outright it lets nobody judge on that stack; the same command again makes it whole."""
    rows(stack, "DELETE FROM {}.users")
    process = subprocess.Popen([sys.executable, "-m", "sim", "reset", "--stack", STACK])
    ends_s = time.monotonic() + DEADLINE_S
    while not freshness.is_half_reset(STACK):
        assert time.monotonic() < ends_s
        time.sleep(0.005)
    process.send_signal(signal.SIGKILL)
    process.wait()
    run = sim("run", "conformance/broker-plugins", "--stack", STACK, "--report", str(tmp_path))
    assert run.returncode == EXIT_UNKNOWN
    assert "was interrupted" in run.stderr
    assert "Traceback" not in run.stderr
    assert "Reset was interrupted" in sim("status", "--stack", STACK).stdout
    again = sim("reset", "--stack", STACK)
    assert again.returncode == EXIT_PASS, again.stderr + again.stdout
    assert not freshness.is_half_reset(STACK)
    assert_fresh(stack, before)


def test_what_cannot_be_reset_says_why(stack: DocumentedStack, tmp_path: Path) -> None:
    """A stack that is not there, one in use, one whose first state nobody wrote down: no traceback, a next step."""
    absent = sim("reset", "--stack", "elsewhere")
    assert (absent.returncode, "elsewhere" in absent.stderr) == (EXIT_BAD_INPUT, True)
    with state.ownership(STACK):
        busy = sim("reset", "--stack", STACK)
    assert (busy.returncode, "in use" in busy.stderr) == (EXIT_UNKNOWN, True)
    memory = state.folder(STACK) / "fresh.json"
    memory.rename(tmp_path / "fresh.json")
    try:
        unknown = sim("reset", "--stack", STACK)
    finally:
        (tmp_path / "fresh.json").rename(memory)
    assert (unknown.returncode, f"sim down --stack {STACK}" in unknown.stderr) == (EXIT_UNKNOWN, True)
    assert not freshness.is_half_reset(STACK)
    assert stack.servers.cache().version()
