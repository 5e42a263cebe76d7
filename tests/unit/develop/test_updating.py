"""What an update keeps of a stack, and which pods it replaces."""

from copy import deepcopy
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.cli.stack.shell import split_command, split_container
from sim.clock import SteppedClock
from sim.cluster.drilled import Provided
from sim.develop import control
from sim.develop.generated_values import load_generated, settle_values
from sim.develop.saved import SavedDeployment, with_earlier_versions
from sim.errors import RigError
from sim.manifests.read.encrypted import generated_password
from sim.servers.discovered.login import Credentials, Login
from sim.servers.endpoint import Endpoint
from sim.servers.postgresql import developing, ledger
from sim.stacks.saved import state
from sim.support.generated import GENERATED_VALUES
from sim.verify.deployment.reuse import Earlier, mark_inputs
from sim.verify.supplied.authority import authority_certificate, issue, java_trust_store
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, known, made


@pytest.fixture
def update(tmp_path, monkeypatch):
    """Returns what a new process applies for a Secret that sim supplies."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    state.folder("kept").mkdir(parents=True)
    own, applied = dict(GENERATED_VALUES), {}

    def run(host, *, loads=True):
        GENERATED_VALUES.clear()
        GENERATED_VALUES.update(load_generated("kept") if loads else {})
        values = {"ca": authority_certificate(), "p12": java_trust_store(), "key": issue("db").key}
        secret = made("Secret", "db", stringData=values | {"url": f"{generated_password()}@{host}"})
        platform = SimpleNamespace(cluster=Mock(), applied={known(secret): secret})
        context = SimpleNamespace(units=[SimpleNamespace(inventory=inventory_of())])
        settle_values(context, Earlier(platform, state.folder("kept") / "applied.json", applied), dict)
        applied[str(known(secret))] = secret
        return secret["stringData"]

    yield run
    GENERATED_VALUES.clear()
    GENERATED_VALUES.update(own)


def test_a_stack_keeps_its_authority_and_password_through_an_edit(update):
    first = update("one")
    assert update("two") == first | {"url": first["url"].replace("@one", "@two")}


def test_a_run_with_other_generated_values_leaves_those_of_the_stack(update):
    first = update("one")
    assert update("one", loads=False) == first == update("one")


@pytest.mark.parametrize(("edit", "is_replaced"), [({"own": "2"}, True), ({"other": "2"}, False)])
def test_a_pod_is_replaced_for_the_keys_that_it_reads(edit, is_replaced):
    web = deployment("web", "web:1")
    reference = {"name": "A", "valueFrom": {"secretKeyRef": {"name": "shared", "key": "own"}}}
    web["spec"]["template"]["spec"]["containers"][0]["env"] = [reference]

    def marked(changes):
        secret = made("Secret", "shared", stringData={"own": "1", "other": "1"} | changes)
        adapted = SimpleNamespace(objects={known(web): deepcopy(web), known(secret): secret}, provided={known(web): {}})
        mark_inputs(adapted, inventory_of(web).workloads, Earlier(Mock(), Mock(), {}))
        return adapted.objects[known(web)]

    assert (marked({}) != marked(edit)) is is_replaced


@pytest.mark.parametrize(
    ("software", "schema", "runs_again"), [("postgresql", "1", False), ("postgresql", "2", True), ("", "1", True)]
)
def test_a_job_runs_again_for_the_users_changes_and_not_for_a_new_build_of_sims(software, schema, runs_again):
    job = deployment("migrate", "postgres:17") | {"kind": "Job", "apiVersion": "batch/v1"}
    job["spec"]["template"]["spec"]["volumes"] = [{"name": "sql", "configMap": {"name": "schema"}}]

    def applied(content, text, earlier):
        config_map = made("ConfigMap", "schema", data={"schema.sql": text})
        adapted = SimpleNamespace(
            objects={known(job): deepcopy(job), known(config_map): config_map},
            provided={known(job): {"main": Provided(software=software, content=content)}},
        )
        mark_inputs(adapted, inventory_of(job).workloads, Earlier(Mock(), Mock(), earlier))
        return {str(object_id): body for object_id, body in adapted.objects.items()}

    first = applied("an earlier build", "1", {})
    assert (applied("a new build", schema, first)[str(known(job))] != first[str(known(job))]) is runs_again


@pytest.mark.parametrize(
    ("words", "program"),
    [(("--", "python", "-V"), ("python",)), (("-c", "ls"), ()), (("--", "-e", "SELECT 1"), ()), (("GET", "--"), ())],
)
def test_only_a_word_after_the_dashes_is_a_program(words, program):
    assert split_command(words) == (program, words[2:] if program else words)


def test_a_signal_may_fail_only_for_a_container_that_has_ended(monkeypatch):
    monkeypatch.setattr(control, "_EXIT_S", 0.0)
    engine = Mock(**{"state.return_value.state": "running", "_main.return_value": ({}, {})})
    nodes = Mock(**{"signal.side_effect": RigError("No such process"), "group.return_value.pid.side_effect": [0, 7]})
    engine.configure_mock(_nodes=nodes)
    control.WorkloadControl.stop(engine, "web")
    with pytest.raises(RigError):
        control.WorkloadControl.stop(engine, "web")


def test_a_reset_waits_longer_for_postgresql_than_a_measurement(monkeypatch):
    connect = Mock(**{"return_value.run.return_value": []})
    monkeypatch.setattr(ledger, "Connection", connect)
    login = Login("db", lambda: Endpoint("127.0.0.1", 1), Credentials(), SteppedClock())
    developing.DEVELOPING.data.release(Mock(**{"client.login": login}), ())
    ledger.LEDGER.open(login, "measured").inventory()
    assert [call.kwargs["timeout"] for call in connect.call_args_list] == [120, 5]


@pytest.mark.parametrize(
    ("words", "container", "rest"),
    [
        (("--container", "app", "--", "id"), "app", ("--", "id")),
        (("--container=app",), "app", ()),
        (("-c", "id"), "", ("-c", "id")),
        (("--", "tool", "--container", "x"), "", ("--", "tool", "--container", "x")),
        ((), "", ()),
    ],
)
def test_a_shell_takes_its_container_after_the_name_too(words, container, rest):
    assert split_container(words) == (container, rest)


@pytest.mark.parametrize(("software", "image", "version"), [("redis", "a", "1"), ("redis", "b", "2"), ("", "a", "2")])
def test_a_new_build_of_sims_is_no_new_version_for_which_a_reset_migrates_again(software, image, version):
    def saved(content, manifest):
        provided = [(known(manifest), {"main": Provided(software=software, content=content)})]
        return SavedDeployment(objects=[(known(manifest), manifest)], provided=provided, created=[], version=content)

    earlier, later = saved("1", deployment("db", "a")), saved("2", deployment("db", image))
    assert with_earlier_versions(later, earlier).version == version
