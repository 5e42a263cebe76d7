"""A stack whose hosts outside are a build behind TLS, a Compose database and canned answers."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from sim.clock import SystemClock
from sim.errors import EXIT_UNKNOWN
from sim.support.waiting import poll
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import READY, web, write_manifests

_STACK = "described"
_SETTINGS = """
[supply.sources.local]
compose = "app"
[supply.servers."directory.example.com"]
build = "mock"
container_port = 1389
[supply.servers."api.pay.example.com"]
answers = [{body = "pong"}]
"""
_DATABASE = {
    "image": "mysql:8.0",
    "environment": {"MYSQL_ROOT_PASSWORD": "${DB_PASSWORD:-only-local}", "MYSQL_DATABASE": "shop"},
    "volumes": ["./initdb:/docker-entrypoint-initdb.d:ro", "data:/var/lib/mysql"],
}
_GREETER = """\
import contextlib, socket
listener = socket.create_server(("", 1389))
while True:
    with listener.accept()[0] as client, contextlib.suppress(OSError):  # a probe resets its connection
        client.sendall(b"%s")
"""
_ASK_DIRECTORY = """\
import socket, ssl
host = "directory.example.com"
print(ssl.create_default_context().wrap_socket(socket.create_connection((host, 636), 5), server_hostname=host).recv(99))
"""
_ASK_DATABASE = """\
import os, pymysql, sys
account = {"user": "root", "password": "only-local", "database": "shop"}
cursor = pymysql.connect(host=os.environ["DB_HOST"], autocommit=True, **account).cursor()
cursor.execute(sys.argv[1])
print(cursor.fetchall())
"""
_ASK_PROVIDER = """\
import http.client
connection = http.client.HTTPSConnection("api.pay.example.com", timeout=5)
connection.request("GET", "/")
print(connection.getresponse().status)
"""


def _sim(*words: str) -> str:
    done = subprocess.run([*SIM, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def _in_web(program: str, *arguments: str) -> str:
    return _sim("shell", "web", "--", "python3", "-c", program, *arguments).strip()


@pytest.fixture(scope="module", autouse=True)
def _stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    folder = tmp_path_factory.mktemp("described")
    from_compose = READY | {"envFrom": [{"secretRef": {"name": "local"}}]}
    objects = web("web", "", from_compose, uses={"LDAP_URL": "ldaps://directory.example.com"})
    write_manifests(folder, objects, "calling_program.py")
    files = {
        "sim.toml": _SETTINGS,
        "compose.yaml": yaml.safe_dump(
            {"services": {"app": {"build": ".", "environment": ["DB_HOST=db"]}, "db": _DATABASE}}
        ),
        "initdb/schema.sql": "CREATE TABLE parts (id int);",
        "mock/Dockerfile": 'FROM sim/service\nCOPY greeter.py /\nCMD ["python3", "/greeter.py"]\n',
        "mock/greeter.py": _GREETER % "first",
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.setenv("SIM_STACK", _STACK)
        with removed_afterwards(_STACK):
            _sim("up", "all.yaml")
            yield


def test_an_edit_builds_the_mock_again_and_keeps_the_databases_rows() -> None:
    assert _in_web(_ASK_DIRECTORY) == "b'first'"
    _in_web(_ASK_DATABASE, "INSERT INTO parts VALUES (7)")
    Path("mock/greeter.py").write_text(_GREETER % "second")
    Path("sim.toml").write_text(f'{_SETTINGS}[supply.servers."maps.example.com"]\nanswers = []\n')

    _sim("up", "all.yaml")

    assert _in_web(_ASK_DIRECTORY) == "b'second'"
    assert _in_web(_ASK_DATABASE, "SELECT id FROM parts") == "((7,),)"


def test_a_status_in_place_of_the_answers_ends_with_a_command_that_is_killed() -> None:
    def has_status(status: str) -> bool:
        return poll(lambda: _in_web(_ASK_PROVIDER) == status, SystemClock(), deadline_s=60)

    assert _in_web(_ASK_PROVIDER) == "200"
    with subprocess.Popen([*SIM, "fault", "inject", "503", "supplied-api-pay-example-com", "--for", "10m"]) as fault:
        try:
            assert has_status("503")
        finally:
            fault.kill()
    assert has_status("200")


def test_a_workload_that_misses_a_host_gets_the_lines_that_start_it() -> None:
    ask = "import socket; socket.create_connection(('licence.example.com', 443), 5)"
    before = {"initContainers": [{"name": "ask", "image": "sim/service", "command": ["python3", "-c", ask]}]}
    objects = web("licensed", "", READY)
    objects[0]["spec"]["template"]["spec"] |= before
    Path("licensed.yaml").write_text(yaml.safe_dump_all(objects))

    failed = subprocess.run([*SIM, "up", "all.yaml", "licensed.yaml"], capture_output=True, text=True, check=False)

    assert failed.returncode == EXIT_UNKNOWN, failed.stdout + failed.stderr
    drafted = failed.stdout.partition("run sim up again:\n\n")[2].partition("\n\n")[0]
    assert drafted.startswith('[supply.servers."licence.example.com"]'), failed.stdout
    Path("sim.toml").write_text(f"{Path('sim.toml').read_text()}{drafted}\n")
    assert "sim.toml" not in _sim("up", "all.yaml", "licensed.yaml")
