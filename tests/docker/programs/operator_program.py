"""A small operator: a Redis StatefulSet and a Service for each ``Cache``. It runs in a pod."""

import json
import signal
import ssl
import sys
import time
import urllib.request
from pathlib import Path

_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")


def _call(method, path, body=None):
    headers = {
        "Authorization": f"Bearer {(_ACCOUNT / 'token').read_text()}",
        "Content-Type": "application/apply-patch+yaml",
    }
    data = json.dumps(body).encode() if body else None
    request = urllib.request.Request(f"https://kubernetes.default.svc{path}", data, headers, method=method)
    trust = ssl.create_default_context(cafile=_ACCOUNT / "ca.crt")
    with urllib.request.urlopen(request, timeout=10, context=trust) as answer:  # noqa: S310
        return json.load(answer)


def _apply(cache, version, kind, spec):
    owner = {key: cache[key] for key in ("apiVersion", "kind")} | {
        key: cache["metadata"][key] for key in ("name", "uid")
    }
    name = f"{owner['name']}-redis"
    body = {"apiVersion": version, "kind": kind, "metadata": {"name": name, "ownerReferences": [owner]}, "spec": spec}
    root = "api" if version == "v1" else "apis"
    _call("PATCH", f"/{root}/{version}/namespaces/default/{kind.lower()}s/{name}?fieldManager=caches&force=true", body)


def _reconcile(cache):
    labels = {"cache": cache["metadata"]["name"]}
    container = {
        "name": "redis",
        "image": cache["spec"]["image"],
        "args": ["redis-server", "--appendonly", "yes"],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    pod = {"containers": [container]}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    if cache["spec"]["persistent"]:
        pvc = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": pvc}]
    else:
        pod["volumes"] = [{"name": "data", "emptyDir": {}}]
    _apply(cache, "apps/v1", "StatefulSet", spec)
    _apply(cache, "v1", "Service", {"selector": labels, "ports": [{"port": 6379}]})


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    while True:
        for item in _call("GET", "/apis/example.com/v1/caches")["items"]:
            _reconcile(item)
        time.sleep(2)
