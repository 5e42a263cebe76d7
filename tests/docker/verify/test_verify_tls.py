"""Real drivers verify the certificates of supplied servers, with the settings that providers hand out."""

from __future__ import annotations

import json
import secrets
import shutil
import subprocess
from pathlib import Path

import trustme
import yaml

from tests.docker.applications import FOLDER
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.unit.samples.verifications.verify_live_sample import Object, env, made

_PASSWORD = secrets.token_hex(12)
_POSTGRES = f"postgresql://app:{_PASSWORD}@pg.example.com/shop"
_PSQL = ["psql", "$(URL)", "-c", "SELECT 1"]
_NODE = ["node", "-e", "const c = new (require('pg').Client)(process.env.URL); c.connect().then(() => c.end())"]
_REDIS = ["python3", "-c", "import redis; redis.from_url('$(URL)', ssl_check_hostname=True).ping()"]
_PIKA = ["python3", "-c", "import pika; pika.BlockingConnection(pika.URLParameters('$(URL)')).close()"]
_MYSQL = [
    "python3",
    "-c",
    (
        "import pymysql, ssl, urllib.parse; url = urllib.parse.urlsplit('$(URL)');"
        "pymysql.connect(host=url.hostname, user=url.username, password=url.password, ssl=ssl.create_default_context())"
    ),
]
_CLIENTS = {
    "libpq": (_PSQL, f"{_POSTGRES}?sslmode=verify-full"),
    "libpq-system": (_PSQL, f"{_POSTGRES}?sslmode=verify-full&sslrootcert=system"),
    "libpq-binding": (_PSQL, f"{_POSTGRES}?sslmode=require&channel_binding=require"),
    "node-postgres": (_NODE, f"{_POSTGRES}?sslmode=require"),
    "redis-py": (_REDIS, f"rediss://:{_PASSWORD}@cache.example.com?ssl_cert_reqs=required"),
    "pika": (_PIKA, f"amqps://app:{_PASSWORD}@mq.example.com/shop"),
    "pymysql": (_MYSQL, f"mysql://app:{_PASSWORD}@orders.example.com/shop"),
    "named-file": (_PSQL, f"{_POSTGRES}?sslmode=verify-full&sslrootcert=/provider/named.pem"),
    "pinned": (_PSQL, f"{_POSTGRES}?sslmode=verify-full&sslrootcert=/provider/other.pem"),
    "typo": (["python3", "/srv/mian.py"], _POSTGRES),
}
_SETTINGS = """
build = {"example.org/drivers" = "image"}
supply.servers."pg.example.com".ca_file = "/provider/named.pem"
"""


def _job(name: str, command: list[str], url: str) -> Object:
    container = {"name": "client", "image": "example.org/drivers:1", "command": command, "env": env(URL=url)}
    container["volumeMounts"] = [{"name": "provider", "mountPath": "/provider"}]
    volumes = [{"name": "provider", "configMap": {"name": "provider"}}]
    pod = {"restartPolicy": "Never", "containers": [container], "volumes": volumes}
    return made("Job", name, "batch/v1", spec={"backoffLimit": 0, "template": {"spec": pod}})


def test_drivers_connect_and_one_that_pins_its_provider_is_not_blamed(tmp_path: Path) -> None:
    shutil.copytree(FOLDER / "drivers", tmp_path / "image")
    provider = dict.fromkeys(("named.pem", "other.pem"), trustme.CA().cert_pem.bytes().decode())
    objects = [
        made("ConfigMap", "provider", data=provider),
        *(_job(name, *client) for name, client in _CLIENTS.items()),
    ]
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (tmp_path / "sim.toml").write_text(_SETTINGS)
    command = [*SIM, "verify", "all.yaml", "--build", "--only", "3", "--json", "--report", "reports"]

    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    results = json.loads(done.stdout)["results"]
    starts = {result["subject"].rpartition("/")[2]: result for result in results if result["rule"] == "does-not-start"}
    expected = dict.fromkeys(_CLIENTS, "PASS") | {"pinned": "UNKNOWN", "typo": "FAIL"}
    assert {name: result["status"] for name, result in starts.items()} == expected
    assert "its provider's authority" in starts["pinned"]["message"]
    assert "ca_file" in (tmp_path / "reports/latest/supply.toml").read_text()
    assert_judged_alike(tmp_path / "reports/latest", 1, _PASSWORD)
