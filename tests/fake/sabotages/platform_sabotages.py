"""For each contract and platform scenario, a sabotage of the modelled shop that must make it FAIL."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from tests.fake.platform_rehearsal import Sabotage
from tests.memory.platform import FakePlatform


def _inject_bugs(**values: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        for name, value in values.items():
            setattr(platform.shop.switches, name, value)

    return sabotage


def _wrong_status(route: str, status: int) -> Sabotage:
    """The route answers with this status where it should refuse a request."""
    return _inject_bugs(wrong_status={route: status})


def _loses_events(*events: str) -> Sabotage:
    return _inject_bugs(loses_event=set(events))


def _without_variable(variable: str, server: str) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        process = platform.processes[server]
        kept = {name: value for name, value in process.spec.environment.items() if name != variable}
        process.spec = replace(process.spec, environment=kept)  # the plan's own spec is shared by all tests

    return sabotage


def _change_to_classic(queue: str) -> Sabotage:
    return lambda p: setattr(p.broker.queues[queue], "type", "classic")


def _remove_delivery_limit(queue: str) -> Sabotage:
    return lambda p: p.broker.queues[queue].arguments.pop("x-delivery-limit")


def _grant_all_permissions(user: str) -> Sabotage:
    return lambda p: p.broker.permissions[p.broker.vhost].update({user: (".*", ".*", ".*")})


def _open_root_session(database: str) -> Sabotage:
    return lambda p: setattr(p.databases[database], "sessions", lambda: {"root": 1})


def _exits_with_137(platform: FakePlatform) -> None:
    end = platform.processes.end
    platform.processes.end = lambda server, code: end(server, code or 137)  # type: ignore[method-assign]


def _payments_queue_without_consumer(platform: FakePlatform) -> None:
    consume = platform.broker.consume

    def without() -> None:
        consume()
        platform.broker.consumers.pop("payments-service", None)

    platform.broker.consume = without


def _websites_queue_with_foreign_consumer(platform: FakePlatform) -> None:
    consume = platform.broker.consume

    def shared() -> None:
        consume()
        platform.broker.consumers["websites-service"] = ("ecommerce",)

    platform.broker.consume = shared


CONTRACT_SABOTAGES: Mapping[str, Sabotage] = {
    "contract/api-gateway": _grant_all_permissions("api-gateway"),
    "contract/auth": _inject_bugs(health_status={"live": 500}),
    "contract/products": _inject_bugs(withholds={"service_requests_in_flight"}),
    "contract/baskets": _change_to_classic("baskets-service"),
    "contract/orders": _remove_delivery_limit("orders-service"),
    "contract/deliveries": _inject_bugs(drops_bad_messages=True),
    "contract/addresses": _inject_bugs(crashes_on_bad_message=True),
    "contract/websites": _websites_queue_with_foreign_consumer,
    "contract/payments": _payments_queue_without_consumer,
    "contract/sav": _open_root_session("sav-service-mysql"),
    "contract/contacts": _exits_with_137,
    "contract/newsletters": _inject_bugs(health_status={"ready": 404}),
    "contract/questions": _grant_all_permissions("questions-service"),
    "contract/messages-broker": lambda p: p.broker.queues.pop("messages-broker-service.dead-letter"),
}

PLATFORM_SABOTAGES: Mapping[str, Sabotage] = {
    "platform/auth": _inject_bugs(reuses_refresh_tokens=True),
    "platform/products": _inject_bugs(no_authorisation=True),
    "platform/baskets": _wrong_status("baskets.put-item", 200),
    "platform/orders": _loses_events("order.cancelled"),
    "platform/deliveries": _wrong_status("deliveries.move", 201),
    "platform/addresses": _wrong_status("addresses.create", 500),
    "platform/websites": _inject_bugs(plain_errors=True),
    "platform/payments": _wrong_status("payments.start", 200),
    "platform/sav": lambda p: p.objects["minio"].buckets["sav"].anonymous.add("s3:GetObject"),
    "platform/contacts": _loses_events("ticket.requested"),
    "platform/newsletters": _wrong_status("newsletters.confirm", 200),
    "platform/questions": _wrong_status("questions.create", 201),
    "platform/messages-broker": _inject_bugs(drops_bad_messages=True),
    "platform/shopping-journey": _inject_bugs(no_trace_ids=True),
    "platform/compensation": _inject_bugs(skips_compensation=True),
    "platform/replicas": _inject_bugs(one_replica_works=True),
    "platform/last-items": _inject_bugs(oversells=True),
    "platform/gateway-errors": _inject_bugs(accepts_invalid_tokens=True),
    "platform/bad-messages": _inject_bugs(crashes_on_bad_message=True),
    "platform/service-trouble": _inject_bugs(requires_redis=True),
    "platform/orders-killed-at-commit": _inject_bugs(loses_outbox_when_killed=True),
}

MORE_SABOTAGES: tuple[tuple[str, Sabotage], ...] = (
    ("platform/auth", _inject_bugs(accepts_revoked_tokens=True)),
    ("platform/orders", _inject_bugs(no_deduplication=True)),
    ("platform/shopping-journey", _loses_events("notification.order")),
    ("platform/shopping-journey", _loses_events("basket.cleared")),
    ("platform/gateway-errors", _inject_bugs(no_size_limit=True)),
    ("platform/gateway-errors", _inject_bugs(no_rate_limit=True)),
    ("platform/gateway-errors", _inject_bugs(no_circuit_breaker=True)),
    ("platform/gateway-errors", _inject_bugs(plain_errors=True)),
    ("platform/last-items", _inject_bugs(no_deduplication=True)),
    ("platform/last-items", _wrong_status("orders.checkout", 422)),
    ("platform/bad-messages", _inject_bugs(drops_bad_messages=True)),
    ("platform/bad-messages", _inject_bugs(sends_no_replies=True)),
    ("platform/orders-killed-at-commit", _inject_bugs(no_deduplication=True)),
    ("platform/orders-killed-at-commit", _loses_events("stock.committed")),
    ("contract/orders", _without_variable("DB_PASSWORD", "orders-service")),
)
"""Further sabotages, for scenarios that make several claims."""
