"""Servers that only a mounted file names, or only the Secret that has their URL."""

from __future__ import annotations

import pytest

from sim.verify.supplied.configuration_files import with_settings_of_files
from tests.unit.samples.verifications.verify_live_sample import deployment, env, made
from tests.unit.verify.supplied.samples import object_of, supplied, variables_of, web
from tests.unit.verify.supplied.servers_helpers import servers, set_up

_FILES = {
    "app.yaml": "storage:\n  type: mysql\n  config: {host: HOST, user: till, password: $PASS, database: books}",
    "app.json": '{"db": {"host": "HOST", "port": 3306, "user": "till", "password": "${PASS}", "name": "books"}}',
    "app.toml": '[mysql]\nhost = "HOST"\nuser = "till"\npassword = "from-variable"\ndatabase = "books"',
    "app.ini": "mode = live\n[database]\ntype = mysql\nhost = HOST:3306\nuser = till\nname = books",
    "app.properties": "db.driver=mysql\ndb.host=HOST\ndb.user=till\ndb.password=${PASS:x}\ndb.name=books",
}


def _with_file(tmp_path, name, text, **variables):
    pod = {"volumes": [{"name": "own", "configMap": {"name": "own"}}]}
    mounts = [{"name": "own", "mountPath": "/etc/app"}]
    variables = {"PASS": "from-variable", "APP_DATABASE_PASSWORD": "from-variable", **variables}
    program = deployment("web", pod=pod, volumeMounts=mounts, env=env(**variables))
    return supplied(tmp_path, program, made("ConfigMap", "own", data={name: text}))


def _hosts(supplies):
    aliases = object_of(supplies, "Deployment", "web")["spec"]["template"]["spec"]["hostAliases"]
    return {host for alias in aliases for host in alias["hostnames"]}


@pytest.mark.parametrize("name", _FILES)
def test_a_host_in_a_file_gets_a_server_with_the_account_beside_it(tmp_path, name):
    supplies = _with_file(tmp_path, name, _FILES[name].replace("HOST", "books.example.com"))
    assert (servers(supplies), _hosts(supplies)) == (["mysql"], {"books.example.com"})
    assert "'till'@'%' IDENTIFIED BY 'from-variable'" in set_up(supplies, "mysql")
    assert "`books`" in set_up(supplies, "mysql")


@pytest.mark.parametrize(
    "text",
    [
        _FILES["app.yaml"].replace("HOST", "127.0.0.1"),
        "site: {host: shop.example.com, port: 443}",
        "database: {host: unknown-kind.example.com}",
        "smtp: {enabled: false, host: mail.example.com}",
    ],
)
def test_other_hosts_in_a_file_get_none(tmp_path, text):
    assert servers(_with_file(tmp_path, "app.yaml", text)) == []


def test_a_mail_server_in_a_file_is_supplied(tmp_path):
    assert servers(_with_file(tmp_path, "app.ini", "[smtp]\nenabled = true\nhost = mail.example.com:587")) == ["smtp"]


def test_a_variable_overrides_the_host_of_the_file(tmp_path):
    text = _FILES["app.ini"].replace("HOST", "default.example.com")
    supplies = _with_file(tmp_path, "app.ini", text, APP_DATABASE_HOST="books.example.com:3306")
    assert (servers(supplies), _hosts(supplies)) == (["mysql"], {"books.example.com"})


@pytest.mark.parametrize(
    ("variable", "source", "settings", "scheme"),
    [
        ("DSN", "web/login", "", "postgresql"),
        ("BACKEND_STORE_URI", "tracking-db/uri", "", "postgresql"),
        ("BACKEND_STORE_URI", "web/mysql-uri", "", "mysql"),
        ("URI", "web/uri", '[supply.servers.URI]\nkind = "mysql"', "mysql"),
        ("BACKEND_STORE_URI", "web/uri", "", "http"),
        ("BACKEND_STORE_URI", "tracking-db/backend-store-uri", "", "postgresql"),
        ("WEBHOOK_URL", "db-and-more/webhook-url", "", "http"),
        ("CLICKHOUSE_URL", "events-db/uri", "", "http"),
        ("SENTRY_DSN", "web/dsn", "", "http"),
    ],
)
def test_a_url_from_an_absent_secret_is_a_databases_if_a_name_says_so(tmp_path, variable, source, settings, scheme):
    supplies = supplied(tmp_path, web(**{variable: f"<{source}"}), settings=settings)
    assert variables_of(supplies)[variable].startswith(f"{scheme}://")
    assert servers(supplies) == ([] if scheme == "http" else [scheme])


@pytest.mark.parametrize(("kind", "is_shown"), [("ConfigMap", True), ("Secret", False)])
def test_the_report_has_no_host_from_a_secrets_file(tmp_path, kind, is_shown):
    text = _FILES["app.toml"].replace("HOST", "books.example.com")
    volume = {"configMap": {"name": "own"}} if is_shown else {"secret": {"secretName": "own"}}
    mounts = [{"name": "own", "mountPath": "/etc/app"}]
    program = deployment("web", pod={"volumes": [{"name": "own", **volume}]}, volumeMounts=mounts)
    holder = made(kind, "own", **{"data" if is_shown else "stringData": {"app.toml": text}})

    supplies = supplied(tmp_path, program, holder)

    assert _hosts(supplies) == {"books.example.com"}
    assert ("books.example.com" in repr((supplies.rows, supplies.guesses))) == is_shown


def test_a_host_is_read_with_its_own_section_alone(tmp_path):
    sites = "".join(f"site{number}: {{host: s{number}.example.com, port: 443}}\n" for number in range(50))
    supplies = _with_file(tmp_path, "app.yaml", sites + _FILES["app.yaml"].replace("HOST", "books.example.com"))
    (program,) = (workload for workload in supplies.inventory.workloads if workload.name == "web")
    sizes = [len(each.variables) for each in with_settings_of_files(program.containers[0])]
    assert (sizes, servers(supplies)) == ([2] * 50 + [5], ["mysql"])
