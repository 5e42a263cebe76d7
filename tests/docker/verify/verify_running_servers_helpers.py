"""Servers whose manifests hide what their processes show."""

from __future__ import annotations

IN_A_SECRET = "opens-nothing-51c7"
_MAKE_PASSWORD = "$(printf seed | sha256sum | cut -c1-24)"
_ACL = "user default off\\nuser shop on #$(sha256sum </secret/shop | cut -c1-64) ~* +@all\\n"
_START_REDIS = "exec redis-server /run/made/server.conf"
_START_POSTGRES = "PGPORT=5544 PGDATA=/srv/pg exec docker-entrypoint.sh postgres"
SERVERS = {
    # name: image, port, the script of an init container, and that of the server
    "sessions": (
        "shop/keys:1",
        7001,
        f'printf "port 7001\\ndir /srv\\nappendonly yes\\nrequirepass {_MAKE_PASSWORD}\\n" >/run/made/server.conf',
        _START_REDIS,
    ),
    "carts": (
        "shop/keys:1",
        7001,
        'printf "port 7001\\ndir /tmp\\nappendonly yes\\n" >/run/made/server.conf',
        _START_REDIS,
    ),
    "users": (
        "redis:7",
        6379,
        f'printf "dir /srv\\nappendonly yes\\n{_ACL}" >/run/made/server.conf',
        _START_REDIS,
    ),
    "moved": (
        "redis:7",
        6390,
        "true",
        f'printf "port 6390\\ndir /srv\\nappendonly yes\\nrequirepass {IN_A_SECRET}\\n" | redis-server -',
    ),
    "books": (
        "shop/books:1",
        5544,
        "true",
        # The entrypoint unsets POSTGRES_*, so only the other variable stays in the process.
        f"export BOOKS_PASSWORD={_MAKE_PASSWORD}; POSTGRES_PASSWORD=$BOOKS_PASSWORD {_START_POSTGRES}",
    ),
}


def hidden_server(name):
    """Its StatefulSet and its Service. It needs the Secret ``accounts``."""
    image, port, prepare, start = SERVERS[name]
    mounts = [{"name": "made", "mountPath": "/run/made"}]
    init = {"name": "prepare", "image": image, "command": ["sh", "-c", prepare]}
    container = {"name": "server", "image": image, "args": ["sh", "-c", start]}
    pod = {
        "initContainers": [init | {"volumeMounts": [*mounts, {"name": "secret", "mountPath": "/secret"}]}],
        "containers": [container | {"volumeMounts": [*mounts, {"name": "data", "mountPath": "/srv"}]}],
        "volumes": [{"name": "made", "emptyDir": {}}, {"name": "secret", "secret": {"secretName": "accounts"}}],
        "terminationGracePeriodSeconds": 3,
    }
    pod["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": port}, "periodSeconds": 1}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "serviceName": name,
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    yield {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}
    service = {"selector": {"app": name}, "ports": [{"port": port}]}
    yield {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service}
