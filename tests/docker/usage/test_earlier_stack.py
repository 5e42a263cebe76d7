"""A stack that release 0.6.0 has started keeps its data, and resets to the rows that it has recorded."""

import io
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import _object, _served, _server
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage.borrowed_data import object_store, run, sim

_RELEASE = "0ac9787d"
_STACK = "earlier-test"
_SCHEMA = """
    CREATE TABLE books (id serial PRIMARY KEY, title text, tags text[]);
    INSERT INTO books (title, tags) VALUES ('O''Hara: \\ "50%"', '{a,NULL}');
    CREATE MATERIALIZED VIEW titles AS SELECT title FROM books;
"""
_KILLED_TEST_RUN = f"""
import os
from sim.testing.manifests import borrowed_stack
held = borrowed_stack({_STACK!r})
held.__enter__()
os._exit(0)
"""


def _manifests():
    def variables(**texts):
        return [{"name": name, "value": text} for name, text in texts.items()]

    client = variables(PGHOST="db", PGUSER="postgres", PGPASSWORD="fake")
    migrate = {"name": "migrate", "image": "postgres:17", "command": ["psql", "-c", _SCHEMA], "env": client}
    database = {"image": "postgres:17", "env": variables(POSTGRES_PASSWORD="fake", PGDATA="/data/files")}
    job = {"template": {"spec": {"restartPolicy": "Never", "containers": [migrate]}}}
    return yaml.safe_dump_all(
        [
            *_server("db", 5432, "/data", database),
            *_server("files", 9000, "/data", {"image": "minio/minio", "args": ["server", "/data"]}),
            *_served("Deployment", "cache", 6379, {"containers": [{"name": "redis", "image": "redis:7-alpine"}]}),
            _object("batch/v1", "Job", "migrate", spec=job),
        ]
    )


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """The variables with which Python imports it."""
    skip_without_cluster()
    source, project = tmp_path_factory.mktemp("release"), tmp_path_factory.mktemp("project")
    archive = ["git", "archive", _RELEASE, "sim", "scenarios"]
    packed = subprocess.run(archive, cwd=Path(__file__).parents[3], capture_output=True, check=False)
    if packed.returncode:
        pytest.skip(f"this clone has no commit {_RELEASE}")
    subprocess.run(["tar", "-x"], cwd=source, input=packed.stdout, check=True)
    (project / "all.yaml").write_text(_manifests())
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(project / "state"))
        patch.chdir(project)
        with removed_afterwards(_STACK):
            variables = os.environ | {"PYTHONPATH": str(source)}
            run(*SIM, "up", "all.yaml", "--stack", _STACK, env=variables)
            yield variables


def _sql(statements):
    return sim("shell", "db", "-qAtc", statements).strip()


@pytest.mark.usefixtures("release")
def test_it_keeps_its_data_and_resets_to_its_first_start():
    first = _sql("SELECT * FROM books, titles")
    _sql("ALTER TABLE books ADD due date; INSERT INTO books (title) VALUES ('mine')")
    sim("shell", "cache", "SET", "mine", "1")
    object_store().make_bucket("scans")
    sim("up", "all.yaml")
    assert _sql("SELECT count(*) FROM books") == "2"
    sim("reset")
    assert _sql("SELECT * FROM books, titles") == first
    assert (sim("shell", "cache", "DBSIZE"), object_store().list_buckets()) == ("0\n", [])


def test_data_that_its_test_run_has_not_given_back_returns(release):
    sim("shell", "cache", "SET", "mine", "1")
    store = object_store()
    store.make_bucket("letters")
    store.put_object("letters", "one", io.BytesIO(b"1"), 1)
    run(sys.executable, "-c", _KILLED_TEST_RUN, env=release)
    sim("shell", "cache", "FLUSHALL")
    store.remove_object("letters", "one")
    assert "not restored" in sim("status")
    sim("reset")
    assert (sim("shell", "cache", "GET", "mine"), store.get_object("letters", "one").read()) == ("1\n", b"1")
    assert "not restored" not in sim("status")


def test_a_record_that_cannot_be_loaded_changes_nothing(release):
    _sql("ALTER TABLE books ADD CONSTRAINT late CHECK (id > 1) NOT VALID")
    run(sys.executable, "-c", _KILLED_TEST_RUN, env=release)
    _sql("CREATE INDEX ON books (title)")
    assert "nothing was changed" in sim("reset", code=3)
    assert _sql("SELECT count(*) FROM books").startswith("1\nwarning: A test run has not restored")
