"""The main use cases of each service through the gateway, including requests that it must refuse."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from functools import partial
from typing import Any

from sim.documented.checks.journey import JourneyStep, judge_journey
from sim.scenario import Scenario, ScenarioContext
from sim.services.contract.queues import dead_letter_queue
from sim.topology.plan.model import ServerKind
from sim.topology.requirements import services

from ..broker_cleanup import PROBE_HEADER
from . import (
    account_steps,
    catalogue_steps,
    dead_letter_steps,
    newsletter_steps,
    order_steps,
    support_steps,
)
from .buying_steps import ADMIN, CUSTOMER, OTHER
from .journey_runner import JourneyRunner

_TOKEN = re.compile(r"(?<![\w-])[\w-]{43}(?![\w-])")
_ACTORS = (CUSTOMER, OTHER, ADMIN)


def start_journey(context: ScenarioContext) -> JourneyRunner:
    """A new journey with its actors and with names that are unique to this run."""
    runner = JourneyRunner(context)
    runner.create_logins(*_ACTORS)
    mark = f"{context.rng.getrandbits(48):012x}"
    runner.name(mark=mark, sku=f"SIM-{mark.upper()}", slug=f"sim-{mark}", message_id=f"sim-{mark}")
    return runner


def asked_services(steps: Iterable[JourneyStep]) -> Iterator[str]:
    """The keys of the services whose routes the steps call."""
    return (step.path.split("/")[2].partition("?")[0] for step in steps if step.path.startswith("/api/"))


def _auth(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.name(given_roles=["administrator", "customer"])

    def demote() -> None:
        if {"customer_id", "admin_token"} <= runner.memory.keys():
            runner.ask(account_steps.AUTH[-1])

    with context.undoing(f"the account {runner.memory['customer_email']} is no administrator", demote):
        runner.run(account_steps.AUTH)


def _sav(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.run(support_steps.SAV)
    if "download_url" in runner.memory:
        runner.memory["bare_url"] = str(runner.memory["download_url"]).partition("?")[0]
    runner.run(support_steps.SAV_CLOSED)


def _newsletters(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.run(newsletter_steps.NEWSLETTERS)
    token = _TOKEN.search(str(runner.memory.get("mail", "")))
    if token is not None:
        runner.memory["token"] = token[0]
    runner.run(newsletter_steps.NEWSLETTERS_CONFIRMED)


def _messages_broker(context: ScenarioContext) -> None:
    runner = start_journey(context)
    runner.run(dead_letter_steps.MESSAGES_BROKER)
    broker, mark = context.servers.broker(), str(runner.memory["mark"])
    deployment = context.topology.services["messages-broker"].name
    dead = dead_letter_queue(deployment)
    with context.undoing(f"sim's message is taken from {dead}", partial(broker.take_marked, dead, PROBE_HEADER, mark)):
        with closing(broker.publisher(context.rng.getrandbits(32))) as publisher:
            properties = {"message_id": f"sim-{mark}"}
            publisher.publish("", deployment, b"nobody knows", headers={PROBE_HEADER: mark}, properties=properties)
        runner.run(dead_letter_steps.MESSAGES_BROKER_DEAD)


def _journey(
    service: str,
    claim: str,
    *steps: JourneyStep,
    run: Callable[[ScenarioContext], None] | None = None,
    needs: Sequence[ServerKind] = (),
    orders: bool = False,
    also: Sequence[str] = (),
    unnamed: Mapping[str, Any] | None = None,
) -> Scenario:
    """``also`` lists services that the journey needs but its steps do not call directly."""
    return Scenario(
        name=f"platform/{service}",
        claim=claim,
        section="3",
        needs=("gateway", "service", *needs),
        all_services=True,
        needs_reset_after=orders,
        run=run or (lambda context: start_journey(context).run(steps)),
        judge=judge_journey(steps, claim, unnamed),
        requires=services(*dict.fromkeys(("auth", *asked_services(steps), *also))),
    )


SCENARIOS = (
    _journey(
        "auth",
        "Users register, sign in, refresh tokens and sign out; roles grant access, and a reused or revoked "
        "token is refused.",
        *account_steps.AUTH,
        run=_auth,
        unnamed={"given_roles": ["customer", "support"]},
    ),
    _journey(
        "products",
        "Anyone can browse and search the catalogue; only staff can change products, stock and images.",
        *catalogue_steps.PRODUCTS,
        needs=("object-store",),
    ),
    _journey(
        "baskets",
        "A customer's basket holds only products that are for sale, at their current price.",
        *catalogue_steps.BASKETS,
    ),
    _journey(
        "orders",
        "Checkout turns a basket into one order, hidden from other customers; cancelling it reverses its effects.",
        *order_steps.ORDERS,
        orders=True,
    ),
    _journey(
        "deliveries",
        "A customer can follow their order's delivery; its tracking code shows the state without personal data.",
        *order_steps.DELIVERIES,
        orders=True,
    ),
    _journey(
        "addresses",
        "A customer's addresses are validated, normalised and hidden from other customers.",
        *account_steps.ADDRESSES,
    ),
    _journey(
        "websites", "Staff configure several sites, each with its hosts; anyone can read them.", *support_steps.WEBSITES
    ),
    _journey(
        "payments", "Payments are planned but not implemented: authorised requests get 501.", *support_steps.PAYMENTS
    ),
    _journey(
        "sav",
        "Support tickets have messages and attachments; attachments are transferred by pre-signed URL to a "
        "private bucket.",
        *support_steps.SAV,
        *support_steps.SAV_CLOSED,
        run=_sav,
        needs=("object-store",),
    ),
    _journey(
        "contacts",
        "An anonymous contact form reaches staff, becomes a ticket if it asks for support, and is acknowledged "
        "by e-mail.",
        *support_steps.CONTACTS,
    ),
    _journey(
        "newsletters",
        "A newsletter subscription becomes active only once it is confirmed with the token sent by e-mail.",
        *newsletter_steps.NEWSLETTERS,
        *newsletter_steps.NEWSLETTERS_CONFIRMED,
        run=_newsletters,
    ),
    _journey(
        "questions",
        "Anyone can search the questions, each customer has one vote, and only staff can write them.",
        *support_steps.QUESTIONS,
    ),
    _journey(
        "messages-broker",
        "Staff can inspect dead letters and requeue them.",
        *dead_letter_steps.MESSAGES_BROKER,
        *dead_letter_steps.MESSAGES_BROKER_DEAD,
        run=_messages_broker,
        needs=("rabbitmq",),
    ),
)
