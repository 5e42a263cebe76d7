"""A developer's stack with data that is hard to rebuild, the tests that wreck it, and its servers' own dumps."""

import gzip
import io
import json
import secrets
import subprocess

import minio
import yaml
from minio.commonconfig import ENABLED, Tags
from minio.versioningconfig import VersioningConfig

from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import _object, _served, _server

POSTGRESQL = """
    CREATE ROLE clerk;
    CREATE TABLE users (id serial PRIMARY KEY, email text);
    INSERT INTO users (email) SELECT 'u' || n FROM generate_series(1, 100) n;
    CREATE FUNCTION is_user(int) RETURNS bool LANGUAGE sql AS 'SELECT EXISTS (SELECT FROM public.users WHERE id = $1)';
    CREATE TABLE orders (id serial PRIMARY KEY, total int, buyer int CHECK (is_user(buyer)));
    INSERT INTO orders (total, buyer) VALUES (5, 1), (-1, 2);
    ALTER TABLE orders ADD CONSTRAINT positive CHECK (total >= 0) NOT VALID;
    CREATE MATERIALIZED VIEW totals AS SELECT sum(total) FROM orders;
    CREATE VIEW emails AS SELECT email FROM users;
    ALTER TABLE users ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON users TO clerk USING (id = 1);
    CREATE PUBLICATION changes FOR TABLE users;
    CREATE UNLOGGED TABLE sessions AS SELECT 'open' AS state;
    SELECT lo_from_bytea(4711, 'a large object');
"""
# With a binary log only root may create a trigger, and nobody has root's password.
_MYSQL_AT_FIRST_START = """
    CREATE TABLE users (id int AUTO_INCREMENT PRIMARY KEY, name text);
    CREATE TRIGGER shout BEFORE INSERT ON users FOR EACH ROW SET NEW.name = UPPER(NEW.name);
"""
MYSQL = """
    INSERT INTO users (name) VALUES ('first');
    CREATE TABLE pictures (id int PRIMARY KEY, body longblob);
    INSERT INTO pictures WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
      SELECT i, REPEAT('x', 200000) FROM n;
    CREATE TABLE prices (id int PRIMARY KEY, facts json);
    INSERT INTO prices VALUES (1, JSON_OBJECT('net', 1.50, 'since', DATE '2020-01-02'));
    CREATE TABLE visits (page int) ENGINE = MEMORY;
    INSERT INTO visits VALUES (7);
"""
FILES = ("/uploads/scan", "/scratch/draft", "/srv/note")
"""On a PVC, on an emptyDir, and on no volume."""
WRECKING_TESTS = """
    import io, os, subprocess, sys, minio, pytest

    def shell(*words):
        command = [sys.executable, "-m", "sim", "shell", *words]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout

    @pytest.mark.sim("web")
    @pytest.mark.parametrize("turn", [1, 2])
    def test_wrecks_everything(sim_platform, sim_faults, turn):
        shell("pg", "-c", "CREATE INDEX ON users (email)", "-c", "DROP POLICY own ON users", "-c", "DELETE FROM orders")
        shell("pg", "-c", "CREATE OR REPLACE VIEW emails AS SELECT '' AS email", "-c", "SELECT lo_unlink(4711)")
        shell("scratch-db", "-d", "template1", "-c", "DROP DATABASE postgres WITH (FORCE)")
        shell("mysql", "-e", "DELETE FROM pictures WHERE id = 1; INSERT INTO users (name) VALUES ('x')")
        shell("mysql", "-e", "DROP TABLE visits")
        shell("cache", "FLUSHALL")
        shell("web", "-c", "rm /uploads/scan /scratch/draft /srv/note && echo >/uploads/added")
        s3 = sim_platform.bucket("files")
        store = minio.Minio(s3.endpoint_url[7:], s3.access_key, s3.secret_key, secure=False)
        for version in list(store.list_objects("scans", include_version=True)):
            store.remove_object("scans", version.object_name, version.version_id)
        store.remove_bucket("scans")
        sim_faults.inject("delete", "scratch-db")
"""


def _variables(**texts):
    return [{"name": name, "value": text} for name, text in texts.items()]


def _probed(port):
    return {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1}}


def manifests():
    """Each call gives another password, as a colleague has."""
    password = {"valueFrom": {"secretKeyRef": {"name": "passwords", "key": "db"}}}
    login = {"name": "POSTGRES_PASSWORD"} | password
    postgresql = {"image": "postgres:17", "env": [login, *_variables(PGDATA="/data/files")]} | _probed(5432)
    without_volume = {"name": "db", "image": "postgres:17", "env": [login]} | _probed(5432)
    account = _variables(MYSQL_RANDOM_ROOT_PASSWORD="yes", MYSQL_DATABASE="shop", MYSQL_USER="shop")
    mysql = _server(
        "mysql", 3306, "/var/lib/mysql",
        {"image": "mysql:8.0", "env": [*account, {"name": "MYSQL_PASSWORD"} | password]} | _probed(3306),
    )  # fmt: skip
    pod = mysql[0]["spec"]["template"]["spec"]
    pod["containers"][0]["volumeMounts"] += [{"name": "schema", "mountPath": "/docker-entrypoint-initdb.d"}]
    pod["volumes"] = [{"name": "schema", "configMap": {"name": "schema"}}]
    cache = {"name": "redis", "image": "redis:7-alpine", "args": ["redis-server", "--save", ""]}
    web = {
        "name": "web",
        "image": "busybox",
        "command": ["sh", "-c", "mkdir -p /srv; exec httpd -f -p 8080 -h /uploads"],
        "volumeMounts": [
            {"name": "uploads", "mountPath": "/uploads", "subPath": "web"},
            {"name": "scratch", "mountPath": "/scratch"},
            {"name": "schema", "mountPath": "/uploads/schema.sql", "subPath": "schema.sql"},
        ],
    } | _probed(8080)
    volumes = [
        {"name": "uploads", "persistentVolumeClaim": {"claimName": "uploads"}},
        {"name": "scratch", "emptyDir": {}},
    ]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    web_pod = {"containers": [web], "volumes": [*volumes, *pod["volumes"]], "terminationGracePeriodSeconds": 1}
    return yaml.safe_dump_all(
        [
            _object("v1", "Secret", "passwords", stringData={"db": secrets.token_hex(8)}),
            _object("v1", "ConfigMap", "schema", data={"schema.sql": _MYSQL_AT_FIRST_START}),
            _object("v1", "PersistentVolumeClaim", "uploads", spec=claim),
            *_server("pg", 5432, "/data", postgresql),
            *_served("Deployment", "scratch-db", 5432, {"containers": [without_volume]}),
            *mysql,
            *_server("files", 9000, "/data", {"image": "minio/minio", "args": ["server", "/data"]} | _probed(9000)),
            *_served("Deployment", "cache", 6379, {"containers": [cache]}),
            *_served("Deployment", "web", 8080, web_pod),
        ]
    )


def run(*command, code=0, **options):
    """Returns both of its outputs."""
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=900, **options
    )
    assert code is None or done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def sim(*words, **options):
    return run(*SIM, *words, **options)


def object_store():
    given = json.loads(sim("env", "files", "--format=json"))
    keys = given["AWS_ACCESS_KEY_ID"], given["AWS_SECRET_ACCESS_KEY"]
    return minio.Minio(given["AWS_ENDPOINT_URL"].removeprefix("http://"), *keys, secure=False)


def fill_bucket(store, bucket):
    """It must have versioning."""
    tags = Tags.new_bucket_tags()
    tags["team"] = "archive"
    store.set_bucket_tags(bucket, tags)
    for key, body in (("letter", b"draft"), ("letter", b"final"), ("deleted", b"gone")):
        store.put_object(bucket, key, io.BytesIO(body), len(body))
    store.remove_object(bucket, "deleted")
    packed = gzip.compress(b"text" * 100)
    store.put_object(bucket, "packed", io.BytesIO(packed), len(packed), metadata={"Content-Encoding": "gzip"})
    store.put_object(bucket, "film", io.BytesIO(bytes(9 << 20)), 9 << 20, part_size=8 << 20)


def dump_bucket(store, bucket, *, with_ids=True):
    versions = []
    for version in store.list_objects(bucket, recursive=True, include_version=True):
        key, body = version.object_name, None
        if not version.is_delete_marker:
            with store.get_object(bucket, key, version_id=version.version_id) as answer:
                body = answer.headers.get("Content-Encoding"), hash(answer.read(decode_content=False))
        versions.append((key, version.etag, version.is_latest, with_ids and version.version_id, body))
    return dict(store.get_bucket_tags(bucket) or {}), versions


def fill():
    sim("shell", "pg", "-v", "ON_ERROR_STOP=1", "-c", POSTGRESQL)
    sim("shell", "scratch-db", "-c", "CREATE TABLE notes AS SELECT 'on no volume' AS note")
    sim("shell", "mysql", "-e", MYSQL)
    sim("shell", "cache", "SET", "visits", "7")
    sim("shell", "web", "-c", "; ".join(f"echo mine >{file}" for file in FILES))
    store = object_store()
    store.make_bucket("scans")
    store.set_bucket_versioning("scans", VersioningConfig(ENABLED))
    fill_bucket(store, "scans")


def dumps(stack):
    def execute(workload, script):
        return sim("cluster", "kubectl", "--stack", stack, "--", "exec", workload, "--", "sh", "-ec", script)

    # The lines with a backslash have a random key, and a role's password has a random salt.
    pg_dump = r"pg_dumpall -U postgres >/dev/shm/dump; grep -v '^\\.*restrict' /dev/shm/dump"
    mysqldump = "mysqldump -u shop --no-tablespaces --skip-dump-date --hex-blob shop"
    return {
        "pg": execute("pg-0", pg_dump),
        "scratch-db": execute("deploy/scratch-db", pg_dump),
        "mysql": execute(
            "mysql-0", f"MYSQL_PWD=$MYSQL_PASSWORD {mysqldump} >/tmp/d; md5sum /tmp/d; cut -c -200 /tmp/d; rm /tmp/d"
        ),
        "cache": sim("shell", "cache", "MGET", "visits", "other"),
        "web": execute("deploy/web", f"ls /uploads; cat {' '.join(FILES)} /uploads/schema.sql"),
        "files": dump_bucket(object_store(), "scans"),
    }
