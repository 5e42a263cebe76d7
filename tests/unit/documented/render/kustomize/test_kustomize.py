"""``sim render kustomize``: its overlays describe the platform that sim runs, and it keeps files that users added."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner, Result

from sim.cli.render import render
from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.render.documented import documented_images
from sim.documented.render.kustomize.backups import schedule
from sim.documented.render.kustomize.layout import Layout
from sim.documented.render.kustomize.stores import cache_objects
from sim.documented.render.kustomize.tree import kustomize_tree
from sim.documented.render.owned_files import write_owned
from sim.documented.servers.planning.pods import build_plan
from sim.documented.servers.vault.entries import vault_places
from sim.errors import BadInput
from sim.manifests.policies.loading import PolicyManifests
from sim.manifests.read.kustomize import ORIGIN, Recipe
from sim.manifests.read.kustomize import build as build_recipe
from sim.manifests.read.policies import load_manifests
from sim.policies.matching import resolve
from sim.policies.table import expected_table
from sim.policies.verdict import Oracle
from sim.support.quantities import parse_memory_bytes
from sim.topology.load import load_topology, read_topology_file
from sim.topology.plan.cluster import cluster_of
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.topology_variants import other_environments, variant, without_cache

SUBNET = "10.0.0.0/24"
ENVIRONMENTS = ("development", "staging", "production")
_AVAILABILITY_KINDS = {"HorizontalPodAutoscaler", "PodDisruptionBudget"}


def build_all(folders):
    with ThreadPoolExecutor(2) as pool:
        return list(pool.map(build_recipe, (Recipe(each, (each,)) for each in folders)))


def _render(folder: Path, *options: str) -> Result:
    return CliRunner().invoke(render, ["kustomize", str(folder), *options])


@pytest.fixture(scope="module")
def tree(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("tree")
    done = _render(folder)
    assert done.exit_code == 0, done.output
    return folder


def _plan(environment: str, topology: Path | None = None) -> Plan:
    document = read_topology_file(topology)
    return planner(document, StackOptions(topology, environment), documented_images(document.topology))(SUBNET)


@pytest.fixture(scope="module")
def built(tree: Path, tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, Path]:
    """Environment → a file with all objects that ``kubectl kustomize`` builds for it."""
    folder, found = tmp_path_factory.mktemp("built"), {}
    for build in build_all([tree / "k8s/overlays" / name for name in ENVIRONMENTS]):
        assert not build.error
        found[build.folder.name] = folder / f"{build.folder.name}.yaml"
        found[build.folder.name].write_text(build.text)
    return found


def _objects(file: Path) -> list[dict[str, Any]]:
    return list(yaml.load_all(file.read_text(), Loader=yaml.CSafeLoader))


def _deployments(objects: list[dict[str, Any]]) -> Iterator[tuple[str, dict[str, Any]]]:
    config = next(each["data"] for each in objects if each["metadata"]["name"] == "global-config")
    for each in objects:
        if each["kind"] == "Deployment":
            (container,) = each["spec"]["template"]["spec"]["containers"]
            own = {variable["name"] for variable in container.get("env", ())}
            yield (
                f"{each['metadata']['namespace']}/{each['metadata']['name']}",
                {
                    "image": container["image"],
                    "replicas": each["spec"]["replicas"],
                    "ports": {port["containerPort"] for port in container["ports"]},
                    "memory": parse_memory_bytes(container["resources"]["limits"]["memory"]),
                    "environment": own | (set(config) if "envFrom" in container else set()),
                },
            )


def _planned_deployments(plan: Plan) -> dict[str, dict[str, Any]]:
    found: dict[str, dict[str, Any]] = {}
    for server in plan.servers:
        if server.kind in {"mysql", "redis", "object-store", "gateway", "service"}:
            row = found.setdefault(f"{server.namespace}/{server.app}", {"replicas": 0})
            row |= {
                "image": server.image.reference,
                "replicas": row["replicas"] + 1,
                "ports": {port.number for port in server.ports},
                "memory": server.limits.memory_bytes,
                # In a cluster, clients reach the object store by an address that its ingress decides.
                "environment": set(server.environment) - {"AWS_URL"},
            }
    return found


@pytest.mark.parametrize("environment", ENVIRONMENTS)
def test_overlay_deployments_equal_the_planned_servers(built: Mapping[str, Path], environment: str) -> None:
    deployed = dict(_deployments(_objects(built[environment])))
    run = _planned_deployments(_plan(environment))
    del deployed["monitoring/mysql-exporter"]
    for name, deployment in deployed.items():
        if name.endswith("-mysql"):  # for the image's entrypoint; sim starts its databases already initialised
            deployment["environment"] = set()
    assert deployed == run


def test_databases_write_a_binary_log_in_production_only(built: Mapping[str, Path]) -> None:
    """Only production promises point-in-time recovery, which needs it (contradiction C6)."""
    for environment in ENVIRONMENTS:
        databases = [o for o in _objects(built[environment]) if o["metadata"]["name"].endswith("-service-mysql")]
        arguments = [
            o["spec"]["template"]["spec"]["containers"][0]["args"] for o in databases if o["kind"] == "Deployment"
        ]
        assert len(arguments) == 11
        assert {"--skip-log-bin" in given for given in arguments} == {environment != "production"}


@pytest.mark.parametrize(("args", "added"), [((), ["--maxmemory", "161061273"]), (("--maxmemory", "20mb"), [])])
def test_redis_gets_a_maxmemory_below_its_limit_unless_it_has_one(args: tuple[str, ...], added: list[str]) -> None:
    plan, topology = _plan("production"), load_topology()
    cache = topology.cache.model_copy(update={"args": ("redis-server", *args)})
    deployment, *_ = cache_objects(plan.of_kind("redis")[0], topology.model_copy(update={"cache": cache}))
    assert deployment["spec"]["template"]["spec"]["containers"][0]["args"][2:] == added


def _policies(cluster: Any) -> dict[str, Any]:
    """Full name → policy without its source, which differs."""
    return {policy.full_name: replace(policy, source="", added=None) for policy in cluster.policies}


@pytest.mark.parametrize("environment", ENVIRONMENTS)
def test_overlay_network_policies_are_the_enforced_ones_plus_those_of_jobs_and_operators(
    built: Mapping[str, Path], environment: str
) -> None:
    deployed = _policies(load_manifests(built[environment]).cluster)
    enforced = _policies(cluster_of(_plan(environment)))
    added = {f"e-commerce-messaging/allow-minio-setup-{way}" for way in ("ingress", "egress")}
    main = _plan(environment).namespace
    added |= {
        "e-commerce-messaging/allow-rabbitmq-cluster-operator-ingress",
        f"{main}/allow-acme-http01-solver-ingress",
    }
    if environment == "production":
        added |= {f"{main}/allow-mysql-backup-{way}" for way in ("ingress", "egress")}
        added.add("e-commerce-messaging/allow-mysql-backup-store-ingress")
    assert deployed.keys() - enforced.keys() == added
    assert {name: policy for name, policy in deployed.items() if name not in added} == enforced


def _counterparts(manifests: PolicyManifests, plan: Plan) -> dict[str, str]:
    """Planned pod → built pod with the same namespace and app label."""
    built = {
        (pod.namespace, pod.labels.get("app") or pod.labels.get("app.kubernetes.io/name")): pod.full_name
        for pod in manifests.cluster.pods
    }
    found = {}
    for pod in cluster_of(plan).pods:
        key = (pod.namespace, pod.labels.get("app") or pod.labels.get("app.kubernetes.io/name"))
        if key in built:
            found[pod.full_name] = built[key]
    return found


def test_built_overlay_allows_the_same_connections_as_the_plan(built: Mapping[str, Path]) -> None:
    plan = _plan("development")
    manifests = load_manifests(built["development"])
    pods, oracle = _counterparts(manifests, plan), Oracle(resolve(manifests.cluster))
    assert len(pods) >= len(plan.of_kind("service")) + len(plan.of_kind("mysql")) + 8
    edges = [
        edge
        for edge in expected_table(cluster_of(plan)).edges
        if edge.source in pods and edge.destination in pods and pods[edge.source] != pods[edge.destination]
    ]
    differing = [
        edge
        for edge in edges
        if oracle.decide(pods[edge.source], pods[edge.destination], edge.asked.protocol, edge.asked.port).allowed
        is not edge.decision.allowed
    ]
    assert differing == []
    assert {edge.decision.allowed for edge in edges} == {True, False}


def test_topology_without_redis_and_with_other_environments_is_rendered(tmp_path: Path) -> None:
    topology = variant(without_cache, other_environments)
    images = documented_images(topology)
    plans = [build_plan(topology, name, images, SUBNET) for name in topology.environments]
    write_owned(tmp_path, kustomize_tree(plans, topology, "https://git.example.com/shop.git"), "sim")
    for plan, build in zip(plans, build_all([tmp_path / "k8s/overlays" / p.environment for p in plans]), strict=True):
        assert not build.error
        objects = list(yaml.load_all(build.text, Loader=yaml.CSafeLoader))
        deployed = {each["metadata"]["name"] for each in objects if each["kind"] == "Deployment"}
        assert deployed - {"mysql-exporter"} == {name.partition("/")[2] for name in _planned_deployments(plan)}
        assert "redis" not in build.text.lower().replace("redis_", "")


def test_secrets_template_names_every_secret_and_has_no_values(tree: Path) -> None:
    """In the layout that ``secrets/own-only`` tries."""
    entries = {
        each["metadata"]["annotations"]["sim.local/vault-path"]: each["stringData"]
        for each in _objects(tree / "k8s/base/secrets/secrets-template.yaml")
    }
    others = {"RABBITMQ_ERLANG_COOKIE", "TRAEFIK_CERTIFICATE"}  # from RabbitMQ's operator and from cert-manager
    places = vault_places(read_topology_file(None).topology, set(_plan("production").secret_names) - others)
    assert all(place.name in entries[place.path] for place in places.values())
    assert entries["database/orders-service-mysql"] == {"password": ""}
    assert {value for properties in entries.values() for value in properties.values()} == {""}
    assert all("${" not in file.read_text() for file in tree.rglob("*.yaml"))


def _pod(workload: dict[str, Any]) -> dict[str, Any]:
    return dict(workload["spec"].get("jobTemplate", workload)["spec"]["template"]["spec"])


def test_jobs_have_public_images_and_argo_cd_replaces_them(built: Mapping[str, Path]) -> None:
    jobs = [each for each in _objects(built["production"]) if each["kind"] in {"Job", "CronJob"}]
    containers = [one for job in jobs for key in ("initContainers", "containers") for one in _pod(job).get(key, ())]
    assert {one["image"].partition(":")[0] for one in containers} == {"mysql", "quay.io/minio/mc"}
    hooks = [job["metadata"]["annotations"]["argocd.argoproj.io/hook"] for job in jobs if job["kind"] == "Job"]
    assert hooks == ["Sync", "Sync"]


def test_production_alone_backs_up_every_database_with_a_password_of_its_own(built: Mapping[str, Path]) -> None:
    assert [name for name, file in built.items() if "kind: CronJob" in file.read_text()] == ["production"]
    objects = _objects(built["production"])
    (cron_job,) = (each for each in objects if each["kind"] == "CronJob")
    nodes = cron_job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["nodeSelector"]
    assert nodes == {"kubernetes.io/arch": "amd64"}, "the image with mysqlbinlog is built for no other"
    given = {
        (each["metadata"]["name"], variable["valueFrom"]["secretKeyRef"]["key"])
        for each in objects
        if each["kind"] == "Deployment"
        for variable in _pod(each)["containers"][0].get("env", ())
        if variable["name"] == "MYSQL_BACKUP_PASSWORD"
    }
    servers = [server.name for server in _plan("production").of_kind("mysql")]
    assert given == {(name, name) for name in servers}
    for step in _pod(cron_job)["initContainers"]:
        assert [one.partition(":")[0] for one in step["env"][0]["value"].split()] == servers
    assert [schedule(s) for s in (7 * 86_400, 6 * 3600, 90)] == ["0 2 * * *", "0 */6 * * *", "*/1 * * * *"]


def test_each_environments_application_has_a_file_of_its_own(tree: Path) -> None:
    folder = tree / "k8s/manifests/argocd"
    own = [one for name in ENVIRONMENTS for one in _objects(folder / name / "application.yaml")]
    assert own == _objects(folder / "applications.yaml")


def test_monitor_finds_kube_state_metrics_by_its_charts_port(built: Mapping[str, Path]) -> None:
    (monitor,) = (o for o in _objects(built["production"]) if o["metadata"]["name"] == "kube-state-metrics")
    assert {endpoint["port"] for endpoint in monitor["spec"]["endpoints"]} == {"http", "http-metrics"}


def test_pods_meet_the_restricted_pod_security_standard(built: Mapping[str, Path]) -> None:
    for each in _objects(built["production"]):
        if each["kind"] in {"Deployment", "Job", "CronJob"}:
            pod = _pod(each)
            assert pod["securityContext"]["runAsNonRoot"]
            assert pod["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
            assert not pod["automountServiceAccountToken"]
            for container in (*pod["containers"], *pod.get("initContainers", ())):
                assert container["securityContext"]["capabilities"] == {"drop": ["ALL"]}
                assert container["securityContext"]["allowPrivilegeEscalation"] is False
                assert container["resources"]["limits"]


def test_roles_are_bound_in_every_namespace_and_cover_every_custom_resource(built: Mapping[str, Path]) -> None:
    objects = _objects(built["staging"])
    namespaces = {o["metadata"]["name"] for o in objects if o["kind"] == "Namespace"}
    bound = {(o["metadata"]["namespace"], o["subjects"][0]["name"]) for o in objects if o["kind"] == "RoleBinding"}
    assert bound == {(namespace, role) for namespace in namespaces for role in ("developer", "operator", "admin")}
    groups = {o["apiVersion"].rpartition("/")[0] for o in objects}
    (reading,) = (o for o in objects if o["metadata"]["name"] == "e-commerce-staging-custom-resources-read")
    assert {rule["apiGroups"][0] for rule in reading["rules"]} == {g for g in groups if "." in g and "k8s.io" not in g}
    assert {verb for rule in reading["rules"] for verb in rule["verbs"]} == {"get", "list", "watch"}


def test_spread_counts_only_the_pods_of_one_version(built: Mapping[str, Path]) -> None:
    pods = [o["spec"]["template"]["spec"] for o in _objects(built["production"]) if o["kind"] == "Deployment"]
    keys = [each["matchLabelKeys"] for pod in pods for each in pod.get("topologySpreadConstraints", ())]
    assert keys == [["pod-template-hash"]] * 2 * 14


def test_admission_policy_has_no_namespace_and_binds_those_of_the_application(built: Mapping[str, Path]) -> None:
    policy, binding = (o for o in _objects(built["development"]) if o["kind"].startswith("ValidatingAdmission"))
    assert "namespace" not in policy["metadata"] | binding["metadata"]
    assert binding["spec"]["policyName"] == policy["metadata"]["name"]
    (selected,) = binding["spec"]["matchResources"]["namespaceSelector"]["matchExpressions"]
    assert selected["values"] == ["e-commerce-dev", "e-commerce-messaging"]


def test_traefik_resources_equal_the_routes_and_middlewares_of_traefiks_file(built: Mapping[str, Path]) -> None:
    for environment in ENVIRONMENTS:
        objects = [o for o in _objects(built[environment]) if o["apiVersion"].startswith("traefik.io/")]
        (traefik,) = _plan(environment).of_kind("traefik")
        configured = yaml.safe_load(next(file.content for file in traefik.files if file.path.endswith("routes.yaml")))
        http = configured["http"]
        assert {o["metadata"]["name"]: o["spec"] for o in objects if o["kind"] == "Middleware"} == http["middlewares"]
        routes = {o["spec"]["entryPoints"][0]: o["spec"]["routes"][0] for o in objects if o["kind"] == "IngressRoute"}
        assert len(routes) == len(http["routers"]) == 2
        for router in http["routers"].values():
            route = routes[router["entryPoints"][0]]
            assert route["match"] == router["rule"]
            assert [middleware["name"] for middleware in route["middlewares"]] == router["middlewares"]
        (options,) = (o["spec"] for o in objects if o["kind"] == "TLSOption")
        assert options == configured["tls"]["options"]["default"]


def test_only_production_has_autoscalers_and_a_disruption_budget(built: Mapping[str, Path]) -> None:
    """Elsewhere auth-service has at most two pods, so a budget of two would block every drain (contradiction C18)."""
    found = {name: [o for o in _objects(file) if o["kind"] in _AVAILABILITY_KINDS] for name, file in built.items()}
    assert not found["development"]
    assert not found["staging"]
    bounds = {
        each["metadata"]["name"]: (each["spec"]["minReplicas"], each["spec"]["maxReplicas"])
        for each in found["production"]
        if "maxReplicas" in each["spec"]
    }
    assert len(bounds) == 14
    assert bounds["api-gateway-hpa"] == (3, 15)
    assert bounds["sav-service-hpa"] == (2, 8)
    assert [o["metadata"]["name"] for o in found["production"] if "minAvailable" in o["spec"]] == ["auth-service-pdb"]


def test_overlay_folder_outside_the_tree_is_bad_input() -> None:
    def elsewhere(data: dict[str, Any]) -> None:
        data["kustomize"]["overlays"]["staging"] = "../staging"

    with pytest.raises(BadInput, match=r"'\.\./staging' is not inside the output folder"):
        Layout.of(variant(elsewhere))


def test_rendering_again_replaces_only_unedited_files_written_by_sim(tmp_path: Path) -> None:
    files = {"k8s/a.yaml": "level: info\n", "k8s/old.yaml": "{}\n"}
    write_owned(tmp_path, files, "sim")
    ours, other = tmp_path / "k8s/a.yaml", tmp_path / "k8s/of-my-own.yaml"
    rendered = ours.read_bytes()
    other.write_text("kind: ConfigMap\n")
    ours.write_bytes(rendered.replace(b"info", b"debug"))
    with pytest.raises(BadInput, match=r"Nothing was written: .*a\.yaml would be overwritten"):
        write_owned(tmp_path, files, "sim")
    assert b"debug" in ours.read_bytes()
    ours.write_bytes(rendered.replace(b"\n", b"\r\n"))  # as Git checks it out on Windows
    assert write_owned(tmp_path, {"k8s/a.yaml": "level: info\n"}, "sim").removed == (tmp_path / "k8s/old.yaml",)
    assert ours.read_bytes() == rendered
    assert other.read_text() == "kind: ConfigMap\n"


def test_databases_have_no_root_for_other_hosts(built: Mapping[str, Path]) -> None:
    deployments = [each for each in _objects(built["production"]) if each["kind"] == "Deployment"]
    containers = [each["spec"]["template"]["spec"]["containers"][0] for each in deployments]
    databases = [container for container in containers if container["name"] == "mysql"]
    assert len(databases) == 11
    assert all({"name": "MYSQL_ROOT_HOST", "value": "localhost"} in container["env"] for container in databases)


def test_no_liveness_probe_can_kill_a_server_that_starts_or_answers_slowly(built: Mapping[str, Path]) -> None:
    workloads = [each for each in _objects(built["production"]) if each["kind"] in {"Deployment", "DaemonSet"}]
    for workload in workloads:
        (container,) = workload["spec"]["template"]["spec"]["containers"]
        startup = container["startupProbe"]
        assert startup["periodSeconds"] * startup["failureThreshold"] >= 300, workload["metadata"]["name"]
        assert container["livenessProbe"]["timeoutSeconds"] > 1, workload["metadata"]["name"]


def test_small_overlay_changes_only_replicas_budgets_and_probes(built: Mapping[str, Path], tmp_path: Path) -> None:
    assert _render(tmp_path, "--small").exit_code == 0
    (build,) = build_all([tmp_path / "k8s/overlays/production-small"])
    small = list(yaml.load_all(build.text, Loader=yaml.CSafeLoader))
    specs = [(each["kind"], each["spec"]) for each in small if "spec" in each]
    least = {(kind, spec[field]) for kind, spec in specs for field in ("replicas", "minReplicas") if field in spec}
    assert {pair for pair in least if pair[1] != 1} == {("RabbitmqCluster", 3)}
    budgets = [spec for kind, spec in specs if kind == "PodDisruptionBudget"]
    assert [(spec.get("minAvailable"), spec["maxUnavailable"]) for spec in budgets] == [(None, 1)]
    changed = {"replicas", "minReplicas", "minAvailable", "maxUnavailable", "readinessProbe"}
    changed.add(ORIGIN)  # the two trees are in different folders

    def rest(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: rest(inner) for key, inner in value.items() if key not in changed}
        return list(map(rest, value)) if isinstance(value, list) else value

    assert sorted(map(str, rest(small))) == sorted(map(str, rest(_objects(built["production"]))))


def test_overlay_lacks_what_only_shortens_the_brokers_start_in_a_stack(tree: Path) -> None:
    clusters = [text for path in tree.rglob("*.yaml") if "additionalConfig" in (text := path.read_text())]
    assert clusters
    assert not any("preload" in text for text in clusters)
