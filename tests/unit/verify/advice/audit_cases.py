"""What the advice of the audit's rules asks for, in each of their examples in ``MISTAKES`` and in some more."""

from __future__ import annotations

from tests.unit.samples.audit_mistakes import MISTAKES, grant, manifest, service, workload
from tests.unit.verify.advice.following import Case, Ways
from tests.unit.verify.advice.workloads import (
    ON_PVC,
    PVC,
    RECREATE,
    SECRET,
    TO_PVC,
    TO_RECREATE,
    env,
    from_secret,
    headless,
    hpa,
    in_container,
    in_pod,
    mount,
    pdb,
    policy,
)

_OTHER_LABELS = "labels: {app: web}}, spec: {containers: [{name: main, image: 'migrate ==> labels: {app: job}}, spec: {containers: [{name: main, image: 'migrate"  # noqa: E501
_TO_DNS = "+ " + policy(
    "to-dns", "", "policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}, {port: 53}]}]"
)
_FROM_WEB = "ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 8080}]}]"
_CPU = "resources: {limits: {cpu: 100m}}"
_DECLARE, _CORRECT = "If the application listens there, declare it", "Only if it does not, correct"


def _declare(port: str) -> str:
    return f"containerPort: 8080}} => containerPort: 8080}}, {{containerPort: {port}}}"


def _egress(to: str) -> str:
    return "+ " + policy("more", "web", f"policyTypes: [Egress], egress: [{to}]")


# By rule, and by the words that tell its examples apart.
_WAYS: dict[tuple[str, str], Ways] = {
    ("build-failed", "Helm template"): {"output of 'helm template'": "{{ .Release.Name }} => shop"},
    ("manifest-refused", "not valid YAML"): {"Correct the reported field": "---\nkind: Secret\n data: { => "},
    ("object-duplicated", "a second Deployment shop/web"): {"remove one of them": "- Deployment web"},
    ("pod-refused", "more than the default limit of 250m"): {
        "Set the reported securityContext or resources fields": "{cpu: 600m} => {cpu: 600m}, limits: {cpu: 600m}",
        "relax … LimitRange": "250m => 600m",
    },
    ("pod-refused", "above the maximum of 1"): {"resources fields": "cpu: 2 => cpu: 1", "relax": "cpu: 1 => cpu: 2"},
    ("root-refused", "runAsUser: 0"): {
        "runAsUser to a UID other than 0": "runAsUser: 0 => runAsUser: 1000",
        "runAsNonRoot: false for this container": "runAsUser: 0 => runAsUser: 0, runAsNonRoot: false",
    },
    ("container-privileged", "privileged"): {
        "Remove the setting … capabilities.add": "privileged: true => capabilities: {add: [NET_BIND_SERVICE]}"
    },
    ("quota-exceeded", "init container wait sets none"): {
        "Raise spec.hard … set the containers' resources": (
            f"'wait:1' => 'wait:1', {_CPU}",
            "limits.cpu: 1 => limits.cpu: 2",
        )
    },
    ("quota-exceeded", "1.2 times"): {"Raise spec.hard": "limits.cpu: 1 => limits.cpu: 2", "lower": in_container(_CPU)},
    ("quota-exceeded", "no room for the extra pod"): {
        "Raise spec.hard": "limits.cpu: 1 => limits.cpu: 2",
        "lower": "{cpu: 1} => {cpu: 500m}",
    },
    ("quota-exceeded", "pods: 2"): {"Raise spec.hard": "pods: 2 => pods: 4"},
    ("service-without-pods", "app=web"): {"keep both in one namespace": f"+ {workload('web')}"},
    ("address-taken", "nodePort 30080"): {"its own nodePort": "30080 => 30081", "omit": ", nodePort: 30080 => "},
    ("address-taken", "shop.example/"): {"its own host": "shop.example => b.example", "or path": "path: / => path: /b"},
    ("selects-job", "Job shop/migrate get a share"): {"labels that the selector does not match": _OTHER_LABELS},
    ("selects-job", "count as available"): {"labels that the selector does not match": _OTHER_LABELS},
    ("backend-missing", "Service cart"): {"a Service in the route's own": f"+ {workload('cart')}{service('cart')}"},
    ("route-not-accepted", "the name https"): {"Set sectionName": "https => http", "omit": ", sectionName: https => "},
    ("reference-grant-missing", "use Service web"): {"Add a ReferenceGrant": f"+ {grant()}"},
    ("variable-not-text", "not valid UTF-8"): {"in stringData": "data: {KEY: n/5B} => stringData: {KEY: 9ffe41}"},
    ("monitor-without-target", "no Service"): {"Match the Service's metadata.labels": "{app: web} => {app: db}"},
    ("headless-service-missing", "Service peers"): {"clusterIP: None": f"+ {headless('peers', 'db')}"},
    ("backend-port-unknown", "no port 8080, only 80 (web)"): {
        "spec.ports[].port": "number: 8080 => number: 80",
        "or its name": "number: 8080 => name: web",
    },
    ("broker-too-old-for-operator", "rabbitmq:3.12 lacks the path"): {
        'rabbitmq.com/legacy-startup-probe: "true"': (
            "labels: {} => annotations: {rabbitmq.com/legacy-startup-probe: 'true'}"
        )
    },
    ("probe-port-unknown", "no port named htp"): {"a name in": "htp} => http}", "the port number": "htp} => 8080}"},
    ("monitor-port-unknown", "no port named http"): {"name of the Service's port": "port: http => port: web"},
    ("monitor-port-unknown", "no port named web"): {"PodMonitor, the container's": "port: web => port: http"},
    ("port-undeclared", "port 80, only 8080"): {_DECLARE: _declare("80"), _CORRECT: "port: 80} => port: 8080}"},
    ("port-undeclared", "for TCP, not UDP"): {_DECLARE: _declare("8080, protocol: UDP"), _CORRECT: "UDP => TCP"},
    ("port-undeclared", "livenessProbe"): {_DECLARE: _declare("80"), _CORRECT: "port: 80} => port: 8080}"},
    ("key-missing", "did you mean password?"): {
        "Correct the key": "passwd => password",
        "add it to the object": "{secretKey: password} => {secretKey: password}, {secretKey: passwd}",
        "optional: true": "passwd => passwd, optional: true",
    },
    ("key-missing", "no key b.conf"): {
        "Correct the key": "b.conf => a.conf",
        "optional": "items: => optional: true, items:",
    },
    ("reference-missing", "in namespace other"): {
        "Add the object to the same namespace": f"+ {SECRET.replace('password', 'a')}"
    },
    ("namespace-missing", "namespace shop"): {
        "Correct metadata.namespace": "'shop' => 'shops'",
        "add a Namespace": f"+ {manifest('Namespace', 'shop', namespace='')}",
    },
    ("namespace-omitted", "no namespace"): {"Set metadata.namespace": "namespace: '' => namespace: shop"},
    ("resource-missing", "SecretStore vault"): {"Add it to that namespace": f"+ {manifest('SecretStore', 'vault')}"},
    ("resource-missing", "in namespace other"): {
        "Add it to that namespace": f"+ {manifest('SecretStore', 'vault')}",
        "cluster-scoped kind and set `kind`": (
            "kind: SecretStore => kind: ClusterSecretStore",
            "'other' => ''",
            "{name: vault} => {name: vault, kind: ClusterSecretStore}",
        ),
    },
    ("resource-missing", "acme is a ClusterIssuer"): {
        "set `kind`": "{name: acme} => {name: acme, kind: ClusterIssuer}"
    },
    ("secret-owned-twice", "also written"): {
        "Keep one source": "- Secret db",
        "target.creationPolicy: Merge": "secretStoreRef => target: {creationPolicy: Merge}, secretStoreRef",
    },
    ("application-not-permitted", "namespace live"): {"destinations": "'team-*'} => 'team-*'}, {namespace: live}"},
    ("applications-overlap", "same place"): {"its own path": "./k8s/ => other"},
    ("applications-overlap", "also k8s/b"): {
        "its own path": "k8s/b => b",
        "directory.exclude": "recurse: true => recurse: true, exclude: 'b/*'",
    },
    ("deny-all-voided", "from everything"): {
        "Remove the rule": "- NetworkPolicy open",
        "limit it to the pods and ports": f"ingress: [{{}}] => {_FROM_WEB}",
    },
    ("deny-all-voided", "every pod of the namespace"): {
        "Remove the rule": "- NetworkPolicy open",
        "limit it to the pods and ports": f"ingress: [{{from: [{{podSelector: {{}}}}]}}] => {_FROM_WEB}",
    },
    ("peer-without-pods", "peer app=wep"): {"the labels that the pods have": "wep => web"},
    ("policy-one-sided", "the ingress of db"): {"the matching rule … other end": f"+ {policy('in', 'db', _FROM_WEB)}"},
    ("server-unreachable", "nobody on port 8080"): {"with the container's port": "{port: 80} => {port: 8080}"},
    ("policy-rules-ignored", "lacks Egress"): {"Add the direction": "[Ingress] => [Ingress, Egress]"},
    ("host-blocked", "ingress of Deployment shop/db on port 8080"): {"container's port": "{port: 80} => {port: 8080}"},
    ("host-blocked", "its egress"): {"Allow the client's egress": _egress("{ports: [{port: 8080}]}")},
    ("host-blocked", "leave the cluster"): {"Allow the client's egress": _egress("{ports: [{port: 443}]}")},
    ("dns-blocked", "db does not resolve"): {"port 53, UDP and TCP": _TO_DNS},
    ("dns-blocked", "only over TCP"): {"port 53, UDP and TCP": _TO_DNS},
    ("host-without-service", "no Service dbs"): {"Use the Service's name": "'dbs' => 'db'"},
    ("host-without-service", "but shop has"): {"NAME.NAMESPACE": "db.shops => db.shop"},
    ("host-without-service", "its command names dv"): {"Use the Service's name": "-h dv => -h db"},
    ("host-without-service", "DB_HOST names dv.shop.svc"): {"Use the Service's name": "dv.shop => db.shop"},
    ("host-port-unknown", "has port 80"): {
        "Use the Service's port": "db:8080 => db:80",
        "add that port to the Service": "targetPort: 8080} => targetPort: 8080}, {name: more, port: 8080}",
    },
    ("drain-blocked", "over the pods of Job"): {"pods of Job shop/migrate labels that the PDB does not": _OTHER_LABELS},
    ("drain-blocked", "its only pod"): {
        "pods of Job shop/migrate labels … maxUnavailable: 1, and no minAvailable": (
            _OTHER_LABELS,
            "minAvailable => maxUnavailable",
        )
    },
    ("drain-blocked", "two PDBs"): {"only one PodDisruptionBudget": "- PodDisruptionBudget b"},
    ("autoscalers-overlap", "scales Deployment web, too"): {"Keep one HPA": "- HorizontalPodAutoscaler b"},
    ("affinity-without-pods", "stay Pending"): {"labels that the intended pods have": "app: cache => app: web"},
    ("affinity-without-pods", "no effect"): {"intended pods … a node for each pod": "app: cache => app: web"},
    ("affinity-without-pods", "may share a node"): {"intended pods": "name: rabbitmq => name: broker"},
    ("rollout-stops-all", "its only pod"): {"maxUnavailable: 0": "maxUnavailable: 1 => maxUnavailable: 0"},
    ("liveness-before-start", "after about 6 s"): {
        "Add a startupProbe": in_container("startupProbe: {periodSeconds: 10, failureThreshold: 30}")
    },
    ("probe-creates-erlang-cookie", "readinessProbe runs rabbitmq-diagnostics as root, 0 s after"): {
        "runAsUser: 999 (with fsGroup: 999": in_pod("securityContext: {runAsUser: 999, fsGroup: 999}"),
        "a tcpSocket probe on the AMQP port": (
            "exec: {command: [rabbitmq-diagnostics, ping]} => tcpSocket: {port: 5672}",
            "8080 => 5672",
        ),
    },
    ("variable-not-expanded", "defined after it"): {
        "Define the variable earlier": "{name: A, value: $(B)}, {name: B, value: b} => {name: B, value: b}, {name: A, value: $(B)}"  # noqa: E501
    },
    ("variable-not-expanded", "only literal"): {"let a shell expand it": "[$(A)] => [sh, -c, '\"$A\"']"},
    ("data-not-persistent", "MySQL in /var/lib/mysql is on emptyDir"): {
        f"PersistentVolumeClaim at /var/lib/mysql. … dump it first … {RECREATE}": (*TO_PVC, TO_RECREATE)
    },
    ("data-not-persistent", "PostgreSQL in /var/lib/postgresql/data is on no volume"): {
        f"at /var/lib/postgresql/data. Set PGDATA to /var/lib/postgresql/data/pgdata. … {RECREATE}": (
            in_container(f"{mount('/var/lib/postgresql/data')}, {env(PGDATA='/var/lib/postgresql/data/pgdata')}"),
            in_pod(ON_PVC),
            TO_RECREATE,
            f"+ {PVC}",
        )
    },
    ("data-directory-not-empty", "a PVC is mounted directly at /var/lib/mysql"): {
        "If the PVC is new … subPath: data … already has data, that would hide it": "/mysql} => /mysql, subPath: data}"
    },
    ("database-replicas-diverge", "2 replicas of MySQL"): {"Dump each … replicas to 1": "replicas: 2 => replicas: 1"},
    ("bucket-public", "read bucket bills"): {"Remove the command": "mc anonymous set download => mc mb"},
    ("password-literal", "DB_PASSWORD"): {
        "from a Secret with valueFrom.secretKeyRef": (
            f"{{name: DB_PASSWORD, value: 'sesame'}} => {from_secret('DB_PASSWORD')}",
            f"+ {SECRET}",
        )
    },
    ("password-literal", "BROKER"): {"from a Secret": ("web:sesame@ => ", f"+ {SECRET}")},
    ("placeholder-value", "key looks like"): {"Set the real value": "change-me-sesame => sesame"},
    ("binding-without-pods", "no pod runs as"): {
        "Set serviceAccountName": in_pod("serviceAccountName: web"),
        "remove the binding": "- RoleBinding web",
    },
    ("role-too-wide", "read every Secret"): {
        "Remove the rule": "[{apiGroups: [''], resources: [secrets], verbs: [get], }] => []",
        "resourceNames": "[get],  => [get], resourceNames: [a]",
    },
    ("monitor-not-selected", "asks for team=b"): {"Add the labels that the selector requires": "team: a => team: b"},
    ("monitor-blocked", "in to port 8080"): {"ingress from Prometheus' namespace": "name: x => name: watch"},
    ("monitor-blocked", "out to port 8080"): {"its egress there": "{port: 443} => {port: 443}, {port: 8080}"},
    ("monitor-blocked", "the API server"): {"to the API server": "[{port: 8080}] => [{port: 443}, {port: 8080}]"},
    ("storage-class-empty", "is empty"): {
        "Remove storageClassName": "storageClassName: '' => ",
        "an existing one … already Bound": "storageClassName: '' => storageClassName: fast",
    },
    ("storage-class-empty", "prometheusSpec.storageSpec"): {"Remove storageClassName": "storageClassName: '' => "},
}

_WEB, _THREE = workload("web"), workload("web", spec="replicas: 3")
_BINDING = manifest("RoleBinding", "web", "roleRef: {kind: Role, name: reder}\nsubjects: []")
AUDIT_CASES = (
    *(Case(rule, words, text, _WAYS.get((rule, words), {})) for rule, _, words, text in MISTAKES),
    Case(
        "api-not-served",
        "a PDB",
        _THREE + pdb("minAvailable: 1").replace("policy/v1", "policy/v1beta1"),
        {"Change apiVersion": "v1beta1 => v1"},
    ),
    Case(
        "service-without-pods",
        "a misspelt label",
        _WEB + service("wep"),
        {"Set spec.selector to the labels": "selector: {app: wep} => selector: {app: web}"},
    ),
    Case(
        "service-port-unknown",
        "a misspelt name",
        _WEB + service("web", "port: 80, targetPort: htpp"),
        {"a name in": "htpp => http", "the port number": "htpp => 8080"},
    ),
    Case(
        "port-undeclared",
        "a health port that both probes use",
        workload("web", "livenessProbe: {httpGet: {port: 9440}}, readinessProbe: {httpGet: {port: 9440}}"),
        {_DECLARE: _declare("9440")},
    ),
    Case(
        "autoscaler-without-target",
        "a target with spec.replicas",
        workload("web", _CPU, spec="replicas: 2") + hpa(2, "wep"),
        {"Set scaleTargetRef … remove the workload's spec.replicas": ("wep => web", "replicas: 2} => }")},
    ),
    Case(
        "metric-without-request",
        "CPU",
        _WEB + hpa(2),
        {"resources.requests": in_container("resources: {requests: {cpu: 1}}")},
    ),
    Case(
        "replicas-reset",
        "under an HPA",
        workload("web", _CPU, spec="replicas: 2") + hpa(2),
        {"Remove spec.replicas": "replicas: 2} => }"},
    ),
    Case(
        "budget-without-pods",
        "meant for three pods",
        _THREE + pdb("minAvailable: 1", "wep"),
        {"Set the PDB's spec.selector": "app: wep => app: web"},
    ),
    Case(
        "budget-without-pods",
        "meant for one pod",
        _WEB + pdb("minAvailable: 1", "wep"),
        {"spec.selector … use maxUnavailable: 1 instead": ("app: wep => app: web", "minAvailable => maxUnavailable")},
    ),
    Case(
        "shared-pods",
        "one label",
        _WEB + workload("worker", app="web"),
        {
            "a distinguishing label … of each": lambda text: text.replace(
                "{app: web}", "{app: web, part: a}", 2
            ).replace("{app: web}", "{app: web, part: b}")
        },
    ),
    Case(
        "image-not-pinned",
        "latest",
        workload("web", "image: web"),
        {"the tag": "image: web => image: 'web:1'", "the digest": "image: web => image: 'web@sha256:00'"},
    ),
    Case(
        "role-missing", "a misspelt name", manifest("Role", "reader") + _BINDING, {"Correct roleRef": "reder => reader"}
    ),
    Case(
        "secret-in-manifest",
        "a password",
        manifest("Secret", "db", "stringData: {password: sesame}"),
        {"Replace it with an ExternalSecret": ("- Secret db", f"+ {SECRET}")},
    ),
    Case(
        "policy-without-pods", "a misspelt label", _WEB + policy("in", "wep", _FROM_WEB), {"podSelector": "wep => web"}
    ),
)
