"""Manifests that run ``journey_program.py``, each shop in a namespace of its own, and their journeys."""

from __future__ import annotations

from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import PAUSE, READY, Object, redis, web

PASSWORD = "of-the-test-account"


def _program(role: str, defect: str, uses: Object) -> list[Object]:
    deployment, service = web(role, "", READY | PAUSE if role == "web" else {}, uses=uses | {"DEFECT": defect})
    deployment["spec"]["template"]["spec"]["containers"][0]["command"][-1] = role
    return [deployment, service] if role == "web" else [deployment]


def _in_namespace(namespace: str, objects: list[Object]) -> list[Object]:
    program = source_of("journey_program.py")
    code = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "code"}, "data": {"program.py": program}}
    return [each | {"metadata": each["metadata"] | {"namespace": namespace}} for each in (code, *objects)]


def shop_with_worker(namespace: str, defect: str, *, job_s: float = 0.0) -> list[Object]:
    uses = {"REDIS_HOST": "cache"} | ({"JOB_S": str(job_s)} if job_s else {})
    return _in_namespace(namespace, [*redis(), *_program("web", defect, uses), *_program("worker", defect, uses)])


def shop_with_sqlite(namespace: str, volume: Object, replicas: int = 1) -> list[Object]:
    deployment, service = _program("web", "", {})
    deployment["spec"] |= {"strategy": {"type": "Recreate"}, "replicas": replicas}
    pod = deployment["spec"]["template"]["spec"]
    pod["securityContext"] = {"fsGroup": 65534}
    pod["volumes"].append({"name": "data", **volume})
    pod["containers"][0]["volumeMounts"].append({"name": "data", "mountPath": "/data"})
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    pvc = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec}
    return _in_namespace(namespace, [deployment, service, pvc])


def journey_in(namespace: str, *, reads: bool) -> str:
    url = f"http://web.{namespace}:8080/orders"
    lines = ["[[journeys]]", f'name = "{namespace}"']
    lines.append(f'write = {{url = "{url}", json = {{note = "{{id}}", password = "{PASSWORD}"}}}}')
    if reads:
        lines.append(f'read = {{url = "{url}?note={{id}}"}}')
    return "\n".join(lines)
