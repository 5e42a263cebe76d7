"""Renders the whole tree: file → text. Common objects go into the base, the rest into each environment's overlay."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.cluster.builders import Object, kubernetes_object
from sim.documented.render.kustomize.buckets import bucket_setup_objects
from sim.documented.render.kustomize.entry import ingress_objects, solver_policy
from sim.documented.render.kustomize.gitops import applications
from sim.documented.render.kustomize.layout import Layout
from sim.documented.render.kustomize.messaging import broker_alias, broker_objects
from sim.documented.render.kustomize.monitoring import board_objects, monitoring_objects
from sim.documented.render.kustomize.overlay import overlay_files
from sim.documented.render.kustomize.own_programs import host_name_services
from sim.documented.render.kustomize.services import (
    GLOBAL_CONFIG,
    environment_of,
    service_account,
    service_objects,
    service_secret,
    shared_environment,
)
from sim.documented.render.kustomize.stores import (
    cache_objects,
    database_objects,
    database_secret,
    init_config_map,
    object_store_objects,
    store_secrets,
)
from sim.documented.render.policies import manifest
from sim.documented.render.yaml_text import yaml_documents
from sim.policies.objects import NetworkPolicy
from sim.topology.model import Topology
from sim.topology.plan.model import Plan, ServerSpec

Files = dict[str, Sequence[Any]]
_KUSTOMIZATION = "kustomization.yaml"
_VAULT_PATH = "sim.local/vault-path"
_CREDENTIALS = "secrets/secrets-template.yaml"


def kustomize_tree(plans: Sequence[Plan], topology: Topology, repository: str) -> Mapping[str, str]:
    """Returns the tree's files by their paths.

    ``plans``: one for each environment. They differ in what an overlay patches, so any one gives the base.
    """
    layout = Layout.of(topology)
    plan = plans[0]
    base_namespace = next(
        (namespace.name for namespace in topology.namespaces if namespace.role == "main"), topology.name
    )
    policies = {}
    for of_environment in plans:
        own = [_without_main(policy, of_environment) for policy in of_environment.policies]
        policies[of_environment.environment] = own
    common = policies[plan.environment]
    for own in policies.values():
        common = [policy for policy in common if policy in own]
    tree: dict[str, Files] = {layout.base: _base(plan, topology, base_namespace)}
    tree[layout.manifests["messaging"]] = _with_kustomization({"rabbitmq-cluster.yaml": broker_objects(plan, topology)})
    tree[layout.manifests["monitoring"]] = _with_kustomization(
        {"prometheus-stack.yaml": monitoring_objects(plan, topology), "grafana-boards.yaml": board_objects(topology)}
    )
    tree[layout.manifests["security"]] = _with_kustomization(_security(plan, topology, common))
    for planned in plans:
        own = [policy for policy in policies[planned.environment] if policy not in common]
        tree[layout.overlays[planned.environment]] = overlay_files(planned, topology, layout, base_namespace, own)
    if found := applications(topology, repository, layout.overlays):
        # Each environment needs a cluster of its own, and so a file for that cluster's Argo CD.
        own_files = {
            f"{sync.environment}/application.yaml": [application]
            for sync, application in zip(topology.gitops, found, strict=True)
        }
        tree[layout.manifests["argocd"]] = {"applications.yaml": found, **own_files}
    tree[layout.base][_CREDENTIALS] = _credentials(tree)
    return {
        f"{folder}/{name}": yaml_documents(objects) for folder, files in tree.items() for name, objects in files.items()
    }


def _credentials(tree: Mapping[str, Files]) -> list[Object]:
    """A template of the vault's entries, without values: to be filled in outside of Git, and never applied."""
    contents = (content for files in tree.values() for content in files.values())
    objects = [body for content in contents for body in content if isinstance(body, dict)]
    data = [entry for body in objects if body.get("kind") == "ExternalSecret" for entry in body["spec"]["data"]]
    entries: dict[str, dict[str, str]] = {}
    for path, name in sorted((entry["remoteRef"]["key"], entry["remoteRef"]["property"]) for entry in data):
        entries.setdefault(path, {})[name] = ""
    return [
        {
            **kubernetes_object("Secret", "v1", "", stringData=properties),
            "metadata": {"name": path.replace("/", "-"), "annotations": {_VAULT_PATH: path}},
        }
        for path, properties in entries.items()
    ]


def _with_kustomization(files: Files) -> Files:
    kept = {name: objects for name, objects in files.items() if objects}
    kustomization = {
        "apiVersion": "kustomize.config.k8s.io/v1beta1",
        "kind": "Kustomization",
        "resources": list(kept),
    }
    return {_KUSTOMIZATION: [kustomization], **kept}


def _without_main(policy: NetworkPolicy, plan: Plan) -> Object:
    found = manifest(policy)
    if policy.namespace == plan.namespace:
        del found["metadata"]["namespace"]
    return found


def _deployments(plan: Plan) -> list[ServerSpec]:
    """One pod of each Deployment, the gateway's first."""
    pods = (*plan.of_kind("gateway"), *plan.of_kind("service"))
    return list({server.app: server for server in reversed(pods)}.values())[::-1]


def _base(plan: Plan, topology: Topology, namespace: str) -> Files:
    services = _deployments(plan)
    shared = shared_environment([environment_of(server, topology) for server in services])
    databases = plan.of_kind("mysql")
    files: Files = {
        "namespace.yaml": [kubernetes_object("Namespace", "v1", namespace)],
        f"configmaps/{GLOBAL_CONFIG}.yaml": [kubernetes_object("ConfigMap", "v1", GLOBAL_CONFIG, data=shared)],
        "configmaps/mysql-init-configmap.yaml": [init_config_map(topology)] if databases else [],
        "ingress.yaml": ingress_objects(topology),
        "minio-deployment.yaml": [
            thing
            for store in plan.of_kind("object-store")
            for thing in (
                *object_store_objects(store, topology),
                *store_secrets(store, topology, store.namespace),
                *bucket_setup_objects(plan, topology),
            )
        ],
    }
    files |= {f"services/{server.app}.yaml": service_objects(server, topology, shared) for server in services}
    files |= {f"services/{cache.app}.yaml": cache_objects(cache, topology) for cache in plan.of_kind("redis")}
    files |= {
        f"services/{server.facts['service']}-mysql.yaml": database_objects(server, topology) for server in databases
    }
    if topology.broker.namespace not in {environment.namespace for environment in topology.environments.values()}:
        files["services/rabbitmq.yaml"] = [broker_alias(plan, topology)]
    files["services/host-names.yaml"] = host_name_services(plan, topology)
    return _with_kustomization(files)


def _security(plan: Plan, topology: Topology, policies: Sequence[Object]) -> Files:
    services = _deployments(plan)
    secrets = [
        *(found for server in services if (found := service_secret(server, topology))),
        *(database_secret(server, topology) for server in plan.of_kind("mysql")),
        *(found for cache in plan.of_kind("redis") for found in store_secrets(cache, topology, None)),
    ]
    access = topology.security.access_control
    own = access is None or access.service_account_per_service
    return {
        "external-secrets.yaml": secrets,
        "network-policies.yaml": [*policies, *solver_policy(topology)],
        "rbac.yaml": [service_account(server, topology) for server in services] if own else [],
    }
