"""Findings that real repositories got wrongly, each beside the manifests for which it is right."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import IN_GIT, app, chart, deployment, made, verified


@pytest.mark.parametrize(
    ("key", "value", "is_reported"),
    [
        ("key", "{{ randAlphaNum 32 }}", False),
        ("key", '{{ required "give it" .Values.key }}', False),
        ("start.sh", "exec web --port 80", False),
        ("start.sh", "exec mysql -u root -pk3x9q7", True),
        ("key", "k3x9q7", True),
    ],
)
def test_a_secret_is_in_the_manifests_only_if_its_value_is(key, value, is_reported):
    secret = made("v1", "Secret", "web", stringData={key: "VALUE"}).replace("VALUE", value)
    assert ("secret-in-manifest" in verified(chart("web", secret + app("web"))).warnings) is is_reported


@pytest.mark.parametrize(
    ("name", "value", "is_reported"),
    [
        ("ADMIN_PASSWORD_MODE", "keepUpdated", False),
        ("REGISTRY_CREDENTIAL_USERNAME", "harbour", False),
        ("ORDERS_ROUTING_KEY", "orders.placed", False),
        ("PAGER_ROUTING_KEY", "r0a1b2c3d4e5f6a7b8c9", True),
    ],
)
def test_not_every_key_is_a_password(name, value, is_reported):
    found = verified({"web.yaml": deployment("web", env=[{"name": name, "value": value}])})
    assert ("password-literal" in found.warnings) is is_reported


@pytest.mark.parametrize(("key", "is_reported"), [("pictures", False), ("thumbs", True)])
def test_a_dependency_reads_the_values_under_its_alias(key, is_reported):
    needs = [{"name": "thumbs", "alias": "pictures", "version": "0.1.0", "repository": "file://../thumbs"}]
    files = chart("site", app("site"), dependencies=needs) | chart(
        "thumbs", app("thumbs", target="TARGET"), "target: http"
    )
    found = verified(files | {"given.yaml": f"{key}: {{target: http}}"}, "site", "-f", "given.yaml")
    assert ("value-ignored" in found.warnings) is is_reported


@pytest.mark.parametrize(("key", "is_reported"), [("site.ini", False), ("side.ini", True)])
def test_a_template_reads_a_key_with_a_dot_by_index(key, is_reported):
    files = chart("site", app("site") + '# {{ index .Values "site.ini" }}\n')
    found = verified(files | {"given.yaml": f"{key}: text"}, "site", "-f", "given.yaml")
    assert ("value-ignored" in found.warnings) is is_reported


@pytest.mark.parametrize("is_mounted", [True, False])
def test_pods_wait_only_for_a_secret_that_is_mounted(is_mounted):
    pod = {"volumes": [{"name": "tls", "secret": {"secretName": "tls"}}]}
    mounts = [{"name": "tls", "mountPath": "/tls"}] if is_mounted else []
    found = verified({"web.yaml": deployment("web", pod=pod, volumeMounts=mounts)})
    assert ("reference-missing" in found.expected) is is_mounted


@pytest.mark.parametrize(("spec", "is_error"), [({"ttlSecondsAfterFinished": 30}, False), ({}, True)])
def test_a_job_that_is_soon_deleted_only_delays_a_drain(spec, is_error):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "example.org/web:1"}]}
    job = made(
        "batch/v1", "Job", "migrate", spec=spec | {"template": {"metadata": {"labels": {"app": "web"}}, "spec": pod}}
    )
    pdb = made(
        "policy/v1",
        "PodDisruptionBudget",
        "web",
        spec={"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}},
    )
    found = verified({"web.yaml": deployment("web") + job + pdb})
    assert (bool(found.errors), bool(found.of("FAIL", "note"))) == (is_error, not is_error)


@pytest.mark.parametrize(("created", "is_reported"), [("shop", False), ("other", True)])
def test_an_init_script_may_create_the_user_of_a_variable(created, is_reported):
    def env(**values):
        return [{"name": name, "value": value} for name, value in values.items()]

    script = made("v1", "ConfigMap", "init", data={"init.sh": 'psql -c "CREATE USER ${APP_USER}"'})
    database = deployment(
        "db",
        image="postgres:16",
        replicas=1,
        pod={"volumes": [{"name": "init", "configMap": {"name": "init"}}]},
        volumeMounts=[{"name": "init", "mountPath": "/docker-entrypoint-initdb.d"}],
        env=env(POSTGRES_USER="admin", POSTGRES_PASSWORD="k3x9q7", APP_USER=created),
    )
    service = made("v1", "Service", "db", spec={"selector": {"app": "db"}, "ports": [{"port": 5432}]})
    found = verified(
        {"all.yaml": script + database + service + deployment("web", env=env(DB_HOST="db", DB_USER="shop"))}
    )
    assert ("client-account-unknown" in found.warnings) is is_reported


@pytest.mark.parametrize(
    ("elsewhere", "errors"),
    [(made("v1", "ConfigMap", "blue"), 1), (deployment("blue"), 0)],
    ids=["without pods", "a workload"],
)
def test_only_what_has_pods_may_supply_those_of_a_service(elsewhere, errors):
    selecting = made("v1", "Service", "ferry", spec={"selector": {"app": "blue"}, "ports": [{"port": 80}]})
    files = {"ferry/all.yaml": deployment("ferry-web") + selecting}
    for environment in ("dev", "prod"):
        files[f"gate/{environment}/all.yaml"] = deployment("gate", environment) + elsewhere
    assert [rule for rule, _ in verified(files).errors].count("service-without-pods") == errors


@pytest.mark.parametrize(("value", "is_reported"), [("yes", False), ("pool", True)])
def test_a_switch_is_no_host(value, is_reported):
    found = verified({"web.yaml": deployment("web", env=[{"name": "LOG_HOSTNAME", "value": value}])})
    assert ("host-without-service" in found.warnings) is is_reported


def _env(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def _severity(found, rule):
    return "warning" if rule in found.warnings else "note" if rule in found.expected else ""


def _served(name, port, **spec):
    return made("v1", "Service", name, spec={"selector": {"app": name}, "ports": [{"port": port}], **spec})


def test_a_setting_about_a_secret_is_none():
    settings = _env(
        LOGIN_TOKEN_LIFESPAN="7200",
        RESET_TOKEN_VALID_FOR="1h30m",
        CART_COOKIE_SAME_SITE="Strict",
        CART_COOKIE_INSECURE="f",
        FORMAT_OF_ACCESS_TOKEN="jwt",
        MAX_TOKENS="4096",
        PASSWORD_HASHER="argon2",
        CACHE_KEY="user-profile",
        LOG_TOKENS='[{"token":"ERROR","color":"red"}]',
    )
    secrets = _env(
        DB_PASSWORD="postgres",
        ADMIN_PASS="123456",
        DB_PASSWORD_PROD="hunter",
        JWT_SECRET="secret",
        API_KEY="sesame",
        RABBITMQ_ERLANG_COOKIE="biscuit",
        TOKEN_OF_GITHUB="k3x9q7w2m5z8",
        SIGNING_KEY="k3x9q7w2m5z9",
    )
    found = verified({"web.yaml": deployment("web", env=settings + secrets)}).of("FAIL", "warning")
    reported = {each["message"].partition(" ")[0] for each in found if each["rule"] == "password-literal"}
    assert reported == {variable["name"] for variable in secrets}


@pytest.mark.parametrize("image", ["mongo:7.0", "rabbitmq:3.13", "minio/minio:RELEASE.2024-01-01T00-00-00Z"])
@pytest.mark.parametrize("is_known", [True, False])
def test_a_password_may_be_among_keys_that_sim_cannot_see(image, is_known):
    server = deployment("db", image=image, replicas=1, envFrom=[{"secretRef": {"name": "db"}}])
    secret = made("v1", "Secret", "db", stringData={"TZ": "UTC"}) if is_known else ""
    assert ("server-password-weak" in verified({"db.yaml": server + secret}).warnings) is is_known


@pytest.mark.parametrize(
    ("script", "is_reported"),
    [
        ('psql -h db -c "CREATE DATABASE $WANTED"', False),
        ('psql -h db -c "CREATE DATABASE $OTHER"', True),
        ('for name in $(cat /names); do psql -h db -c "CREATE DATABASE \\"$name\\""; done', False),
        ('createdb -h db "$FROM_A_SECRET"', False),
        ('createdb -h elsewhere "$FROM_A_SECRET"', True),
        ('psql -h db -c "CREATE USER $FROM_A_SECRET"', True),
    ],
)
def test_a_job_may_create_the_database_of_a_variable(script, is_reported):
    server = deployment("db", image="postgres:17", replicas=1, env=_env(POSTGRES_DB="shop", POSTGRES_PASSWORD="k3x9q7"))
    main = {"name": "main", "image": "example.org/psql:1", "command": ["sh", "-ec", script]}
    pod = {"restartPolicy": "Never", "containers": [main | {"env": _env(WANTED="reports", OTHER="archive")}]}
    job = made("batch/v1", "Job", "create", spec={"template": {"spec": pod}})
    client = deployment("web", env=_env(DB_HOST="db", DB_NAME="reports"))
    found = verified({"all.yaml": server + _served("db", 5432) + job + client})
    assert ("client-account-unknown" in found.warnings) is is_reported


@pytest.mark.parametrize(("governing", "is_reported"), [("board", False), ("other", True)])
def test_a_pod_has_a_name_below_the_service_that_governs_it(governing, is_reported):
    pods = deployment("board", "shop").replace("Deployment", "StatefulSet") + f"  serviceName: {governing}\n"
    spec = {"selector": {"app": "board"}, "ports": [{"port": 8080, "targetPort": 80}]}
    client = deployment("web", env=_env(BOARD_URL="http://board-0.board.shop.svc:80"))
    found = verified({"all.yaml": pods + made("v1", "Service", "board", "shop", spec=spec) + client})
    assert found.warnings & {"host-without-service", "host-port-unknown"} == (
        {"host-without-service"} if is_reported else set()
    )


@pytest.mark.parametrize(
    ("backend", "severity"),
    [("shop-search-engine-headless", ""), ("finder", ""), ("dashboard", "note"), ("wbe", "warning")],
)
def test_a_service_may_be_that_of_an_absent_dependency(backend, severity):
    needs = [{"name": "search-engine", "version": "1.0.0", "repository": "https://charts.example.org"}]
    default = {"service": {"name": backend, "port": {"number": 80}}}
    route = made("networking.k8s.io/v1", "Ingress", "web", spec={"defaultBackend": default})
    files = chart("shop", app("web") + route, "search-engine: {fullnameOverride: finder}", dependencies=needs)
    assert _severity(verified(files, "shop"), "backend-missing") == severity


@pytest.mark.parametrize(
    ("more", "severity"),
    [
        ({}, "note"),
        (
            {
                "other.yaml": made("v1", "ServiceAccount", "reports")
                + deployment("reports", pod={"serviceAccountName": "reports"})
            },
            "warning",
        ),
    ],
)
@pytest.mark.parametrize("has_terraform", [True, False])
def test_a_service_account_is_often_created_elsewhere(more, severity, has_terraform):
    files = IN_GIT | {"web.yaml": deployment("web", pod={"serviceAccountName": "web"}), **more}
    if has_terraform:
        files["terraform/main.tf"] = 'resource "kubernetes_service_account" "this" {}'
    assert _severity(verified(files), "reference-missing") == ("note" if has_terraform else severity)


@pytest.mark.parametrize(("created", "severity"), [("tools", "note"), ("shops", "warning")])
def test_a_namespace_is_often_created_by_hand(created, severity):
    text = made("v1", "Namespace", created) + app("tool", created) + app("web", "shop")
    assert _severity(verified({"all.yaml": text}), "namespace-missing") == severity


@pytest.mark.parametrize(
    ("port", "container", "severity"),
    [
        (3000, {}, "note"),
        (3000, {"readinessProbe": {"tcpSocket": {"port": "http"}}}, "warning"),
        (81, {}, "warning"),
        (6379, {"image": "redis:7.4", "ports": [{"containerPort": 9121}]}, "note"),
    ],
)
def test_an_undeclared_port_needs_a_second_sign(port, container, severity):
    found = verified({"all.yaml": deployment("web", replicas=1, **container) + _served("web", port)})
    assert _severity(found, "port-undeclared") == severity


@pytest.mark.parametrize(("account", "severity"), [("kube-state-metrics", "note"), ("web", "warning")])
def test_an_add_on_may_read_secrets(account, severity):
    group = "rbac.authorization.k8s.io/v1"
    role = made(
        group, "ClusterRole", "reader", rules=[{"apiGroups": [""], "resources": ["secrets"], "verbs": ["list"]}]
    )
    subjects = [{"kind": "ServiceAccount", "name": account, "namespace": "default"}]
    binding = made(
        group, "ClusterRoleBinding", "reader", roleRef={"kind": "ClusterRole", "name": "reader"}, subjects=subjects
    )
    assert _severity(verified({"all.yaml": app("web") + role + binding}), "role-too-wide") == severity


@pytest.mark.parametrize(("line", "severity"), [("timeout: 5m", "note"), ("password: k3x9q7", "warning")])
def test_a_configuration_file_in_a_secret_may_hold_no_secret(line, severity):
    secret = made("v1", "Secret", "web", stringData={"web.yaml": f"level: info\n{line}\n"})
    assert _severity(verified({"all.yaml": app("web") + secret}), "secret-in-manifest") == severity


@pytest.mark.parametrize(("hosts", "severity"), [(["talk", "mail", "maps"], "note"), (["talk"], "warning")])
def test_several_unknown_hosts_are_those_of_other_teams(hosts, severity):
    client = deployment("web", env=_env(**{f"{host.upper()}_HOST": host for host in hosts}))
    assert _severity(verified({"all.yaml": client}), "host-without-service") == severity


@pytest.mark.parametrize(("given", "severity"), [("worker", "note"), ("other", "warning")])
def test_cloud_deploy_replaces_a_bare_image(given, severity):
    script = f"gcloud deploy releases create r --images {given}=example.org/team/worker:$COMMIT"
    files = IN_GIT | {"all.yaml": deployment("worker", image="worker"), "release.sh": script}
    assert _severity(verified(files), "image-not-pinned") == severity


@pytest.mark.parametrize(("arguments", "is_reported"), [(["--set", "password=m5z8k3x9q7"], False), ([], True)])
def test_the_password_in_a_configuration_file_may_be_given_at_the_installation(arguments, is_reported):
    secret = made("v1", "Secret", "web", stringData={"db.conf": "host = db\npassword = VALUE\n"})
    files = chart("web", app("web") + secret.replace("VALUE", "{{ .Values.password }}"), "password: k3x9q7w2")
    assert ("secret-in-manifest" in verified(files, "web", *arguments).warnings) is is_reported


@pytest.mark.parametrize(("role", "severity"), [("team-admin", "note"), ("veiw", "warning")])
def test_a_cluster_role_often_comes_with_the_cluster(role, severity):
    reference = {"kind": "ClusterRole", "name": role}
    binding = made("rbac.authorization.k8s.io/v1", "RoleBinding", "team", roleRef=reference)
    assert _severity(verified({"all.yaml": app("web") + binding}), "role-missing") == severity
