"""Values from where a team keeps them for local work, and where their addresses lead."""

from __future__ import annotations

import base64

import pytest
import yaml

from sim.errors import BadInput
from sim.support.redaction import GATE
from tests.unit.samples.verifications.verify_live_sample import deployment, env
from tests.unit.verify.supplied.samples import object_of, supplied, titles, variables_of, web

FROM_COMPOSE = '[supply.sources.web-env]\ncompose = "web"\n'
FROM_FILE = '[supply.sources.web-env]\nenv_file = ".env.example"\n'


def whole(name="web", **variables):
    return deployment(name, envFrom=[{"secretRef": {"name": "web-env"}}], env=env(**variables))


def compose(folder, variables, **others):
    services = {"web": {"build": ".", "environment": variables}, **others}
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": services}))


def served(name, port, own_port, **container):
    workload = deployment(name, ports=[{"containerPort": own_port}], **container)
    spec = {"selector": {"app": name}, "ports": [{"port": port, "targetPort": own_port}]}
    return workload, {"apiVersion": "v1", "kind": "Service", "metadata": workload["metadata"], "spec": spec}


def test_a_secret_that_is_taken_whole_gets_a_compose_services_variables(tmp_path):
    compose(tmp_path, {"KEY": "0123abcd" * 4, "MODE": "local", "LEVEL": "${LEVEL:-info}", "UNSET": None})
    supplies = supplied(tmp_path, whole(MODE="production"), settings=FROM_COMPOSE)
    assert variables_of(supplies) == {"KEY": "0123abcd" * 4, "MODE": "production", "LEVEL": "info"}
    assert not any(supplies.guesses.values())
    assert "0123abcd" not in GATE.redact("0123abcd" * 4)


def test_values_override_the_env_file_which_overrides_compose(tmp_path):
    compose(tmp_path, {"A": "compose", "B": "compose", "C": "compose"})
    (tmp_path / "local.env").write_text("B=file\nC=file\nD=${B}-${HOME}\n")
    settings = f'{FROM_COMPOSE}env_file = "local.env"\n[supply.values.web-env]\nC = "value"\n'
    found = variables_of(supplied(tmp_path, whole(), settings=settings))
    assert found == {"A": "compose", "B": "file", "C": "value", "D": "file-${HOME}"}


def test_a_key_is_found_by_the_variable_that_reads_it(tmp_path):
    (tmp_path / ".env.example").write_text("SIGNING_KEY=feedbeef\n")
    supplies = supplied(tmp_path, web(SIGNING_KEY="<web-env/signing"), settings=FROM_FILE)
    assert variables_of(supplies) == {"SIGNING_KEY": "feedbeef"}


def test_files_keep_their_bytes(tmp_path):
    (tmp_path / "app.yaml.dist").write_text("workers: 3\n")
    (tmp_path / "store.p12").write_bytes(b"\x30\x82\xff\x00")
    settings = '[supply.sources.web-env]\nfiles = {"app.yaml" = "app.yaml.dist", "store.p12" = "store.p12"}\n'
    secret = object_of(supplied(tmp_path, whole(), settings=settings), "Secret", "web-env")
    assert secret["stringData"] == {"app.yaml": "workers: 3\n"}
    assert base64.b64decode(secret["data"]["store.p12"]) == b"\x30\x82\xff\x00"


@pytest.mark.parametrize(("told", "token"), [("", "example"), ('env_file = ".env"\n', "real")])
def test_a_real_env_file_is_read_only_when_it_is_named(tmp_path, told, token):
    (tmp_path / ".env").write_text("TOKEN=real\n")
    (tmp_path / ".env.example").write_text("TOKEN=example\n")
    compose(tmp_path, {}, web={"build": ".", "env_file": ".env", "environment": {"AGAIN": "${TOKEN}"}})
    assert variables_of(supplied(tmp_path, whole(), settings=FROM_COMPOSE + told)) == {"TOKEN": token, "AGAIN": token}


def test_a_real_env_file_without_an_example_is_not_read_either(tmp_path):
    (tmp_path / ".env").write_text("TOKEN=real\n")
    compose(tmp_path, {}, web={"build": ".", "env_file": ".env", "environment": {"AGAIN": "${TOKEN}"}})
    assert variables_of(supplied(tmp_path, whole(), settings=FROM_COMPOSE)) == {"AGAIN": ""}


def test_a_server_of_the_manifests_takes_the_place_of_composes(tmp_path):
    url = "postgresql+asyncpg://dev:dev@db:5432/dev?ssl=disable"
    compose(tmp_path, {"DATABASE_URL": url}, db={"image": "postgres:16"})
    account = env(POSTGRES_USER="shop", POSTGRES_PASSWORD="in-the-manifests", POSTGRES_DB="orders")
    server = served("orders-pg", 5433, 5432, image="postgres:16", env=account)
    supplies = supplied(tmp_path, whole(), *server, settings=FROM_COMPOSE)
    place = "orders-pg.shop.svc.cluster.local:5433/orders"
    assert variables_of(supplies)["DATABASE_URL"] == f"postgresql+asyncpg://shop:in-the-manifests@{place}?ssl=disable"
    assert titles(supplies) == ["Secret shop/web-env"]


@pytest.mark.parametrize(
    ("settings", "user"), [(FROM_FILE, "shop"), ('[supply]\nenv_file = ".env.example"\n', "reader")]
)
def test_the_env_file_for_all_keeps_its_account_on_a_server_that_it_names(tmp_path, settings, user):
    (tmp_path / ".env.example").write_text("DB_HOST=db\nDB_PORT=5432\nDB_USER=reader\n")
    server = served("db", 5432, 5432, image="postgres:16", env=env(POSTGRES_USER="shop", POSTGRES_PASSWORD="any"))
    assert variables_of(supplied(tmp_path, whole(), *server, settings=settings))["DB_USER"] == user


def test_what_an_example_leaves_to_fill_in_may_explain_a_failure(tmp_path):
    (tmp_path / ".env.example").write_text("APP_KEY=\nTOKEN=<token>\nSALT=please-change-me\nMODE=local\n")
    (guesses,) = supplied(tmp_path, whole(), settings=FROM_FILE).guesses.values()
    assert [guess.keys for guess in guesses] == [("APP_KEY", "SALT", "TOKEN")]
    filled = f'{FROM_FILE}[supply.values.web-env]\nAPP_KEY = ""\nTOKEN = "a"\nSALT = "b"\n'
    assert not any(supplied(tmp_path, whole(), settings=filled).guesses.values())


def test_an_object_store_of_the_manifests_gives_its_keys_beside_the_url(tmp_path):
    variables = {"S3_ENDPOINT": "http://minio:9000", "AWS_ACCESS_KEY_ID": "dev", "AWS_SECRET_ACCESS_KEY": "dev-secret"}
    compose(tmp_path, variables, minio={"image": "minio/minio"})
    account = env(MINIO_ROOT_USER="shop", MINIO_ROOT_PASSWORD="in-the-manifests")
    server = served("files", 9000, 9000, image="minio/minio", args=["server", "/data"], env=account)
    found = variables_of(supplied(tmp_path, whole(), *server, settings=FROM_COMPOSE))
    assert [found[name] for name in variables] == [
        "http://files.shop.svc.cluster.local:9000",
        "shop",
        "in-the-manifests",
    ]


def test_without_one_the_compose_service_runs_itself(tmp_path):
    variables = {"SEARCH_URL": "http://search_node:9200/items", "DB_HOST": "db"}
    others = {"search_node": {"image": "example/search:2"}, "db": {"image": "mariadb:11"}, "idle": {"image": "busybox"}}
    compose(tmp_path, variables, **others)
    supplies = supplied(tmp_path, whole(), settings=FROM_COMPOSE)
    assert variables_of(supplies) == {"SEARCH_URL": "http://search-node:9200/items", "DB_HOST": "db"}
    assert sorted(titles(supplies)) == ["Secret shop/web-env", "supplied-db", "supplied-search-node"]
    assert {host.host: host.service.id.name for host in supplies.inventory.hosts} == {
        "search-node": "supplied-search-node",
        "db": "supplied-db",
    }


def test_another_application_is_reached_through_its_service(tmp_path):
    compose(tmp_path, {"API_URL": "http://api:8000/v1"}, api={"build": "api"})
    supplies = supplied(tmp_path, whole(), *served("shop-api", 80, 8000), settings=FROM_COMPOSE)
    assert variables_of(supplies) == {"API_URL": "http://shop-api.shop.svc.cluster.local:80/v1"}


@pytest.mark.parametrize(
    ("more", "host"), [({}, "frontend.shop.svc.cluster.local"), ({"volumes": ["./mock:/www"]}, "pages")]
)
def test_the_same_image_is_the_same_application_only_with_the_same_program(tmp_path, more, host):
    compose(tmp_path, {"PAGES_URL": "http://pages:80"}, pages={"image": "nginx", **more})
    supplies = supplied(tmp_path, whole(), *served("frontend", 80, 80, image="nginx:1.27"), settings=FROM_COMPOSE)
    assert variables_of(supplies) == {"PAGES_URL": f"http://{host}:80"}


def test_localhost_leads_to_what_compose_publishes_or_to_a_supplied_server(tmp_path):
    lines = "SEARCH_HOST=localhost", "SEARCH_PORT=19200", "REDIS_URL=redis://127.0.0.1/2", "OWN_URL=http://localhost:81"
    (tmp_path / ".env.example").write_text("\n".join(lines))
    search = {"image": "example/search:2", "ports": ["127.0.0.1:19200:9200"]}
    compose(tmp_path, {}, web={"build": ".", "ports": ["81:80"]}, search=search)
    found = variables_of(supplied(tmp_path, whole(), settings=FROM_FILE))
    assert [found[line.partition("=")[0]] for line in lines] == [
        "search",
        "9200",
        "redis://redis.sim.internal:6379/2",
        "http://localhost:81",
    ]


def test_localhost_stays_beside_a_sidecar(tmp_path):
    (tmp_path / ".env.example").write_text("DATABASE_URL=postgres://a:b@127.0.0.1/c")
    workload = whole()
    workload["spec"]["template"]["spec"]["containers"].append({"name": "proxy", "image": "example/sql-proxy"})
    assert (
        variables_of(supplied(tmp_path, workload, settings=FROM_FILE))["DATABASE_URL"] == "postgres://a:b@127.0.0.1/c"
    )


def test_the_likely_source_is_drafted_from_compose_or_an_example(tmp_path):
    def likely():
        return [guess.likely_source for guesses in supplied(tmp_path, whole()).guesses.values() for guess in guesses]

    (tmp_path / ".env").write_text("KEY=real\n")
    assert likely() == [{}]
    (tmp_path / ".env.sample").write_text("KEY=\n")
    assert likely() == [{"env_file": ".env.sample"}]
    compose(tmp_path, {"KEY": "1"})
    assert likely() == [{"compose": "web"}]


def test_a_wrong_service_is_bad_input_with_the_nearest_name(tmp_path):
    compose(tmp_path, {})
    with pytest.raises(BadInput, match=r"sim\.toml:1: Compose has no service webb") as raised:
        supplied(tmp_path, whole(), settings=FROM_COMPOSE.replace('"web"', '"webb"'))
    assert "web" in raised.value.next_step


def test_an_entry_for_no_secret_is_reported(tmp_path):
    (tmp_path / ".env.example").write_text("A=b")
    assert "web-env" in supplied(tmp_path, web(), settings=FROM_FILE).unused
    assert not supplied(tmp_path, whole(), settings=FROM_FILE).unused
