"""Pod labels, by which Services, ServiceMonitors and network policies select pods.

Sections 5 and 12 label pods ``app``, section 9 adds ``component: microservice``. Pods created by an operator
(RabbitMQ's, Prometheus') carry the operator's recommended labels, which our manifests could not change.
"""

from __future__ import annotations

from collections.abc import Mapping

APP = "app"
COMPONENT = "component"
NAME = "app.kubernetes.io/name"
PART = "app.kubernetes.io/component"

MICROSERVICE = "microservice"
GATEWAY = "gateway"
DATABASE = "database"
CACHE = "cache"
OBJECT_STORE = "object-store"
BROKER = "rabbitmq"
MONITORING = "monitoring"
OUTSIDE = "outside"
"""The label of a pod that represents a server outside the cluster; it is in no zone."""


def own_labels(app: str, component: str) -> Mapping[str, str]:
    return {APP: app, COMPONENT: component}


def operator_labels(name: str, component: str) -> Mapping[str, str]:
    return {NAME: name, PART: component}
