"""Real clients use the S3, Kafka and mail servers that sim supplies without any setting."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import yaml

from tests.docker.applications import FOLDER
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import LIVE, READY, Object
from tests.docker.programs.journey_manifests import PASSWORD, journey_in
from tests.unit.samples.verifications.verify_live_sample import deployment, made, service
from tests.unit.verify.supplied.samples import web

_IMAGE = "example.org/cloud:1"
_KEYS = {"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": f"{PASSWORD}/+"}
_MAIL = {"SMTP_HOST": "mail.example.com", "SMTP_USER": "shop@example.com", "SMTP_PASSWORD": PASSWORD}


def _kafka(port: int, protocol: str, mechanism: str = "", user: str = "till") -> dict[str, str]:
    brokers = f"b-1.events.example.com:{port},b-2.events.example.com:{port}"
    login = {"KAFKA_SASL_MECHANISM": mechanism, "KAFKA_SASL_USERNAME": user, "KAFKA_SASL_PASSWORD": f'{PASSWORD}\\"='}
    variables = {"KAFKA_BOOTSTRAP_SERVERS": brokers, "KAFKA_SECURITY_PROTOCOL": protocol, "KAFKA_TOPIC": "orders.v1"}
    return variables | (login if mechanism else {})


_CLIENTS = {
    "s3-role": {"S3_BUCKET": "media"},
    "s3-region": {"S3_BUCKET": "invoices.eu", "AWS_REGION": "eu-west-1", **_KEYS},
    "s3-virtual": {"S3_BUCKET": "media", "S3_ENDPOINT": "https://files.example.com:8443", "STYLE": "virtual", **_KEYS},
    "s3-plain": {"S3_BUCKET": "plain", "S3_ENDPOINT": "http://files.example.com:9000", **_KEYS},
    "s3-secret": {name: f"<files/{name}" for name in ("S3_BUCKET", "AWS_REGION", *_KEYS)},
    "kafka-plaintext": _kafka(9091, "PLAINTEXT"),
    "kafka-ssl": _kafka(9094, "SSL"),
    "kafka-plain": _kafka(9092, "SASL_SSL", "PLAIN", "$ConnectionString"),
    "kafka-scram": _kafka(9096, "SASL_SSL", "SCRAM-SHA-512"),
    "kafka-scram-plaintext": _kafka(9095, "SASL_PLAINTEXT", "SCRAM-SHA-256"),
    "kafka-iam": _kafka(9098, "SASL_SSL", "AWS_MSK_IAM"),
    "mail-relay": {"SMTP_HOST": "mail.example.com", "SMTP_PORT": "25"},
    "mail-starttls": {"SMTP_PORT": "587", **_MAIL},
    "mail-tls": {"SMTP_PORT": "465", **_MAIL},
    "typo": {"SMTP_PORT": "587", **_MAIL},
}


def _container(role: str, variables: dict[str, str]) -> Object:
    (container,) = web(**variables)["spec"]["template"]["spec"]["containers"]
    return {"name": "main", "image": _IMAGE, "args": [role], "env": container["env"]}


def _job(name: str, container: Object) -> Object:
    pod = {"restartPolicy": "Never", "containers": [container]}
    return made("Job", name, "batch/v1", spec={"backoffLimit": 0, "template": {"spec": pod}})


def _verify(folder: Path, objects: list[Object], settings: list[str], *options: str) -> Object:
    shutil.copytree(FOLDER / "cloud", folder / "image")
    (folder / "image/program.py").write_text(source_of("cloud_program.py"))
    (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
    (folder / "sim.toml").write_text("\n".join(['build = {"example.org/cloud" = "image"}', *settings]))
    command = [*SIM, "verify", "all.yaml", "--build", "--no-server", "--jobs", "1", "--json", "--report", "reports"]
    done = subprocess.run([*command, *options], cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 1, done.stderr
    assert_judged_alike(folder / "reports/latest", 1, PASSWORD)
    return json.loads(done.stdout)


def test_clients_connect_as_their_variables_say_and_one_that_needs_iam_is_not_blamed(tmp_path: Path) -> None:
    containers = {name: _container(name.partition("-")[0], variables) for name, variables in _CLIENTS.items()}
    containers["typo"]["command"] = ["python3", "/srv/mian.py"]
    java = "echo security.protocol=SSL >/tmp/c; /opt/kafka/bin/kafka-topics.sh --command-config /tmp/c --describe"
    command = ["sh", "-c", f"{java} --topic orders.v1 --bootstrap-server $KAFKA_BOOTSTRAP_SERVERS"]
    containers["java"] = _container("", _kafka(9094, "SSL")) | {"image": "apache/kafka:4.1.2", "command": command}

    report = _verify(tmp_path, [_job(*each) for each in containers.items()], [], "--only", "3")

    starts = {
        each["subject"].rpartition("/")[2]: each for each in report["results"] if each["rule"] == "does-not-start"
    }
    expected = dict.fromkeys(containers, "PASS") | {"kafka-iam": "UNKNOWN", "typo": "FAIL"}
    assert {name: result["status"] for name, result in starts.items()} == expected
    assert "logins other than PLAIN and SCRAM" in starts["kafka-iam"]["message"]


def _program(namespace: str, role: str, probes: Object, **variables: str) -> list[Object]:
    workload = deployment(role)
    workload["spec"]["selector"] = {"matchLabels": {"app": role}}
    workload["spec"]["template"]["spec"]["containers"] = [_container(role, variables) | probes]
    objects = [workload, service(role, 8080)] if role == "web" else [workload]
    return [each | {"metadata": each["metadata"] | {"namespace": namespace}} for each in objects]


def test_they_are_drilled_through_the_applications_and_a_lost_mail_is_no_finding(tmp_path: Path) -> None:
    mail, events = {"SMTP_PORT": "587", **_MAIL}, _kafka(9096, "SASL_SSL", "SCRAM-SHA-512")
    objects = [
        *_program("early", "web", READY, S3_BUCKET="early", DEFECT="answers-early"),
        *_program("healthy", "web", READY | LIVE, S3_BUCKET="healthy", **mail),
        *_program("probing", "web", READY | LIVE, DEFECT="probes-mail", **mail),
        *_program("queued", "web", READY, **events),
        *_program("queued", "worker", {}, S3_BUCKET="queued", **events),
    ]
    journeys = [journey_in(name, reads=False) for name in ("early", "healthy", "queued")]

    report = _verify(tmp_path, objects, journeys, "--only", "3,5", "--drills", "kill,outage,hang,failover")

    open_results = [each for each in report["results"] if each["status"] != "PASS" and not each.get("not_checked")]
    # Each application has one pod, and those that may hold a write are killed too.
    assert {(each["rule"], each["subject"]) for each in open_results if each["rule"] != "single-point-of-failure"} == {
        ("journey-loses-writes", "Deployment early/web"),
        ("liveness-cascades", "Deployment probing/web"),
    }
    routes = {each["aspect"]: "".join(each["evidence"]) for each in report["results"] if each["status"] == "PASS"}
    assert routes["journey healthy"] == "POST /orders → web → bucket healthy of supplied-object-store"
    assert "topic orders.v1 (group billing) of supplied-kafka" in routes["journey queued"]
