"""Manifests with one mistake each, as YAML in flow style, for the rules that look across objects."""

from __future__ import annotations

_VERSIONS = {
    "Deployment": "apps/v1",
    "StatefulSet": "apps/v1",
    "Job": "batch/v1",
    "Ingress": "networking.k8s.io/v1",
    "NetworkPolicy": "networking.k8s.io/v1",
    "PodDisruptionBudget": "policy/v1",
    "HorizontalPodAutoscaler": "autoscaling/v2",
    "Role": "rbac.authorization.k8s.io/v1",
    "RoleBinding": "rbac.authorization.k8s.io/v1",
    "ServiceMonitor": "monitoring.coreos.com/v1",
    "PodMonitor": "monitoring.coreos.com/v1",
    "Prometheus": "monitoring.coreos.com/v1",
    "ExternalSecret": "external-secrets.io/v1",
    "RabbitmqCluster": "rabbitmq.com/v1beta1",
    "SecretStore": "external-secrets.io/v1",
    "Certificate": "cert-manager.io/v1",
    "ClusterIssuer": "cert-manager.io/v1",
    "Application": "argoproj.io/v1alpha1",
    "AppProject": "argoproj.io/v1alpha1",
    "TrafficSplit": "split.smi-spec.io/v1alpha2",
    "Rollout": "argoproj.io/v1alpha1",
    **dict.fromkeys(
        ("Gateway", "ReferenceGrant", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute"),
        "gateway.networking.k8s.io/v1",
    ),
}


def manifest(kind: str, name: str, body: str = "", namespace: str = "shop", labels: str = "") -> str:
    metadata = f"{{name: {name}, namespace: '{namespace}', labels: {{{labels}}}}}"
    return f"---\napiVersion: {_VERSIONS.get(kind, 'v1')}\nkind: {kind}\nmetadata: {metadata}\n{body}\n"


def workload(
    name: str, container: str = "", pod: str = "", spec: str = "", *, kind: str = "Deployment", app: str = ""
) -> str:
    """``container``, ``pod`` and ``spec`` are further fields. The container declares port 8080 as ``http``."""
    image = "" if "image:" in container else f"image: '{name}:1', "
    main = f"{{name: main, {image}ports: [{{name: http, containerPort: 8080}}], {container}}}"
    own = "" if kind == "Job" else f"selector: {{matchLabels: {{app: {app or name}}}}}, "
    pod = f"restartPolicy: Never, {pod}" if kind == "Job" else pod
    template = f"{{metadata: {{labels: {{app: {app or name}}}}}, spec: {{containers: [{main}], {pod}}}}}"
    return manifest(kind, name, f"spec: {{{own}template: {template}, {spec}}}")


def service(name: str, port: str = "name: web, port: 80, targetPort: 8080") -> str:
    return manifest("Service", name, f"spec: {{selector: {{app: {name}}}, ports: [{{{port}}}]}}", labels=f"app: {name}")


def gateway(listener: str = "name: http, port: 80, protocol: HTTP", namespace: str = "shop") -> str:
    return manifest("Gateway", "edge", f"spec: {{gatewayClassName: a, listeners: [{{{listener}}}]}}", namespace)


def route(
    parent: str = "name: edge", *, backend: str = "", more: str = "", kind: str = "HTTPRoute", namespace: str = "shop"
) -> str:
    rules = f"rules: [{{backendRefs: [{{{backend}}}]}}], " if backend else ""
    return manifest(kind, "web", f"spec: {{parentRefs: [{{{parent}}}], {rules}{more}}}", namespace)


def grant(kind: str = "HTTPRoute", to: str = "kind: Service", namespace: str = "shop") -> str:
    body = f"spec: {{from: [{{kind: {kind}, namespace: infra}}], to: [{{{to}}}]}}"
    return manifest("ReferenceGrant", "infra", body, namespace)


def _policy(name: str, app: str, rest: str) -> str:
    return manifest("NetworkPolicy", name, f"spec: {{podSelector: {_pods(app)}, {rest}}}")


def _pods(app: str) -> str:
    return f"{{matchLabels: {{app: {app}}}}}" if app else "{}"


def _budget(name: str, rule: str) -> str:
    return manifest("PodDisruptionBudget", name, f"spec: {{selector: {_pods('web')}, {rule}}}")


def _scaler(name: str) -> str:
    return manifest(
        "HorizontalPodAutoscaler", name, "spec: {maxReplicas: 3, scaleTargetRef: {kind: Deployment, name: web}}"
    )


def _ingress(name: str, port: str) -> str:
    path = f"{{path: /, pathType: Prefix, backend: {{service: {{name: web, port: {{{port}}}}}}}}}"
    return manifest("Ingress", name, f"spec: {{rules: [{{host: shop.example, http: {{paths: [{path}]}}}}]}}")


def _application(name: str, source: str, project: str = "default") -> str:
    place = "destination: {server: here, namespace: live}"
    return manifest("Application", name, f"spec: {{project: {project}, source: {{repoURL: git, {source}}}, {place}}}")


def _env(name: str, value: str) -> str:
    return f"env: [{{name: {name}, value: '{value}'}}]"


def _key(key: str) -> str:
    return f"env: [{{name: A, valueFrom: {{secretKeyRef: {{name: db, key: {key}}}}}}}]"


def _ingress_from(app: str, port: int) -> str:
    return _policy("db", "db", f"ingress: [{{from: [{{podSelector: {_pods(app)}}}], ports: [{{port: {port}}}]}}]")


_WEB, _THREE = workload("web"), workload("web", spec="replicas: 3")
_SERVED, _DB = _WEB + service("web"), workload("db") + service("db")
_JOB = workload("migrate", kind="Job", app="web")
_CLIENT = workload("web", _env("DB_HOST", "db:80")) + _DB
_DENY = _policy("deny", "", "policyTypes: [Ingress, Egress]")
_DNS = _policy("dns", "", "policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}]}]")
_TO_DB = _policy("out", "web", f"policyTypes: [Egress], egress: [{{to: [{{podSelector: {_pods('db')}}}]}}]")
_DEFAULTS = manifest("LimitRange", "usual", "spec: {limits: [{type: Container, default: {cpu: 250m}, max: {cpu: 1}}]}")
_QUOTA = manifest("ResourceQuota", "team", "spec: {hard: {limits.cpu: 1}}")
_LIMITED = "resources: {limits: {cpu: 1}}"
_INIT = "initContainers: [{name: wait, image: 'wait:1'}]"
_VAULT = "secretStoreRef: {name: vault}"
_EXTERNAL = manifest("ExternalSecret", "db", f"spec: {{{_VAULT}, data: [{{secretKey: password}}]}}")
_MOUNT = "volumeMounts: [{name: data, mountPath: %s}]"
_EMPTY = "volumes: [{name: data, emptyDir: {}}]"
_MYSQL = "image: 'mysql:8.0'"
_TERM = f"[{{topologyKey: zone, labelSelector: {_pods('cache')}}}]"
_AFFINITY = f"affinity: {{%s: {{requiredDuringSchedulingIgnoredDuringExecution: {_TERM}}}}}"
_BOUND = manifest("ServiceAccount", "web") + manifest(
    "RoleBinding", "web", "roleRef: {kind: Role, name: web}\nsubjects: [{kind: ServiceAccount, name: web}]"
)
_READS = "rules: [{apiGroups: [''], resources: [secrets], verbs: [get], %s}]"
_MONITOR = f"spec: {{selector: {_pods('web')}, %s: [{{port: %s}}]}}"

_SCRAPED = _SERVED + manifest("ServiceMonitor", "web", _MONITOR % ("endpoints", "web"), labels="team: a")
_PROMETHEUS = manifest("Prometheus", "main", "spec: {serviceMonitorSelector: {matchLabels: {team: %s}}}", "watch")
_FROM = "ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %s}}}]}]"
_OUT = manifest(
    "NetworkPolicy",
    "out",
    "spec: {podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}, egress: [{ports: [%s]}]}",
    "watch",
)
_BROKER = manifest("RabbitmqCluster", "broker", "spec: {%s}")
_APART = _AFFINITY.replace("app: cache", "app.kubernetes.io/name: %s") % ("podAntiAffinity", "%s")
_STORED = "prometheusSpec: {storageSpec: {volumeClaimTemplate: {spec: {storageClassName: %s}}}}"
_STACK = _application("stack", f'chart: stack, helm: {{values: "{_STORED}"}}')
_ASKING = workload("seed", "command: [sh, -c, 'mysql -h %s -e quit']", kind="Job") + _DB
_ADDRESSED = manifest("Secret", "db", "stringData: {DB_HOST: %s.shop.svc}") + _DB

# Rule, severity, words of the message, and the manifests.
MISTAKES = [
    ("build-failed", "error", "Helm template", manifest("ConfigMap", "{{ .Release.Name }}")),
    ("manifest-refused", "error", "not valid YAML", _WEB + "---\nkind: Secret\n data: {"),
    ("object-duplicated", "error", "a second Deployment shop/web", _WEB + _THREE),
    (
        "pod-refused",
        "error",
        "more than the default limit of 250m",
        _DEFAULTS + workload("web", "resources: {requests: {cpu: 600m}}"),
    ),
    ("pod-refused", "error", "above the maximum of 1", _DEFAULTS + workload("web", "resources: {limits: {cpu: 2}}")),
    (
        "root-refused",
        "error",
        "runAsUser: 0",
        workload("web", "securityContext: {runAsUser: 0}", "securityContext: {runAsNonRoot: true}"),
    ),
    ("container-privileged", "warning", "privileged", workload("web", "securityContext: {privileged: true}")),
    ("quota-exceeded", "error", "init container wait sets none", _QUOTA + workload("web", _LIMITED, _INIT)),
    ("quota-exceeded", "error", "1.2 times", _QUOTA + _DEFAULTS + workload("web", spec="replicas: 5")),
    ("quota-exceeded", "warning", "no room for the extra pod", _QUOTA + workload("web", _LIMITED)),
    ("quota-exceeded", "error", "pods: 2", manifest("ResourceQuota", "team", "spec: {hard: {pods: 2}}") + _THREE),
    ("service-without-pods", "error", "app=web", service("web") + manifest("ServiceMonitor", "web")),
    (
        "address-taken",
        "error",
        "nodePort 30080",
        "".join(workload(n) + service(n, "port: 8080, nodePort: 30080") for n in "ab"),
    ),
    ("address-taken", "warning", "shop.example/", _SERVED + _ingress("a", "number: 80") + _ingress("b", "number: 80")),
    ("selects-job", "warning", "Job shop/migrate get a share", _SERVED + _JOB),
    ("selects-job", "warning", "count as available", _THREE + _JOB + _budget("web", "minAvailable: 1")),
    (
        "backend-missing",
        "warning",
        "Service cart",
        manifest("HTTPRoute", "a", "spec: {rules: [{backendRefs: [{name: cart}]}]}"),
    ),
    ("route-not-accepted", "error", "the name https", gateway() + route("name: edge, sectionName: https")),
    (
        "reference-grant-missing",
        "error",
        "use Service web",
        _SERVED + gateway(namespace="infra") + route(backend="name: web, namespace: shop, port: 80", namespace="infra"),
    ),
    (
        "variable-not-text",
        "error",
        "not valid UTF-8",
        manifest("Secret", "a", "data: {KEY: n/5B}") + workload("web", "envFrom: [{secretRef: {name: a}}]"),
    ),
    (
        "monitor-without-target",
        "warning",
        "no Service",
        _DB + manifest("ServiceMonitor", "a", _MONITOR % ("endpoints", "web")),
    ),
    (
        "headless-service-missing",
        "warning",
        "Service peers",
        workload("db", kind="StatefulSet", spec="replicas: 3, serviceName: peers"),
    ),
    ("backend-port-unknown", "error", "no port 8080, only 80 (web)", _SERVED + _ingress("a", "number: 8080")),
    (
        "broker-too-old-for-operator",
        "error",
        "rabbitmq:3.12 lacks the path",
        manifest("RabbitmqCluster", "broker", "spec: {image: 'rabbitmq:3.12'}"),
    ),
    ("probe-port-unknown", "error", "no port named htp", workload("web", "readinessProbe: {httpGet: {port: htp}}")),
    (
        "monitor-port-unknown",
        "error",
        "no port named http",
        _SERVED + manifest("ServiceMonitor", "a", _MONITOR % ("endpoints", "http")),
    ),
    (
        "monitor-port-unknown",
        "error",
        "no port named web",
        _WEB + manifest("PodMonitor", "a", _MONITOR % ("podMetricsEndpoints", "web")),
    ),
    ("port-undeclared", "warning", "port 80, only 8080", _WEB + service("web", "port: 80")),
    ("port-undeclared", "warning", "for TCP, not UDP", _WEB + service("web", "port: 8080, protocol: UDP")),
    ("port-undeclared", "warning", "livenessProbe", workload("web", "livenessProbe: {tcpSocket: {port: 80}}")),
    ("key-missing", "error", "did you mean password?", workload("web", _key("passwd")) + _EXTERNAL),
    (
        "key-missing",
        "error",
        "no key b.conf",
        manifest("ConfigMap", "a", "data: {a.conf: x}")
        + workload(
            "web",
            "volumeMounts: [{name: a, mountPath: /a}]",
            pod="volumes: [{name: a, configMap: {name: a, items: [{key: b.conf}]}}]",
        ),
    ),
    (
        "reference-missing",
        "warning",
        "in namespace other",
        workload("web", _key("a")) + manifest("Secret", "db", namespace="other"),
    ),
    ("namespace-missing", "warning", "namespace shop", manifest("Namespace", "shops", namespace="") + _WEB),
    ("namespace-omitted", "warning", "no namespace", _SERVED + _DB + manifest("ConfigMap", "a", namespace="")),
    ("resource-missing", "note", "SecretStore vault", _EXTERNAL),
    (
        "resource-missing",
        "error",
        "in namespace other",
        _EXTERNAL + manifest("SecretStore", "vault", namespace="other"),
    ),
    (
        "resource-missing",
        "error",
        "acme is a ClusterIssuer",
        manifest("Certificate", "a", "spec: {issuerRef: {name: acme}}")
        + manifest("ClusterIssuer", "acme", namespace=""),
    ),
    ("secret-owned-twice", "error", "also written", _EXTERNAL + manifest("Secret", "db", "stringData: {a: b}")),
    (
        "application-not-permitted",
        "error",
        "namespace live",
        _application("a", "path: a", "team")
        + manifest("AppProject", "team", "spec: {sourceRepos: ['*'], destinations: [{namespace: 'team-*'}]}"),
    ),
    (
        "applications-overlap",
        "warning",
        "same place",
        _application("a", "path: k8s") + _application("b", "path: ./k8s/, directory: {recurse: true}"),
    ),
    (
        "applications-overlap",
        "warning",
        "also k8s/b",
        _application("a", "path: k8s, directory: {recurse: true}") + _application("b", "path: k8s/b"),
    ),
    ("deny-all-voided", "error", "from everything", _WEB + _DENY + _policy("open", "", "ingress: [{}]")),
    (
        "deny-all-voided",
        "warning",
        "every pod of the namespace",
        _WEB + _DENY + _policy("open", "", "ingress: [{from: [{podSelector: {}}]}]"),
    ),
    ("peer-without-pods", "warning", "peer app=wep", _WEB + _DB + _ingress_from("wep", 8080)),
    ("policy-one-sided", "warning", "the ingress of db", _WEB + _DB + _DENY + _TO_DB),
    ("server-unreachable", "warning", "nobody on port 8080", _WEB + _DB + _ingress_from("web", 80)),
    (
        "policy-rules-ignored",
        "warning",
        "lacks Egress",
        _WEB + _policy("a", "web", "policyTypes: [Ingress], egress: [{}]"),
    ),
    ("host-blocked", "error", "ingress of Deployment shop/db on port 8080", _CLIENT + _ingress_from("web", 80)),
    ("host-blocked", "error", "its egress", _CLIENT + _DNS),
    ("host-blocked", "warning", "leave the cluster", workload("web", _env("PAY_URL", "https://pay.example")) + _DNS),
    ("dns-blocked", "error", "db does not resolve", _CLIENT + _TO_DB),
    ("dns-blocked", "warning", "only over TCP", _WEB + _policy("dns", "", "egress: [{ports: [{port: 53}]}]")),
    ("host-without-service", "warning", "no Service dbs", workload("web", _env("DB_HOST", "dbs")) + _DB),
    (
        "host-without-service",
        "warning",
        "but shop has",
        _DB + manifest("ConfigMap", "a", "data: {a.conf: 'server db.shops.svc;'}"),
    ),
    ("host-port-unknown", "warning", "has port 80", workload("web", _env("DB_URL", "http://db:8080/")) + _DB),
    ("drain-blocked", "error", "over the pods of Job", _THREE + _JOB + _budget("web", "maxUnavailable: 1")),
    ("drain-blocked", "error", "its only pod", _WEB + _JOB + _budget("web", "minAvailable: 1")),
    (
        "drain-blocked",
        "error",
        "two PDBs",
        _THREE + _budget("a", "minAvailable: 1") + _budget("b", "minAvailable: 1"),
    ),
    (
        "autoscalers-overlap",
        "error",
        "scales Deployment web, too",
        workload("web", _LIMITED) + _scaler("a") + _scaler("b"),
    ),
    ("affinity-without-pods", "error", "stay Pending", workload("web", pod=_AFFINITY % "podAffinity")),
    ("affinity-without-pods", "warning", "no effect", workload("web", pod=_AFFINITY % "podAntiAffinity")),
    (
        "rollout-stops-all",
        "warning",
        "its only pod",
        service("web") + workload("web", spec="strategy: {rollingUpdate: {maxUnavailable: 1}}"),
    ),
    (
        "liveness-before-start",
        "warning",
        "after about 6 s",
        workload("web", "livenessProbe: {periodSeconds: 2}, readinessProbe: {initialDelaySeconds: 60}"),
    ),
    (
        "probe-creates-erlang-cookie",
        "warning",
        "readinessProbe runs rabbitmq-diagnostics as root, 0 s after",
        workload("broker", "image: 'rabbitmq:3.12', readinessProbe: {exec: {command: [rabbitmq-diagnostics, ping]}}"),
    ),
    (
        "variable-not-expanded",
        "warning",
        "defined after it",
        workload("web", "env: [{name: A, value: $(B)}, {name: B, value: b}]"),
    ),
    (
        "variable-not-expanded",
        "warning",
        "only literal",
        workload("web", _key("a") + ", livenessProbe: {exec: {command: [$(A)]}}"),
    ),
    (
        "data-not-persistent",
        "warning",
        "MySQL in /var/lib/mysql is on emptyDir",
        workload("db", f"{_MYSQL}, {_MOUNT % '/var/lib/mysql'}", _EMPTY),
    ),
    (
        "data-not-persistent",
        "warning",
        "PostgreSQL in /var/lib/postgresql/data is on no volume",
        workload("db", "image: 'postgres:17'"),
    ),
    (
        "data-directory-not-empty",
        "warning",
        "a PVC is mounted directly at /var/lib/mysql",
        workload(
            "db",
            f"image: 'mysql:5.7', {_MOUNT % '/var/lib/mysql'}",
            "volumes: [{name: data, persistentVolumeClaim: {claimName: db}}]",
        ),
    ),
    ("database-replicas-diverge", "warning", "2 replicas of MySQL", workload("db", _MYSQL, spec="replicas: 2")),
    (
        "bucket-public",
        "warning",
        "read bucket bills",
        workload("a", "args: ['mc anonymous set download store/bills']", kind="Job"),
    ),
    ("password-literal", "warning", "DB_PASSWORD", workload("web", _env("DB_PASSWORD", "sesame"))),
    (
        "password-literal",
        "warning",
        "BROKER",
        manifest("ConfigMap", "a", "data: {BROKER: 'amqp://web:sesame@mq.example'}"),
    ),
    ("placeholder-value", "warning", "key looks like", manifest("Secret", "a", "stringData: {key: change-me-sesame}")),
    ("binding-without-pods", "warning", "no pod runs as", _WEB + _BOUND),
    ("role-too-wide", "warning", "read every Secret", _BOUND + manifest("Role", "web", _READS % "")),
    ("monitor-not-selected", "warning", "asks for team=b", _SCRAPED + _PROMETHEUS % "b"),
    ("monitor-blocked", "warning", "in to port 8080", _SCRAPED + _PROMETHEUS % "a" + _policy("in", "web", _FROM % "x")),
    ("monitor-blocked", "warning", "out to port 8080", _SCRAPED + _PROMETHEUS % "a" + _OUT % "{port: 443}"),
    ("monitor-blocked", "warning", "the API server", _SCRAPED + _PROMETHEUS % "a" + _OUT % "{port: 8080}"),
    ("storage-class-empty", "warning", "is empty", _BROKER % "persistence: {storageClassName: ''}"),
    ("storage-class-empty", "warning", "prometheusSpec.storageSpec", _STACK % "''"),
    ("affinity-without-pods", "warning", "may share a node", _BROKER % f"replicas: 3, {_APART % 'rabbitmq'}"),
    ("host-without-service", "warning", "its command names dv", _ASKING % "dv"),
    ("host-without-service", "warning", "DB_HOST names dv.shop.svc", _ADDRESSED % "dv"),
]

# Manifests that are close to a mistake above and have none.
CORRECT = {
    "the apex of a traffic split": _SERVED + service("all") + manifest("TrafficSplit", "all", "spec: {service: all}"),
    "scraped through policies": _SCRAPED
    + _PROMETHEUS % "a"
    + _policy("in", "web", _FROM % "watch")
    + _OUT % "{port: 443}, {port: 8080}",
    "a broker's class and affinity": _BROKER
    % f"replicas: 3, persistence: {{storageClassName: fast}}, {_APART % 'broker'}",
    "a class in Helm values": _STACK % "fast",
    "a client's host in a command": _ASKING % "db",
    "request from a LimitRange": _DEFAULTS + _WEB + _scaler("web"),
    "quota met by a LimitRange": _QUOTA + _DEFAULTS + workload("web", pod=_INIT),
    "pods of a Rollout": service("web") + workload("web", kind="Rollout"),
    "pods of an operator": service("prometheus") + manifest("Prometheus", "main"),
    "one pod of a StatefulSet": workload("db", kind="StatefulSet")
    + manifest("Service", "first", "spec: {selector: {statefulset.kubernetes.io/pod-name: db-0}}"),
    "port set by a variable": workload("web", _env("PORT", "9000")) + service("web", "port: 9000"),
    "allowed connection": _CLIENT + _DNS + _TO_DB + _ingress_from("web", 8080),
    "key of an ExternalSecret": workload("web", _key("password")) + _EXTERNAL + manifest("SecretStore", "vault"),
    "host of another deployment": workload("web", _env("TRACES_URL", "http://collector.tracing.svc:4318")),
    "Redis as a cache": workload("cache", "image: 'redis:7'"),
    "password from a file": workload("web", _env("DB_PASSWORD_FILE", "/run/password")),
    "slow start with a startup probe": workload(
        "web",
        "startupProbe: {failureThreshold: 30}, readinessProbe: {initialDelaySeconds: 60}",
    ),
    "one Secret by name": workload("web", pod="serviceAccountName: web")
    + _BOUND
    + manifest("Role", "web", _READS % "resourceNames: [a]"),
}
