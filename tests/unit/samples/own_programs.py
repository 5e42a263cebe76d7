"""Topologies with programs of the user's."""

from __future__ import annotations

from pathlib import Path

from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.render.documented import documented_images
from sim.topology.load import TopologyFile, parse_topology
from sim.topology.model import Topology
from sim.topology.plan.model import Plan

EXAMPLE = Path(__file__).parents[3] / "docs" / "examples" / "laravel"
HEAD = "schema: 1\nextends: ecommerce\n"
EVERY_FIELD = """\
schema: 1
extends: ecommerce
gateway: {image: shop/gateway:1, transport: http, httpPort: 8080, readiness: {httpPath: /ping}}
broker: {hostNames: [rabbitmq]}
databases:
  products: {hostNames: [products-db, db.legacy.internal]}
services:
  products:
    build: /src/products
    dockerfile: docker/Dockerfile
    buildArgs: {PHP: 8}
    buildTarget: runtime
    framework: laravel
    memory: 768Mi
    dependsOn: [search]
    queues: [products.jobs, amq.gen-*]
    exchanges: [catalogue, ecommerce.topic]
    declaresQueues: true
    env:
      DSN: mysql://${DB_USERNAME}:${DB_PASSWORD}@${DB_HOST}:${DB_PORT}
      SEARCH: ${SEARCH_URL}/v1
      WEBHOOK_KEY: ${secret.webhook}
      PRICE: $5
      APP_DEBUG: true
    drill:
      write: {path: /api/products, body: '{"sku": "${id}"}'}
      read: /api/products/${id}
      processed: published
  search:
    name: search
    image: shop/search:2
    transport: http
    httpPort: 7700
    basePath: /
    ports: {grpc: 7701}
    scraped: true
    metricsPort: 9400
    args: [--listen, "${PORT}"]
    dependsOn: [products]
    env: {WEBHOOK_KEY: "${secret.webhook}"}
  mailer:
    name: mailer
    image: shop/mailer:3
    transport: none
    command: [mailer, work]
    readiness: {command: [test, -e, /tmp/ready], timeout: 5m}
    queues: [mail]
"""


def extended(text: str) -> Topology:
    return parse_topology(text if text.startswith("schema") else HEAD + text, "own.yaml")


def planned(topology: Topology, **options: object) -> Plan:
    wanted = StackOptions(**options)  # type: ignore[arg-type]
    return planner(TopologyFile("", topology), wanted, documented_images(topology))("10.9.0.0/24")
