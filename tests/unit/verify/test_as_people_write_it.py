"""Images, settings and slips, in the forms in which real repositories have them."""

from __future__ import annotations

import pytest

from sim.cluster.operators.rabbitmq_objects import rabbitmq_objects
from sim.errors import BadInput
from sim.manifests.audit.answers import AdmissionAnswer, ServerAnswers
from sim.manifests.audit.audit import audit_set
from sim.servers.discovered.mirrors import official_image_behind_mirror
from sim.support.settings.project import find_project
from sim.verify.images import notes_on_unmatched, wanted_image, with_repositories
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, known, made
from tests.unit.verify.supplied.samples import unit_of


@pytest.mark.parametrize(
    ("image", "official"),
    [
        ("mirror.example.org/hub/postgres:16-alpine", "postgres:16-alpine"),
        ("mirror.example.org/bitnami/redis:7.2", ""),
        ("mirror.example.org/team/mysql:1.4.0", ""),
        ("team/postgres:16", ""),
    ],
)
def test_a_server_behind_a_mirror(image, official):
    assert official_image_behind_mirror(image) == official


@pytest.mark.parametrize("written", ["team/web:1", "docker.io/team/web:1"])
@pytest.mark.parametrize("name", ["team/web", "docker.io/team/web", "docker.io/team/web:1", "example.org/team/web"])
def test_the_default_registry_is_optional(written, name):
    inventory = inventory_of(deployment("web", written))
    chosen, (workload,) = with_repositories(inventory, {name: "mine"}), inventory.workloads
    is_other = name.startswith("example.org")
    assert wanted_image(workload, workload.containers[0], chosen) == (written if is_other else "mine")
    assert bool(list(notes_on_unmatched(inventory, chosen))) == is_other


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("pull\N{NO-BREAK SPACE}= true", "no-break space"),
        ("```toml\npull = true", "code fence"),
        ("pull = true\r#", "CR"),
    ],
)
def test_settings_that_an_editor_has_spoilt(tmp_path, text, cause):
    (tmp_path / "sim.toml").write_bytes(text.encode())
    with pytest.raises(BadInput) as raised:
        find_project(tmp_path)
    assert cause in raised.value.next_step


@pytest.mark.parametrize(("key", "errors"), [("spqec", 1), ("colour", 2)])
def test_one_misspelt_key_is_one_error(tmp_path, key, errors):
    job = made("Job", "a", "batch/v1", spec={"template": {key: {}}})
    said = f'unknown field "spec.template.{key}"', "spec.template.spec.containers: Required value"
    answers = ServerAnswers("1", [AdmissionAnswer(known(job), words) for words in said])
    findings = audit_set(unit_of(tmp_path, job).manifests, tmp_path, answers).findings
    assert sum(finding.rule.name == "manifest-refused" for finding in findings) == errors


@pytest.mark.parametrize(
    ("tls", "ports"),
    [({}, {5672}), ({"secretName": "a"}, {5671, 5672}), ({"secretName": "a", "disableNonTLSListeners": True}, {5671})],
)
def test_a_brokers_service_has_the_ports_that_step_1_expects(tls, ports):
    cluster = made("RabbitmqCluster", "mq", "rabbitmq.com/v1beta1", spec={"replicas": 1, "tls": tls})
    service = next(each for each in rabbitmq_objects(cluster, "cookie", ("a", "b")) if each["kind"] == "Service")
    served = {port["port"] for port in service["spec"]["ports"]}
    assert served == {port.number for port in inventory_of(cluster).services[0].ports}
    assert served & {5671, 5672} == ports
