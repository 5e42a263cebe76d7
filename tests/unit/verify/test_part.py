"""Which workloads a part has, and what a run says of those that it leaves out."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from sim.cli.manifests.up import plan_for
from sim.cli.verify.command import verify_manifests
from sim.cli.verify.options import VerifyOptions
from sim.cli.verify.plan import make_plan
from sim.cli.verify.run import verification_of
from sim.errors import BadInput
from sim.stacks.saved import cluster_state, state
from sim.support.generated import GENERATED_VALUES
from sim.verify.asked import asked_of
from sim.verify.checks.doubts.failure import Failure
from sim.verify.images import images_of
from sim.verify.part import Needs, workloads_called
from tests.unit.samples.routes import ingress
from tests.unit.samples.verifications.verify_live_sample import cron_job, deployment, env, inventory_of, made, service
from tests.unit.verify.symptoms.histories import WEB, history_of, running_in


def _app(name, **variables):
    return [_worker(name, **variables), service(name, 80)]


def _worker(name, **variables):
    return deployment(name, f"example.org/{name}:1", env=env(**variables))


def _server(name, image, port):
    return [deployment(name, image), service(name, port)]


def _job(name, image="example.org/tools:1", command=(), **variables):
    pod = deployment(name, image, pod={"restartPolicy": "Never"}, env=env(**variables), command=list(command))
    return made("Job", name, "batch/v1", spec={"template": pod["spec"]["template"]})


def _part(name, *objects):
    inventory = inventory_of(*objects)
    return " ".join(sorted(member.name for member in Needs(inventory).part_with(workloads_called([name], inventory))))


_DB, _CACHE = _server("db", "postgres:17", 5432), _server("cache", "redis:7", 6379)
_BROKER = _server("broker", "rabbitmq:4", 5672)
_AMQP = {"AMQP_URL": "amqp://broker"}


def test_a_part_has_what_its_workloads_call_directly_or_not_and_none_of_their_callers():
    objects = [*_app("web", API_URL="http://api"), *_app("api", DB_HOST="db"), *_DB]
    objects += [*_app("blog", REDIS_HOST="cache"), *_CACHE]
    assert [_part(name, *objects) for name in ("web", "api", "db", "blog")] == [
        "api db web",
        "api db",
        "db",
        "blog cache",
    ]


def test_a_server_that_nobody_names_may_be_named_in_any_image():
    assert _part("web", *_app("web"), *_app("blog"), *_DB) == "db web"


def test_it_has_the_jobs_that_prepare_it_and_no_other():
    jobs = [
        _job("migrate", DB_HOST="db"),
        _job("seed", WEB_URL="http://web"),
        _job("keys", command=["kubectl", "create", "secret", "generic", "signing-key"]),
        _job("collect", "example.org/web:1"),
        _job("smoke", WEB_URL="http://web", BLOG_URL="http://blog"),
        _job("warm", REDIS_HOST="cache"),
        cron_job("report", env=env(DB_HOST="db")),
    ]
    web = deployment(
        "web", "example.org/web:1", env=env(DB_HOST="db"), envFrom=[{"secretRef": {"name": "signing-key"}}]
    )
    objects = [web, service("web", 80), *_DB, *_app("blog", REDIS_HOST="cache"), *_CACHE, *jobs]
    assert _part("web", *objects) == "collect db keys migrate seed web"


def test_it_has_the_workers_of_its_servers_and_no_application_that_only_shares_one():
    metrics = service("mailer", 9090)
    metrics["spec"]["ports"][0]["name"] = "metrics"
    objects = [*_app("web", REDIS_HOST="cache", **_AMQP), *_CACHE, *_BROKER, *_DB]
    objects += [_worker("mailer", REDIS_HOST="cache"), metrics, *_app("shipping", DB_HOST="db", **_AMQP)]
    objects += [*_app("admin", REDIS_HOST="cache"), *_app("blog", **_AMQP), ingress("blog.test", {"/": "blog"})]
    assert _part("web", *objects) == "broker cache db mailer shipping web"
    assert _part("cache", *objects) == "cache"


def test_it_has_the_custom_resources_whose_services_or_secrets_it_uses():
    def database(name):
        return made("Cluster", name, "postgresql.cnpg.io/v1", spec={"instances": 1})

    backup = made("ScheduledBackup", "nightly", "postgresql.cnpg.io/v1", spec={"cluster": {"name": "orders"}})
    blog = deployment("blog", envFrom=[{"secretRef": {"name": "posts-app"}}])
    objects = [*_app("web", DB_HOST="orders-rw.shop.svc"), blog, database("orders"), database("posts"), backup]
    assert [_part(name, *objects) for name in ("web", "blog")] == ["nightly orders web", "blog posts"]


def test_it_has_the_operator_that_the_manifests_bring_only_with_one_of_its_resources():
    rules = [{"apiGroups": ["example.org"], "resources": ["*"], "verbs": ["update"]}]
    binding = {"roleRef": {"kind": "Role", "name": "a"}, "subjects": [{"kind": "ServiceAccount", "name": "a"}]}
    objects = [
        made(
            "CustomResourceDefinition", "indexes.example.org", "apiextensions.k8s.io/v1", spec={"group": "example.org"}
        ),
        made("Role", "a", "rbac.authorization.k8s.io/v1", rules=rules),
        made("RoleBinding", "a", "rbac.authorization.k8s.io/v1", **binding),
        deployment("operator", pod={"serviceAccountName": "a"}),
        made("Index", "search", "example.org/v1", spec={}),
        *_app("web", SEARCH_URL="http://search-http:9200"),
        *_app("blog"),
    ]
    assert [_part(name, *objects) for name in ("web", "blog")] == ["operator search web", "blog"]


_SETTINGS = """
urls = ["http://web.shop/", "http://blog.shop/?token=abc"]

[objectives]
blog = {p99_ms = 100}
web = {p99_ms = 100}

[[journeys]]
name = "post"
write = {url = "http://blog.shop/posts?title={id}"}

[build]
web = "."
blog = "."

[deployments.all]
paths = ["all.yaml"]

[deployments.small]
paths = ["all.yaml"]
only = ["blog"]
"""


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Each application has a server outside the cluster, and the blog has a PVC."""
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "uploads"}}]}
    own = {"env": env(REDIS_URL="redis://cache.example.org"), "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    objects = [deployment("blog", "example.org/blog:1", pod=volumes, **own), service("blog", 80)]
    objects += [made("PersistentVolumeClaim", "uploads"), *_app("web", DATABASE_URL="postgres://a:b@db.example.org/a")]
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr("sim.cli.verify.elsewhere.kind_commands", lambda _command: "")
    Path("all.yaml").write_text(yaml.safe_dump_all(objects))
    Path("sim.toml").write_text(_SETTINGS)
    Path("Dockerfile").write_text("FROM scratch\n")
    return tmp_path


def _verification(*words):
    with verify_manifests.make_context("verify", ["--json", "--no-topology", *words]) as typed:
        options = VerifyOptions(**typed.params)
        return verification_of(options, make_plan(options), Path("report"), print)


def _left_out_entries(context):
    return [asked.name for asked in asked_of(context, has_chosen_units=False) if asked.is_left_out]


@pytest.mark.usefixtures("project")
def test_a_run_on_a_part_gets_nothing_for_the_rest_and_counts_it_as_left_out():
    whole, part = _verification("--build"), _verification("--build", "--part", "web")
    assert (_left_out_entries(whole), len(images_of(whole.inventory, {})), len(whole.options.obtaining.builds)) == (
        [],
        4,
        2,
    )
    assert _left_out_entries(part) == ["Deployment shop/blog", "Journey post", "Objective blog"]
    assert [server.kind for server in part.inventory.servers] == ["postgresql"]
    assert len(images_of(part.inventory, {})) == 2
    assert list(part.options.obtaining.builds) == ["example.org/web:1"]
    assert len(part.supplies.rows) == len(whole.supplies.rows) - 1
    assert not any(part.inventory.of("PersistentVolumeClaim"))
    assert (part.options.urls, part.options.journeys) == (("http://web.shop/",), ())
    assert part.state.notes == [
        "steps 3 to 6 left out what web can do without: blog",
        "left out with their workloads: journey post, http://blog.shop/",
    ]
    assert part.local_command.startswith("sim verify all --part web")


@pytest.mark.usefixtures("project")
def test_a_deployment_may_state_its_part_and_the_command_line_overrides_it():
    left_out = [_verification("small", *words).options.left_out.names for words in ([], ["--part", "web"])]
    assert left_out == [("web",), ("blog",)]
    assert _verification("small", "--url", "http://web.shop/").options.left_out.names == ()


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--part", "web,blgo"], "no workload 'blgo' to start; did you mean 'blog'"),
        (["--part", "blgo", "--steps", "1"], "did you mean 'blog'"),
        (["--part", ""], "has no name"),
        (["--part", "web", "--workload", "blog"], "no workload 'blog' to drill"),
        (["--part", "web", "--drills", "none"], "none enters this part"),
    ],
)
def test_a_wrong_name_is_bad_input(words, message):
    with pytest.raises(BadInput, match=message):
        _verification(*words)


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize(("applied", "left_out"), [("Deployment shop/blog", ()), ("Deployment shop/gone", ("blog",))])
def test_a_stack_keeps_the_workloads_that_it_has(applied, left_out, monkeypatch):
    monkeypatch.setattr(cluster_state, "is_kept", lambda _stack: True)
    state.folder("mine").mkdir(parents=True)
    (state.folder("mine") / cluster_state.APPLIED_FILE).write_text(json.dumps({applied: {}}))
    generated = dict(GENERATED_VALUES)
    with verify_manifests.make_context("verify", []):
        plan = plan_for({"part": ("web",), "stack": "mine"}, as_json=True)
    assert (plan.live.left_out.names, bool(plan.notes)) == (left_out, not left_out)
    assert plan.sources.command().endswith("--part web" if left_out else "--part web,blog")
    assert generated == GENERATED_VALUES


@pytest.mark.parametrize(
    ("left_out", "log", "is_in_doubt"),
    [
        (("search",), "Error: search is not there", True),
        (("search",), "Error: connection refused", True),
        (("search",), "Error: division by zero", False),
        ((), "Error: connection refused", False),
    ],
)
def test_a_failure_that_may_come_from_what_was_left_out_is_in_doubt(left_out, log, is_in_doubt):
    doubts = running_in(history_of(left_out_hosts=left_out)).doubts
    doubt = doubts.about(Failure(subject=WEB, log=log, is_specific=True))
    assert (doubt is not None and "search, which the part has left out" in doubt.why) == is_in_doubt
