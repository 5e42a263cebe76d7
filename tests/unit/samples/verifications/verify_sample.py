"""A small shop without findings, for the tests of ``sim verify``, and ways to read it with something changed."""

from __future__ import annotations

from pathlib import Path

import yaml

from sim.manifests.discover.inventory import Inventory, discover
from sim.support.object_id import ObjectId

SHOP = """\
apiVersion: v1
kind: Namespace
metadata: {name: books}
---
apiVersion: v1
kind: Secret
metadata: {name: accounts, namespace: books}
stringData: {root: canary-root-7f3a, orders: canary-orders-91be, sessions: canary-sessions-c402}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: orders-db, namespace: books}
spec:
  serviceName: orders-db
  selector: {matchLabels: {app: orders-db}}
  template:
    metadata: {labels: {app: orders-db}}
    spec:
      containers:
        - name: mysql
          image: mysql:8.0.36
          env:
            - {name: MYSQL_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: root}}}
            - {name: MYSQL_DATABASE, value: orders}
            - {name: MYSQL_USER, value: clerk}
            - {name: MYSQL_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: orders}}}
          ports: [{name: sql, containerPort: 3306}]
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: orders-db, namespace: books}
spec: {selector: {app: orders-db}, ports: [{port: 3306, targetPort: sql}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sessions, namespace: books}
spec:
  selector: {matchLabels: {app: sessions}}
  template:
    metadata: {labels: {app: sessions}}
    spec:
      containers:
        - name: redis
          image: redis:7-alpine
          args: [redis-server, --port, "6380", --requirepass, $(PASSWORD)]
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: sessions}}}]
          ports: [{containerPort: 6380}]
---
apiVersion: v1
kind: Service
metadata: {name: sessions, namespace: books}
spec: {selector: {app: sessions}, ports: [{port: 6379, targetPort: 6380}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: books}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: registry.example/web:1.4
          env:
            - {name: DB_HOST, value: orders-db.books.svc.cluster.local}
            - {name: DB_DATABASE, value: orders}
            - {name: DB_USERNAME, value: clerk}
            - {name: DB_PASSWORD, valueFrom: {secretKeyRef: {key: orders, name: accounts}}}
            - {name: REDIS_HOST, value: sessions}
            - {name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {key: sessions, name: accounts}}}
          ports: [{name: http, containerPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: books}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
"""


def changed(*old_and_new: str) -> str:
    text = SHOP
    for old, new in zip(old_and_new[::2], old_and_new[1::2], strict=True):
        assert old in text
        text = text.replace(old, new)
    return text


def inventory_of(text: str) -> Inventory:
    return discover(
        {
            ObjectId(
                each["metadata"].get("namespace", ""),
                each["kind"],
                each["metadata"]["name"],
                each["apiVersion"].rpartition("/")[0],
            ): each
            for each in yaml.load_all(text, yaml.CSafeLoader)
        }
    )


def written(folder: Path, text: str = SHOP) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "shop.yaml").write_text(text, encoding="utf-8")
    return folder
