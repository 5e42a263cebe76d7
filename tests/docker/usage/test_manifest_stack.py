"""``sim up PATH`` with PostgreSQL, Redis, S3, a migration, an application, and one that does not start."""

import json
import subprocess
import sys
import textwrap

import pg8000.native
import pytest
import requests
import yaml

from sim.engine.connection import connect
from sim.servers.discovered.developing import RowFiles
from sim.servers.postgresql.contents import PostgresDatabase
from sim.stacks.saved import cluster_state
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.ports import free_port
from tests.docker.programs.client_manifests import _object, _served, _server
from tests.docker.shared_cluster import skip_without_cluster

_STACK = "library-test"
_PASSWORD = "fake 'Qm7/vT2@x"
_SCHEMA = """
    CREATE TYPE mood AS ENUM ('new', 'worn');
    CREATE TABLE "Books" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, t text, state mood, tags text[],
      size int GENERATED ALWAYS AS (length(t)) STORED);
    CREATE TABLE loans (id serial, book int REFERENCES "Books" ON DELETE CASCADE, note jsonb, scan bytea);
    INSERT INTO "Books" (t, state, tags) VALUES ('O''Hara, "50%"', 'new', '{a,NULL}');
    INSERT INTO loans (book, note, scan) VALUES (1, '{"a": null}', 'ab');
"""
_TESTS = """
    import io, minio, pg8000.native, pytest, redis, requests

    LEFT_OPEN = []

    @pytest.mark.sim("desk")
    @pytest.mark.parametrize("mess", ['DELETE FROM "Books"', "ALTER TABLE loans DROP note", "BEGIN; LOCK loans"] * 2)
    def test_each_begins_alike(sim_service, sim_platform, mess):
        db, s3 = sim_service.postgresql, sim_platform.bucket("files")
        LEFT_OPEN.append(sql := pg8000.native.Connection(db.user, db.host, db.database, db.port, db.password))
        assert sql.run('SELECT size, tags, note, scan FROM "Books", loans') == [[13, ["a", None], {"a": None}, b"ab"]]
        assert sql.run("INSERT INTO loans (book) VALUES (1) RETURNING id") == [[2]]
        sql.run(mess)
        assert redis.from_url(sim_service.redis.url).incr("visits") == 8
        store = minio.Minio(s3.endpoint_url[7:], s3.access_key, s3.secret_key, secure=False)
        store.make_bucket("scans")
        store.put_object("scans", "one", io.BytesIO(b"1"), 1)
        assert requests.get(sim_service.url, timeout=5).text == "open"

    @pytest.mark.sim("broken")
    def test_of_what_did_not_start(sim_platform):
        pass
"""


def _variables(**texts):
    return [{"name": name, "value": text} for name, text in texts.items()]


def _manifests(sign="open", schema=_SCHEMA, cache_arguments=()):
    client = _variables(PGHOST="db", PGUSER="postgres", PGPASSWORD=_PASSWORD, CACHE_URL="redis://cache/0")
    serve = f"printf {sign} >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"
    desk = {"name": "desk", "image": "busybox", "command": ["sh", "-c", serve], "env": client}
    migrate = {"name": "migrate", "image": "postgres:17", "command": ["psql", "-c", schema], "env": client}
    broken = {"name": "broken", "image": "busybox", "command": ["sh", "-c", "echo 'error: no licence'; exit 1"]}
    database = {"image": "postgres:17", "env": _variables(POSTGRES_PASSWORD=_PASSWORD, PGDATA="/data/files")}
    store = {"image": "minio/minio", "args": ["server", "/data"]}
    cache = {"name": "redis", "image": "redis:7-alpine", "args": ["redis-server", *cache_arguments]}
    job = {"template": {"spec": {"restartPolicy": "Never", "containers": [migrate]}}}
    return yaml.safe_dump_all(
        [
            *_server("db", 5432, "/data", database),
            *_server("files", 9000, "/data", store),
            *_served("Deployment", "cache", 6379, {"containers": [cache]}),
            *_served("Deployment", "desk", 8080, {"containers": [desk], "terminationGracePeriodSeconds": 1}),
            *_served(
                "Deployment",
                "broken",
                8080,
                {"containers": [broken | {"readinessProbe": {"tcpSocket": {"port": 8080}}}]},
            ),
            _object("batch/v1", "Job", "migrate", spec=job),
        ]
    )


def _run(*command, code=0):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=900)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr if code == 2 else done.stdout


def _sim(*words, code=0):
    return _run(*SIM, *words, code=code)


def _sql(statement):
    return _sim("shell", "db", "-Atc", statement).strip()


def _desk_url():
    return json.loads(_sim("env", "--format=json"))["DESK_URL"]


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("library")
    (folder / "all.yaml").write_text(_manifests())
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.chdir(folder)
        with removed_afterwards(_STACK):
            _sim("up", "all.yaml", "--stack", _STACK, code=3)
            yield folder


@pytest.mark.gate
@pytest.mark.usefixtures("project")
def test_what_did_not_start_is_named_and_the_rest_is_up():
    status = json.loads(_sim("status", "--json", code=3))
    assert {row["name"] for row in status["servers"] if row["state"] not in {"ready", "completed"}} == {"broken"}
    assert "no licence" in status["failures"]["Deployment default/broken"]
    assert "INSERT 0 1" in _sim("logs", "migrate")
    assert "sim logs --grep" in _sim("trace", code=2)


@pytest.mark.gate
def test_tests_begin_alike_and_give_the_developers_data_back(project):
    _sim("shell", "cache", "SET", "visits", "7")
    (project / "test_library.py").write_text(textwrap.dedent(_TESTS))
    output = _run(sys.executable, "-m", "pytest", "-n2", "--sim-stack", _STACK, "test_library.py", code=1)
    assert "6 passed, 1 error" in output, output
    assert "sim: Deployment default/broken did not start" in output
    assert (_sim("shell", "cache", "GET", "visits"), _sql("SELECT count(note) FROM loans")) == ("7\n", "1")


def test_data_that_a_killed_test_run_has_not_given_back_is_kept_for_a_reset(project):
    _sim("shell", "cache", "SET", "visits", "7")
    assert "not restored" not in _sim("status", code=3)
    borrow = f"from sim.testing.manifests import *; held = borrowed_stack({_STACK!r}); held.__enter__()"
    _run(sys.executable, "-c", f"{borrow}; import os; os._exit(0)")
    _sim("shell", "cache", "SET", "visits", "1000")
    (project / "test_later.py").write_text("import pytest\n@pytest.mark.sim('desk')\ndef test(sim_platform): pass")
    output = _run(sys.executable, "-m", "pytest", "--sim-stack", _STACK, "test_later.py", code=1)
    assert "sim: A test run has not restored" in output
    assert "not restored" in _sim("status", code=3)
    assert "from before the tests" in _sim("reset")
    assert _sim("shell", "cache", "GET", "visits") == "7\n"
    assert "not restored" not in _sim("status", code=3)


@pytest.mark.gate
def test_only_what_may_lose_data_needs_consent(project):
    _sim("shell", "cache", "SET", "mine", "1")
    assert "--yes" in _sim("fault", "inject", "kill", "cache", code=2)
    assert "--yes" in _sim("drill", "kill", "db", code=2)
    (project / "all.yaml").write_text(_manifests(cache_arguments=["--hz", "20"]))
    assert "cache: the data directory" in _sim("up", "all.yaml", code=2)
    assert _sim("shell", "cache", "GET", "mine") == "1\n"
    _sim("restart", "db")
    assert "fast shutdown" in _sim("logs", "db"), "it did not get the stop signal of its image"


def test_a_port_for_no_workload_is_refused_before_anything_is_applied(project):
    port = free_port()
    (project / "all.yaml").write_text(_manifests(sign="closed"))
    assert "did you mean desk" in _sim("up", "all.yaml", "--port", f"dsk={port}", code=2)
    assert requests.get(_desk_url(), timeout=10).text == "open"

    (project / "all.yaml").write_text(_manifests())
    _sim("up", "all.yaml", "--port", f"desk={port}", code=3)
    assert requests.get(f"http://127.0.0.1:{port}", timeout=10).text == "open"


@pytest.mark.usefixtures("project")
def test_an_owner_who_is_no_superuser_restores_rows_past_foreign_keys(tmp_path):
    _sim("shell", "db", "-c", "CREATE USER clerk PASSWORD 'fake'", "-c", "CREATE DATABASE clerk OWNER clerk")
    port = int(json.loads(_sim("env", "db", "--format=json"))["PGPORT"])
    with pg8000.native.Connection("clerk", "127.0.0.1", port=port, password="fake") as sql:
        sql.run(_SCHEMA)
        database = PostgresDatabase(sql.run, "clerk", RowFiles(tmp_path))
        fresh = database.record()
        sql.run('UPDATE public."Books" SET t = NULL')
        assert database.restore_data(fresh) == 1
        assert database.record() == fresh


@pytest.mark.parametrize(
    ("change", "is_noticed"),
    [
        ("DROP POLICY own ON t", True),
        ("CREATE OR REPLACE VIEW v AS SELECT 2 AS n", True),
        ("ALTER TABLE t ALTER n SET DEFAULT 2", True),
        ("REVOKE ALL ON t FROM CURRENT_USER", True),
        ("DROP INDEX i; CREATE INDEX i ON t (n DESC)", True),
        (
            "TRUNCATE t; REFRESH MATERIALIZED VIEW m; CREATE TEMP TABLE x (n serial); ANALYZE",
            False,
        ),
    ],
)
@pytest.mark.usefixtures("project")
def test_the_quick_reset_tells_a_changed_schema_from_changed_data(tmp_path, change, is_noticed):
    _sim("shell", "db", "-c", "DROP DATABASE IF EXISTS changes", "-c", "CREATE DATABASE changes")
    port = int(json.loads(_sim("env", "db", "--format=json"))["PGPORT"])
    with pg8000.native.Connection("postgres", "127.0.0.1", "changes", port, _PASSWORD) as sql:
        sql.run("CREATE TABLE t (n int DEFAULT 1); CREATE INDEX i ON t (n); CREATE POLICY own ON t USING (n = 1)")
        sql.run("CREATE VIEW v AS SELECT 1 AS n; CREATE MATERIALIZED VIEW m AS TABLE t")
        database = PostgresDatabase(sql.run, "changes", RowFiles(tmp_path))
        fresh = database.record()
        sql.run(f"SET search_path = public; {change}; SET search_path = pg_catalog")
        assert bool(database.schema_changes(fresh)) is is_noticed


@pytest.mark.usefixtures("project")
def test_an_outage_outlasts_its_command():
    url = _desk_url()
    _sim("fault", "inject", "outage", "desk")
    with pytest.raises(requests.ConnectionError):
        requests.get(url, timeout=10)
    _sim("fault", "heal", "desk")
    assert requests.get(url, timeout=10).ok


def test_data_and_addresses_outlast_a_reboot_and_a_change_and_a_reset_migrates_again(project):
    url = _desk_url()
    _sql("INSERT INTO loans (book) VALUES (1)")
    _sim("fault", "inject", "hang", "db")
    cluster_state.stop_agent(_STACK)
    for container in connect().containers.list(filters={"label": f"sim.stack={_STACK}"}):
        container.kill()
    _sim("status", code=3)

    (project / "all.yaml").write_text(_manifests(sign="closed", schema="ALTER TABLE loans ADD due date"))
    assert list(json.loads(_sim("up", "all.yaml", "--json", code=3))["failures"]) == ["Deployment default/broken"]
    assert requests.get(url, timeout=10).text == "closed"
    assert _sql("SELECT count(*) FROM loans WHERE due IS NULL") == "2"
    assert json.loads(_sim("reset", "--json"))["fresh"]
    assert _sql("SELECT count(*) FROM loans WHERE due IS NULL") == "1"
