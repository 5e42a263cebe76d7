"""Logins in commands, Secrets and Jobs are compared with their server."""

from __future__ import annotations

import pytest

from sim.verify.checks.accepted.stray_logins import stray_login_results
from tests.unit.samples.repositories import deployment, made, service
from tests.unit.samples.verifications.verify_sample import inventory_of


def _variables(**given):
    return [{"name": name, "value": value} for name, value in given.items()]


def _job(**container):
    return made("batch/v1", "Job", "job", spec={"template": {"spec": {"containers": [{"name": "main", **container}]}}})


def _found(text):
    server = deployment("db", image="mysql:8.0", env=_variables(MYSQL_ROOT_PASSWORD="right-one")) + service("db")
    return [(each.rule.name, each.severity) for each in stray_login_results(inventory_of(server + text))]


@pytest.mark.parametrize("password", ["right-one", "other-one", "$(UNKNOWN)"])
@pytest.mark.parametrize(
    "line", ['mysql -h db -u root -p"${KEY}" <<EOF', "mysqldump --host=db -uroot --password=$KEY x"]
)
def test_a_command_with_another_password_is_an_error(line, password):
    job = _job(command=["sh", "-c", line], env=_variables(KEY=password))
    assert _found(job) == [("client-password-differs", "error")] * (password == "other-one")


@pytest.mark.parametrize("password", ["right-one", "other-one"])
def test_a_secret_that_nobody_reads_with_another_password_is_a_warning(password):
    secret = made("v1", "Secret", "db", stringData={"DB_HOST": "db", "DB_USER": "root", "DB_PASSWORD": password})
    assert _found(secret) == [("client-password-differs", "warning")] * (password == "other-one")


@pytest.mark.parametrize(
    ("used", "is_found"), [({"DB_DATABASE": "shop"}, False), ({"DB_DATABASE": "x"}, True), ({}, False)]
)
def test_a_job_on_another_database_than_the_programs_is_a_warning(used, is_found):
    text = _job(env=_variables(DB_HOST="db", DB_DATABASE="shop")) + deployment(
        "web", env=_variables(DB_HOST="db", **used)
    )
    assert _found(text) == [("job-uses-other-database", "warning")] * is_found
