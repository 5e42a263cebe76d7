"""A further attempt on a kept cluster: its supplied servers follow the edit, and old pods are not taken for new."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import READY, web, write_manifests

_STACK = "renewed"
_ASK_MYSQL = """\
import os, pymysql, sys, urllib.parse
url = urllib.parse.urlsplit(os.environ["SHOP_URL"])
account = {"user": url.username, "password": url.password, "database": sys.argv[1]}
cursor = pymysql.connect(host=url.hostname, autocommit=True, **account).cursor()
cursor.execute(sys.argv[2])
print(cursor.fetchall())
"""
_SHAKE_HANDS_WITH_POSTGRESQL = """\
import socket, ssl, struct, sys
plain = socket.create_connection((sys.argv[1], 5432), 5)
plain.sendall(struct.pack(">ii", 8, 80877103))
plain.recv(1)
ssl.create_default_context().wrap_socket(plain, server_hostname=sys.argv[1])
"""


def _sim(*words: str, exit_code: int = 0) -> str:
    done = subprocess.run([*SIM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == exit_code, done.stdout + done.stderr
    assert "may lack accounts" not in done.stdout + done.stderr
    return done.stdout.strip()


def _in_web(program: str, *arguments: str) -> str:
    return _sim("shell", "web", "--", "python3", "-c", program, *arguments)


def _in_postgresql(user: str, database: str, statement: str) -> str:
    return _sim("shell", "supplied-postgresql", "--", "psql", "-At", "-U", user, "-d", database, "-c", statement)


def _write(login: str, place: str, container: dict | None = None) -> None:
    uses = {
        "SHOP_URL": f"mysql://{login}@shop.example.com/{place}",
        "BOOKS_URL": f"postgresql://{login}@{place}.example.org/{place}",
    }
    write_manifests(Path(), web("web", "", READY | (container or {}), grace_s=1, uses=uses), "calling_program.py")


@pytest.fixture(scope="module", autouse=True)
def _stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    folder = tmp_path_factory.mktemp("renewed")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setenv("SIM_STACK", _STACK)
        _write("till:first-pass", "first")
        with removed_afterwards(_STACK):
            _sim("up", "all.yaml")
            yield


def test_tables_accounts_and_hosts_arrive_and_no_dump_is_loaded_over_rows() -> None:
    """Each dump chooses its database and drops its table, as mysqldump's do."""
    table = "DROP TABLE IF EXISTS loaded; CREATE TABLE loaded (id int); INSERT INTO loaded VALUES (1);"
    Path("shop.sql").write_text(f"USE first; {table}")
    Path("books.sql").write_text(f"\\connect first\n{table}")
    Path("sim.toml").write_text('[supply.servers]\nSHOP_URL.load = "shop.sql"\nBOOKS_URL.load = "books.sql"\n')
    _sim("up", "all.yaml")
    _in_web(_ASK_MYSQL, "first", "INSERT INTO loaded VALUES (7)")
    _in_postgresql("till", "first", "INSERT INTO loaded VALUES (7)")
    _write("till:second-pass", "second")

    for _ in range(2):
        _sim("up", "all.yaml")

    _in_web(_SHAKE_HANDS_WITH_POSTGRESQL, "second.example.org")
    assert _in_postgresql("till", "second", "SELECT current_database()") == "second"
    assert _in_postgresql("till", "first", "SELECT id FROM loaded ORDER BY id").split() == ["1", "7"]
    assert _in_web(_ASK_MYSQL, "second", "SELECT id FROM first.loaded ORDER BY id") == "((1,), (7,))"


def test_the_old_pods_of_a_workload_that_does_not_start_get_no_journey() -> None:
    with Path("sim.toml").open("a") as settings:
        settings.write(
            '[[journeys]]\nname = "order"\nwrite = {url = "http://web.default:8080/", json = {id = "{id}"}}\n'
        )
    _write("till:second-pass", "second", {"command": ["python3", "-c", "print('broken build'); exit(1)"]})
    options = ("--stack", _STACK, "--steps", "3,5", "--drills", "none", "--no-topology", "--json", "--yes")

    done = subprocess.run([*SIM, "verify", "all.yaml", *options], capture_output=True, text=True, check=False)

    assert done.stdout, done.stderr
    messages = [result["message"] for result in json.loads(done.stdout)["results"] if "journey" in result["rule"]]
    assert messages == ["The journey order was not checked: web is not running."], done.stderr
