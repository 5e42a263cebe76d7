"""Supplied servers are reached as each driver is configured: in its form of address, and with TLS."""

from __future__ import annotations

import pytest

from sim.verify.supplied.authority import authority_certificate
from tests.unit.samples.verifications.verify_live_sample import made
from tests.unit.verify.supplied.samples import object_of, supplied, titles, variables_of, web


@pytest.mark.parametrize(
    ("variables", "kind"),
    [
        ({"CACHE": "a.example.com:6380,password=secret"}, "redis"),
        ({"REDIS_HOST": "tls://a.example.com"}, "redis"),
        ({"DATABASE_URL": "ecto://me:secret@a.example.com/shop"}, "postgresql"),
        ({"URL": "jdbc:postgresql://a.example.com,other.example.com/shop"}, "postgresql"),
        ({"DSN": "mysql:host=a.example.com;dbname=shop"}, "mysql"),
        ({"BROKER": "pyamqp://a.example.com//"}, "rabbitmq"),
        ({"SPRING_RABBITMQ_ADDRESSES": "a.example.com:5672,other.example.com:5672"}, "rabbitmq"),
        ({"DSN": "Data Source=a.example.com;Initial Catalog=shop"}, ""),
        ({"SYSLOG": "tls://a.example.com"}, ""),
    ],
)
def test_one_server_of_the_right_kind(tmp_path, variables, kind):
    assert titles(supplied(tmp_path, web(**variables))) == [f"supplied-{kind}"] * bool(kind)


def test_a_made_up_address_has_the_form_that_its_name_asks_for(tmp_path):
    variables = variables_of(supplied(tmp_path, web(ConnectionStrings__Postgres="<app/a", REDIS_ADDR="<app/b")))
    assert variables["ConnectionStrings__Postgres"].startswith("Host=postgresql.")
    assert variables["REDIS_ADDR"].endswith(":6379")


@pytest.mark.parametrize(("password", "is_required"), [("null", False), ("nullified", True)])
def test_laravels_null_is_no_password(tmp_path, password, is_required):
    supplies = supplied(tmp_path, web(REDIS_HOST="a.example.com", REDIS_PASSWORD=password))
    assert ("requirepass" in str(object_of(supplies, "Secret", "supplied-redis"))) == is_required


@pytest.mark.parametrize(
    ("variables", "setting", "port", "is_tls"),
    [
        ({"URL": "redis://a.example.com"}, "", 6379, False),
        ({"URL": "redis://a.example.com:6380"}, "", 6380, False),
        ({"URL": "rediss://a.example.com?ssl_cert_reqs=required"}, "", 6379, True),
        ({"REDIS_HOST": "a.example.com", "REDIS_TLS": "true"}, "", 6379, True),
        ({"REDIS_HOST": "a.example.com", "REDIS_TLS": "false"}, "", 6379, False),
        ({"REDIS_HOST": "a.example.com"}, "supply.servers.REDIS_HOST.tls = true", 6379, True),
    ],
)
def test_a_port_speaks_what_its_clients_do_and_their_variables_stay(tmp_path, variables, setting, port, is_tls):
    supplies = supplied(tmp_path, web(**variables), settings=setting)
    ports = {
        each["port"]: each["targetPort"] for each in object_of(supplies, "Service", "supplied-redis")["spec"]["ports"]
    }
    assert (ports[port] != 6379, 6379 in ports.values()) == (is_tls, True)
    assert variables.items() <= variables_of(supplies).items()


def test_only_clients_get_the_authority_and_their_own_choice_stays(tmp_path):
    url = "jdbc:postgresql://a.example.com/shop?sslmode=verify-full"
    supplies = supplied(tmp_path, web(URL=url, SSL_CERT_FILE="/own.pem"), web("other"))
    variables = variables_of(supplies)
    assert (variables["SSL_CERT_FILE"], variables["URL"]) == (
        "/own.pem",
        f"{url}&sslrootcert={variables['PGSSLROOTCERT']}",
    )
    assert variables_of(supplies, "other") == {}


def test_a_missing_authority_is_that_of_the_run(tmp_path):
    assert variables_of(supplied(tmp_path, web(DB_SSL_CA="<db/ca")))["DB_SSL_CA"] == authority_certificate()


@pytest.mark.parametrize(("source", "value"), [("vault/fares", "summer"), ("elsewhere/fares", "info")])
def test_a_mirror_gets_the_keys_of_its_source_or_made_up_ones(tmp_path, source, value):
    mirror = made("Secret", "fares")
    original = made("Secret", "fares", namespace="vault", stringData={"level": "summer"})
    assert not supplied(tmp_path, web(LEVEL="<fares/level"), mirror, original).rows
    mirror["metadata"]["annotations"] = {"reflector.v1.k8s.emberstack.com/reflects": source}
    assert variables_of(supplied(tmp_path, web(LEVEL="<fares/level"), mirror, original)) == {"LEVEL": value}


@pytest.mark.parametrize("files", [["ca.pem"], ["client.pem", "ca.pem"]])
def test_the_authority_replaces_one_file_of_a_volume_and_adds_no_other(tmp_path, files):
    client = web(REDIS_HOST="a.example.com")
    pod = client["spec"]["template"]["spec"]
    items = [{"key": file, "path": file} for file in files]
    pod["volumes"] = [{"name": "tls", "secret": {"secretName": "own", "items": items}}]
    pod["containers"][0]["volumeMounts"] = [{"name": "tls", "mountPath": "/tls"}]
    pod["containers"].append(pod["containers"][0] | {"name": "second"})
    own = made("Secret", "own", stringData=dict.fromkeys(files, "text"))
    supplies = supplied(tmp_path, client, own, settings='supply.servers.REDIS_HOST.ca_file = "/tls/ca.pem"')
    volume = object_of(supplies, "Deployment", "web")["spec"]["template"]["spec"]["volumes"][0]
    secrets = [source["secret"] for source in volume["projected"]["sources"]]
    assert [[item["path"] for item in secret["items"]] for secret in secrets] == [[file] for file in files]
    assert secrets[-1]["name"] == "sim-authority"


@pytest.mark.parametrize(
    ("options", "is_given"),
    [
        ("useSSL=true", True),
        ("usessl=true", True),
        ("cacheSslEnabled=true", True),
        ("classloader=a accesslog=b addressList=c PROCESSLIST=d", False),
    ],
)
def test_a_jvm_gets_a_trust_store_only_on_a_sign_of_tls(tmp_path, options, is_given):
    supplies = supplied(tmp_path, web(MYSQL_HOST="a.example.com", OPTIONS=options))
    assert ("_JAVA_OPTIONS" in variables_of(supplies)) == is_given
