"""Sends the gateway invalid requests, forged tokens, SQL injections, a burst, and requests to a paused service.

Each must get the correct status, and each refusal the common error format (RFC 9457).
"""

from __future__ import annotations

import threading
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.journey import JourneyStep, judge_journey
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply

from ..forged_tokens import forgeries
from .buying_steps import ADMIN, CUSTOMER, WITHDRAW, product_steps
from .checks.gateway_errors import Refusals
from .journey_runner import JourneyRunner, sign_in_steps
from .journeys import start_journey

_BURST = 400
_AT_ONCE = 16
_REQUESTS_WHILE_PAUSED = 8
_PAUSED_TIMEOUT_S = 20.0
_BACK_S = 40.0
_SQL = "'; DROP TABLE users; -- \" OR 1=1 #"
_MEGABYTE = 1_000_000

BAD_REQUESTS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep("nothing there", "GET", "/api/nothing", 404),
    JourneyStep("nothing below a service either", "GET", "/api/products/a/b/c", 404),
    JourneyStep("what services ask each other is not published", "GET", "/api/auth/revocations", 404, CUSTOMER),
    JourneyStep("a method the path does not know", "DELETE", "/api/auth/login", 405),
    JourneyStep("without a token", "GET", "/api/orders", 401),
    JourneyStep("without the permission", "GET", "/api/auth/users", 403, CUSTOMER),
    JourneyStep("what is there already", "POST", "/api/auth/register", 409, body={
        "email": "{customer_email}", "password": "{customer_password}", "name": "Again"}),
    JourneyStep("JSON that says nothing of what it should", "POST", "/api/auth/login", 422, body={"email": 1}),
    JourneyStep("planned", "POST", "/api/payments", 501, CUSTOMER, body={
        "order_id": "00000000-0000-4000-8000-000000000000", "method": "card"}),
    JourneyStep("ten megabytes", "POST", "/api/contacts", 413, content=b'{"name": "' + b"x" * 10 * _MEGABYTE + b'"}',
         headers={"Content-Type": "application/json"}),
)  # fmt: skip
TOKENS = (
    JourneyStep("a token that is none", "GET", "/api/auth/me", 401, CUSTOMER, token="not-a-token"),  # noqa: S106 - not a token
    JourneyStep("a forged signature", "GET", "/api/auth/me", 401, CUSTOMER, token="{forged}"),  # noqa: S106 - a placeholder
    JourneyStep("claims changed after signing", "GET", "/api/auth/users", 401, CUSTOMER, token="{promoted}"),  # noqa: S106
    JourneyStep("signed with nothing", "GET", "/api/auth/me", 401, CUSTOMER, token="{unsigned}"),  # noqa: S106 - a placeholder
    JourneyStep("expired", "GET", "/api/auth/me", 401, CUSTOMER, token="{expired}"),  # noqa: S106 - a placeholder
    JourneyStep("for another audience", "GET", "/api/auth/me", 401, CUSTOMER, token="{elsewhere}"),  # noqa: S106 - a placeholder
    JourneyStep("from another issuer", "GET", "/api/auth/me", 401, CUSTOMER, token="{imposter}"),  # noqa: S106 - a placeholder
    JourneyStep("the true one opens all the same", "GET", "/api/auth/me", 200, CUSTOMER),
)
SQL = (
    *product_steps(),
    JourneyStep("SQL in a search", "GET", "/api/products?q={sql_quoted}", 200, shows={"items.#": 0}),
    JourneyStep("SQL in a path", "GET", "/api/orders/{sql_quoted}", 404, CUSTOMER),
    JourneyStep("SQL in a password", "POST", "/api/auth/login", 401, body={
        "email": "{customer_email}", "password": _SQL}),
    JourneyStep("SQL in a form", "POST", "/api/contacts", 201, body={
        "name": _SQL, "email": "{customer_email}", "subject": _SQL, "message": _SQL}, keeps={"form_id": "form_id"}),
    JourneyStep("it is kept as it was said", "GET", "/api/contacts/{form_id}", 200, ADMIN,
         shows={"name": _SQL, "subject": _SQL, "message": _SQL}),
    JourneyStep("nothing was dropped", "GET", "/api/auth/me", 200, CUSTOMER, shows={"email": "{customer_email}"}),
    WITHDRAW,
)  # fmt: skip
STEPS = (*BAD_REQUESTS, *TOKENS, *SQL)
_QUOTED_SQL = "%27%3B%20DROP%20TABLE%20orders%3B%20--%20"


def _run(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.name(sql_quoted=_QUOTED_SQL)
    runner.run(BAD_REQUESTS)
    if "customer_token" in runner.memory:
        runner.memory |= forgeries(context, str(runner.memory["customer_token"]))
    runner.run(TOKENS)
    runner.run(SQL)
    _burst(context)
    _paused_service(context, runner)


def _burst(context: ScenarioContext) -> None:
    """One anonymous client sends far more requests at once than the rate limit allows.

    It has a forwarded address of its own, so that it does not use up another client's limit.
    """
    gateway = context.servers.gateway()
    address = f"198.19.{context.rng.randrange(256)}.{context.rng.randrange(1, 255)}"

    def ask() -> None:
        for _ in range(_BURST // _AT_ONCE):
            _record(context, ops.BURST, gateway.request("GET", "/api/auth/me", headers={"X-Forwarded-For": address}))

    _run_in_parallel([ask] * _AT_ONCE)


def _paused_service(context: ScenarioContext, runner: JourneyRunner) -> None:
    """Pause a service: the first requests time out (504), then the circuit breaker must refuse at once (503).

    After the pause the service must answer again.
    """
    pods = [s.name for s in context.plan.of_kind("service") if s.app == context.topology.services["questions"].name]
    gateway = context.servers.gateway()

    def ask() -> None:
        _record(context, ops.DARK, gateway.request("GET", "/api/questions?limit=1", timeout_s=_PAUSED_TIMEOUT_S))

    if len(pods) != 1:
        return  # with several replicas, pausing one does not make the service unavailable
    with Pause(pods[0]).inject(context) as paused:
        if paused:
            _run_in_parallel([ask] * _REQUESTS_WHILE_PAUSED)
            for _ in range(3):
                ask()
    runner.run([BACK])


BACK = JourneyStep("the silent service answers again", "GET", "/api/questions?limit=1", 200, within_s=_BACK_S)


def _record(context: ScenarioContext, op: str, reply: HttpReply) -> None:
    context.record(
        op,
        context.servers.gateway().name,
        reply.outcome if reply.answered else Outcome.INDETERMINATE,
        actor="stranger",
        status=reply.status,
        content_type=reply.content_type,
        retry_after=reply.headers.get("retry-after", ""),
        latency_s=round(reply.latency_s, 4),
        message=reply.message,
    )


def _run_in_parallel(work: list[Any]) -> None:
    threads = [threading.Thread(target=one, daemon=True) for one in work]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60.0)


SCENARIO = Scenario(
    name="platform/gateway-errors",
    claim="The gateway refuses each kind of bad request with the right status and a problem document (RFC 9457).",
    section="3",
    needs=("gateway", "service"),
    all_services=True,
    run=_run,
    judge=Refusals(judge_journey((*STEPS, BACK), "each request got the expected status")),
    source="RFC 9110, RFC 9457, RFC 6585, RFC 8725",
    parameters={"burst": float(_BURST), "steps": float(len(STEPS) + 1)},
)
