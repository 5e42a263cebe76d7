"""Steps of the journey for the messages-broker service, which lists and requeues dead letters."""

from __future__ import annotations

from sim.documented.checks.journey import ANY, Contains, JourneyStep

from .buying_steps import ADMIN, CUSTOMER, SAGA_S
from .journey_runner import sign_in_steps

MESSAGES_BROKER = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep("a stranger sees no dead letters", "GET", "/api/messages-broker/dead-letters/messages-broker", 401),
    JourneyStep("a customer neither", "GET", "/api/messages-broker/dead-letters/messages-broker", 403, CUSTOMER),
    JourneyStep(
        "every service's queues",
        "GET",
        "/api/messages-broker/topology",
        200,
        ADMIN,
        shows={"items.#": ANY, "items.0.delivery_limit": 5},
    ),
    JourneyStep("a service that does not exist", "GET", "/api/messages-broker/dead-letters/nobody", 404, ADMIN),
    JourneyStep("how full they are", "GET", "/api/messages-broker/queues", 200, ADMIN, shows={"items.#": ANY}),
)
# Before these steps an unintelligible message is published to the service's queue.
MESSAGES_BROKER_DEAD = (
    JourneyStep(
        "the dead letter is shown",
        "GET",
        "/api/messages-broker/dead-letters/messages-broker?limit=100",
        200,
        ADMIN,
        shows={"items.*.message_id": Contains("{message_id}")},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "send it once more",
        "POST",
        "/api/messages-broker/dead-letters/messages-broker/requeue",
        200,
        ADMIN,
        body={"message_ids": ["{message_id}"]},
        shows={"requeued": 1},
        within_s=5.0,
    ),
    JourneyStep(
        "it died again",
        "GET",
        "/api/messages-broker/dead-letters/messages-broker?limit=100",
        200,
        ADMIN,
        shows={"items.*.message_id": Contains("{message_id}")},
        within_s=SAGA_S,
    ),
)
