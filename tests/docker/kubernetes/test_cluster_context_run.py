"""``sim run --context`` on a second cluster that holds a user's data. However the run ends, that is unchanged."""

from __future__ import annotations

import json
import os
import secrets
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest
import yaml

from sim.clock import SystemClock
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.shared import lease
from sim.cluster.shared.consent import LABEL
from sim.documented.record import RECORD_FILE, Record, read_record
from sim.documented.servers.mysql.plan import EXPORTER_USER
from sim.documented.servers.rabbitmq.plan import ADMIN_USER
from sim.services.contract.queues import dead_letter_queue, events_queue
from sim.support.programs import program_path
from sim.support.waiting import poll
from sim.topology.load import load_topology
from sim.verdict import Status
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.users_data import Server, UsersData

_SHOP, _MESSAGING = "e-commerce-dev", "e-commerce-messaging"
_DATABASE, _TOO_WIDE = "auth-service-mysql", "orders-service"
_DISPOSABLE = ("--disposable", _SHOP, "--disposable", _MESSAGING)
_HELD = ("--scenarios", str(Path(__file__).with_name("context_scenarios")))
"""They come last and wait, so that even a fast machine does not finish before the run is stopped."""
_TIMEOUT_S = 1200


@dataclass
class _Team:
    """The cluster's owner has ``owner`` for an environment. sim gets a kubeconfig with the Role that it prints."""

    folder: Path
    owner: dict[str, str]
    kubectl: list[str] = field(default_factory=list)
    before: dict[str, Any] = field(default_factory=dict)

    def sim(self, *arguments: str) -> str:
        return _output([*SIM, *arguments], self.owner)

    def kube(self, *arguments: str, stdin: str = "") -> str:
        return _output([*self.kubectl, *arguments], self.owner, stdin)

    @cached_property
    def data(self) -> UsersData:
        secret = json.loads(self.sim("status", "--secrets", "--json"))
        return UsersData(
            self.kubectl,
            _SHOP,
            mysql=Server(f"deploy/{_DATABASE}", "root", secret["AUTH_SERVICE_MYSQL_ROOT_PASSWORD"]),
            redis=Server("deploy/redis", "", secret["REDIS_PASSWORD"]),
            rabbitmq=Server(
                "pod/rabbitmq-cluster-server-0", ADMIN_USER, secret["RABBITMQ_ADMIN_PASSWORD"], 0, _MESSAGING
            ),
            store=Server("deploy/minio", secret["MINIO_ACCESS_KEY"], secret["MINIO_SECRET_KEY"], 0, _MESSAGING),
        )

    def start(self, *options: str) -> subprocess.Popen[str]:
        """Without an engine, and without sim's saved state."""
        hidden = {"DOCKER_HOST": "unix:///no-engine.sock", "XDG_STATE_HOME": str(self.folder / "nothing")}
        command = [*SIM, "run", "--context", "staging", "--report", str(self.folder / "reports"), *options]
        return subprocess.Popen(
            command,
            env=os.environ | hidden | {"KUBECONFIG": str(self.folder / "kubeconfig")},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509 - background jobs ignore it
        )

    def run(self, *options: str) -> tuple[int, str]:
        with self.start(*options) as process:
            printed = process.communicate(timeout=_TIMEOUT_S)[0]
        return process.returncode, printed

    def record(self) -> Record:
        return read_record(max((self.folder / "reports").glob("2*")) / RECORD_FILE)

    def leftovers(self) -> list[str]:
        found = self.kube("-n", _SHOP, "get", "lease", lease.NAME, "--ignore-not-found", "-o", "json")
        return [each["what"] for each in lease.leftovers_in(lease.duties_of(json.loads(found or "{}")))]

    def wait_until_it_owes(self, words: str, process: subprocess.Popen[str]) -> None:
        def is_there() -> bool:
            return process.poll() is not None or any(words in each for each in self.leftovers())

        assert poll(is_there, SystemClock(), deadline_s=_TIMEOUT_S, poll_s=1.0)
        assert process.poll() is None, process.communicate()[0]

    def assert_unharmed(self) -> None:
        assert self.data.state() == self.before
        kinds = "pods,deployments,leases,networkpolicies,roles,rolebindings,serviceaccounts"
        assert self.kube("get", kinds, "-A", "-l", ROLE, "-o", "name") == ""


def _output(command: list[str], environment: dict[str, str], stdin: str = "") -> str:
    done = subprocess.run(
        command, env=environment, input=stdin, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False
    )
    assert done.returncode == 0, f"{done.stdout}\n{done.stderr}"
    return done.stdout.strip()


def _hand_over(team: _Team) -> None:
    team.kubectl = [str(program_path("kubectl")), "--kubeconfig", team.sim("cluster", "kubeconfig")]
    team.kube("-n", _SHOP, "create", "serviceaccount", "driller")
    for role in yaml.safe_load_all(team.sim("run", "--print-role")):
        if (namespace := role["metadata"]["namespace"]) in {_SHOP, _MESSAGING}:
            team.kube("create", "-f", "-", stdin=json.dumps(role))
            team.kube(
                "-n", namespace, "create", "rolebinding", "sim", "--role=sim", f"--serviceaccount={_SHOP}:driller"
            )
            team.kube("label", "namespace", namespace, f"{LABEL}=allowed")
    # The kubeconfig is the administrator's, and acts as that account.
    config = yaml.safe_load(Path(team.kubectl[-1]).read_text())
    config["users"][0]["user"]["as"] = f"system:serviceaccount:{_SHOP}:driller"
    config["contexts"][0]["name"] = "staging"
    (team.folder / "kubeconfig").write_text(yaml.safe_dump(config | {"current-context": ""}))


def _move_in(team: _Team) -> None:
    data, vhost = team.data, load_topology().broker.vhost
    data.seed()
    data.sql(f"GRANT FILE ON *.* TO '{EXPORTER_USER}'@'%'")
    with data.broker() as ask:
        ask("PUT", f"permissions/{vhost}/{_TOO_WIDE}", dict.fromkeys(("configure", "write", "read"), ".*"))
        for name, messages in ((dead_letter_queue("auth-service"), 0), (events_queue("auth-service"), 2)):
            if name in {each["name"] for each in ask("GET", f"queues/{vhost}")}:
                ask("DELETE", f"queues/{vhost}/{name}")
            data.add_queue(ask, vhost, name, messages=messages)
    team.before = data.state()
    kept_on = team.before["controllers"][f"{_SHOP}/Deployment/{_DATABASE}"]["template"]["spec"]["volumes"]
    assert {"name": "data", "emptyDir": {}} in kept_on


@pytest.fixture(scope="module")
def team(tmp_path_factory: pytest.TempPathFactory) -> Iterator[_Team]:
    skip_without_cluster()
    folder, name = tmp_path_factory.mktemp("team"), f"context-{secrets.token_hex(3)}"
    made = _Team(folder, {**os.environ, "XDG_STATE_HOME": str(folder / "state")})
    with removed_afterwards(name, made.owner):
        made.sim("up", "--on", "kubernetes", "--only", f"{_DATABASE},redis,rabbitmq,minio", "--stack", name)
        _hand_over(made)
        _move_in(made)
        yield made


def test_a_whole_run_does_what_its_dry_run_says_and_harms_nothing(team: _Team) -> None:
    code, planned = team.run("--dry-run")
    assert (code, "MAY CHANGE" in planned) == (0, False), planned
    listed = planned.partition("in this order\n")[2].partition("\n\n")[0]

    code, printed = team.run()

    record = team.record()
    assert (code, "NOT UNDONE" in printed) == (1, False), printed
    assert {line.split()[0].removesuffix(":") for line in listed.splitlines()} == {
        each.name for each in record.scenarios
    }
    assert "--disposable" in next(each.reason for each in record.left_out if each.name == "isolation/mutations")
    results = {each.name: each for each in record.scenarios}
    assert sum(each.verdict is Status.PASS for each in results.values()) >= 40
    too_wide = results["isolation/broker-resources"]
    assert (too_wide.verdict, too_wide.reason.startswith(f"{_TOO_WIDE}: delete-queue")) == (Status.FAIL, True), too_wide
    team.assert_unharmed()


def test_the_time_limit_ends_a_run_and_nothing_is_harmed(team: _Team) -> None:
    code, printed = team.run("--time-limit", "2", *_HELD)

    assert (code in {1, 3}, "NOT UNDONE" in printed) == (True, False), printed
    results = team.record().scenarios
    assert Status.PASS in {each.verdict for each in results}
    assert (results[-1].verdict, "time limit" in results[-1].reason) == (Status.UNKNOWN, True), results[-1]
    team.assert_unharmed()


def test_ctrl_c_ends_a_run_and_nothing_is_harmed(team: _Team) -> None:
    with team.start(*_HELD) as process:
        team.wait_until_it_owes("the object", process)
        process.send_signal(signal.SIGINT)
        printed = process.communicate(timeout=_TIMEOUT_S)[0]

    assert (process.returncode, "NOT UNDONE" in printed) == (130, False), printed
    assert team.record().interrupted
    team.assert_unharmed()


def test_removing_the_label_ends_the_mutants_after_their_undo(team: _Team) -> None:
    code, printed = team.run("held/mutant", *_HELD)
    assert (code, "--disposable" in printed) == (2, True), printed

    with team.start("held/mutant", *_HELD, *_DISPOSABLE) as process:
        team.wait_until_it_owes("the wait", process)
        team.kube("label", "namespace", _SHOP, f"{LABEL}-")
        printed = process.communicate(timeout=_TIMEOUT_S)[0]
    team.kube("label", "namespace", _SHOP, f"{LABEL}=allowed")

    assert (process.returncode, "lost its label" in printed) == (3, True), printed
    team.assert_unharmed()


def test_after_kill_9_the_next_run_removes_what_is_left_on_the_servers(team: _Team) -> None:
    with team.start("held/account", *_HELD) as process:
        team.wait_until_it_owes("the wait", process)
        process.kill()
    assert "undoes what an earlier run has left" in team.run("conformance/cache-answer", "--dry-run")[1]

    code, printed = team.run("conformance/cache-answer")

    assert (code, "healed: the user" in printed) == (0, True), printed
    team.assert_unharmed()
