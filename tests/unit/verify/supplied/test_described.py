"""Any image or Compose service can stand for a host outside."""

from __future__ import annotations

import json

import pytest
import yaml

from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import is_program, likely_dependencies
from tests.unit.samples.verifications.verify_live_sample import deployment
from tests.unit.verify.supplied.samples import object_of, supplied, titles, variables_of, web

LOGIN = '[supply.servers."login.example.com"]\ncompose = "keycloak"\n'
KEYCLOAK = {"image": "example/keycloak:26", "ports": ["8180:8080"], "command": "start-dev --name $$HOME"}


def with_compose(folder, *objects, settings=LOGIN, **services):
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": {"keycloak": KEYCLOAK, **services}}))
    return supplied(folder, *objects or [web(ISSUER="https://login.example.com/realms/a")], settings=settings)


def pod_of(supplies, name):
    return object_of(supplies, "StatefulSet", name)["spec"]["template"]["spec"]


def ports_of(supplies, name):
    return {port["port"]: port["targetPort"] for port in object_of(supplies, "Service", name)["spec"]["ports"]}


def needs_of(supplies):
    return {
        client.name: {each.name for each in needed}
        for client, needed in likely_dependencies(supplies.inventory).items()
    }


def test_a_compose_service_runs_under_the_hosts_name_behind_tls(tmp_path):
    supplies = with_compose(tmp_path)
    main, proxy = pod_of(supplies, "supplied-keycloak")["containers"]
    assert (main["image"], main["args"]) == ("example/keycloak:26", ["start-dev", "--name", "$$HOME"])
    assert ports_of(supplies, "supplied-keycloak") == {8080: 8080, 443: proxy["ports"][0]["containerPort"]}
    routes = json.loads(object_of(supplies, "Secret", "supplied-keycloak-setup")["stringData"]["routes.yaml"])
    assert routes["http"]["services"]["port443"]["loadBalancer"]["servers"] == [{"url": "http://127.0.0.1:8080"}]
    assert variables_of(supplies)["REQUESTS_CA_BUNDLE"] == variables_of(supplies)["SSL_CERT_FILE"]
    assert needs_of(supplies)["web"] == {"supplied-keycloak"}
    assert [each.name for each in supplies.inventory.workloads if is_program(each, supplies.inventory)] == ["web"]


def test_a_client_without_tls_gets_no_proxy_and_no_authority(tmp_path):
    supplies = with_compose(tmp_path, web(ISSUER="http://login.example.com"))
    assert len(pod_of(supplies, "supplied-keycloak")["containers"]) == 1
    assert ports_of(supplies, "supplied-keycloak") == {8080: 8080, 80: 8080}
    assert "SSL_CERT_FILE" not in variables_of(supplies)


def test_another_protocol_gets_tls_without_http(tmp_path):
    settings = '[supply.servers.LDAP_URL]\nimage = "example/ldap"\ncontainer_port = 1389\nenv = {BASE = "dc=a"}\n'
    supplies = supplied(tmp_path, web(LDAP_URL="ldaps://directory.corp.example.com"), settings=settings)
    routes = json.loads(object_of(supplies, "Secret", "supplied-ldap-url-setup")["stringData"]["routes.yaml"])
    assert routes["tcp"]["services"]["port636"]["loadBalancer"]["servers"] == [{"address": "127.0.0.1:1389"}]
    assert variables_of(supplies, "supplied-ldap-url") == {"BASE": "dc=a"}


def test_a_variable_without_a_value_gets_the_servers_address(tmp_path):
    settings = '[supply.servers.ISSUER_URL]\ncompose = "keycloak"\n'
    supplies = with_compose(tmp_path, web(ISSUER_URL="<login/url"), settings=settings)
    assert variables_of(supplies)["ISSUER_URL"] == "http://issuer-url.sim.internal:8080"
    assert needs_of(supplies)["web"] == {"supplied-keycloak"}


def test_it_takes_the_place_of_the_server_that_sim_would_supply(tmp_path):
    settings = '[supply.servers."db.example.com"]\nimage = "postgis/postgis:16"\n'
    supplies = supplied(tmp_path, web(DATABASE_URL="postgres://a:b@db.example.com:5432/c"), settings=settings)
    assert titles(supplies) == ["supplied-db-example-com"]


def test_what_it_needs_runs_too_and_serves_no_application(tmp_path):
    keycloak = KEYCLOAK | {"environment": {"KC_DB_URL": "jdbc:postgresql://db/keycloak"}, "depends_on": ["web"]}
    supplies = with_compose(tmp_path, keycloak=keycloak, db={"image": "postgres:16"}, web={"build": "."})
    assert titles(supplies) == ["supplied-keycloak", "supplied-db"]
    assert needs_of(supplies)["web"] == {"supplied-keycloak"}
    address = object_of(supplies, "Service", "supplied-db")["spec"]["clusterIP"]
    assert {"ip": address, "hostnames": ["db"]} in pod_of(supplies, "supplied-keycloak")["hostAliases"]
    assert address not in str(object_of(supplies, "Deployment", "web"))


def test_a_host_that_only_an_image_knows_may_serve_every_application(tmp_path):
    supplies = with_compose(tmp_path, web(), web("worker"))
    assert ports_of(supplies, "supplied-keycloak").keys() == {80, 443, 8080}
    assert needs_of(supplies)["worker"] == {"supplied-keycloak"}


def test_the_teams_files_are_copied_and_its_volumes_are_kept(tmp_path):
    (tmp_path / "realms/more").mkdir(parents=True)
    (tmp_path / "realms/more/a.json").write_text("{}")
    (tmp_path / "realms/.env").write_text("TOKEN=real")
    (tmp_path / "realms/passwords").symlink_to("/etc/passwd")
    volumes = ["./realms:/import:ro", "data:/var/data", "./not-yet:/logs", "/etc/localtime:/etc/localtime:ro"]
    supplies = with_compose(tmp_path, keycloak=KEYCLOAK | {"volumes": volumes})
    mounts = pod_of(supplies, "supplied-keycloak")["containers"][0]["volumeMounts"]
    assert [mount["mountPath"] for mount in mounts] == ["/import", "/import/more/a.json", "/logs", "/var/data"]
    assert list(object_of(supplies, "Secret", "supplied-keycloak-files")["stringData"].values()) == ["{}"]
    claims = object_of(supplies, "StatefulSet", "supplied-keycloak")["spec"]["volumeClaimTemplates"]
    assert [claim["metadata"]["name"] for claim in claims] == ["at-logs", "at-var-data"]


@pytest.mark.parametrize(
    ("more", "why"),
    [
        ({"privileged": True}, "has privileged"),
        ({"network_mode": "host"}, "has network_mode: host"),
        ({"volumes": ["/var/run/docker.sock:/var/run/docker.sock"]}, "mounts the engine's socket"),
        ({"volumes": ["../elsewhere:/data"]}, "elsewhere, which is outside of"),
        ({"volumes": [{"type": "bind", "source": "~/.ssh", "target": "/keys"}]}, r"\.ssh, which is outside of"),
    ],
)
def test_a_service_that_reaches_the_machine_is_refused_by_name(tmp_path, more, why):
    with pytest.raises(BadInput, match=rf"compose\.yaml:2: sim does not run keycloak, which .*{why}"):
        with_compose(tmp_path, keycloak=KEYCLOAK | more)
    assert titles(with_compose(tmp_path, unused=KEYCLOAK | more)) == ["supplied-keycloak"]


@pytest.mark.parametrize(
    ("entry", "said"),
    [
        ('image = "a"\ncompose = "keycloak"', "image does not go with compose"),
        ('image = "a"\nkind = "redis"', "kind does not go with image"),
        ('command = ["a"]', "command is for a container"),
        ('image = "a"', "it is not known on which port login.example.com listens"),
        ('compose = "keykloak"', "Compose has no service keykloak"),
        ('answers = [{json = {}, body = "a"}]', "has both json and body"),
        ('answers = [{headers = {A = "b\\r\\nC: d"}}]', "is not a valid header"),
        ('har = "../a.har"', "is outside of"),
    ],
)
def test_an_entry_that_cannot_work_is_bad_input(tmp_path, entry, said):
    with pytest.raises(BadInput, match=rf"sim\.toml:\d: .*{said}"):
        with_compose(tmp_path, settings=f'[supply.servers."login.example.com"]\n{entry}\n')


def test_a_folder_is_built(tmp_path):
    settings = '[supply.servers."erp.example.com"]\nbuild = "mock"\n'
    supplies = supplied(tmp_path, web(ERP_URL="http://erp.example.com:9000"), settings=settings)
    image = pod_of(supplies, "supplied-erp-example-com")["containers"][0]["image"]
    assert supplies.builds[image].folder == tmp_path / "mock"
    assert ports_of(supplies, "supplied-erp-example-com") == {9000: 9000}


def test_a_further_entry_changes_no_other_server(tmp_path):
    objects = web(), deployment("db", "postgres:17")
    before = with_compose(tmp_path, *objects)
    after = with_compose(tmp_path, *objects, settings=f'[supply.servers."api.example.com"]\nanswers = []\n{LOGIN}')
    for kind, name in (("Service", "supplied-keycloak"), ("Deployment", "db")):
        assert object_of(before, kind, name) == object_of(after, kind, name)
    assert object_of(before, "Deployment", "web") != object_of(after, "Deployment", "web")
