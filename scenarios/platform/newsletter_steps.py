"""Steps of the journey for newsletters: a subscription and its confirmation by e-mail."""

from __future__ import annotations

from sim.documented.checks.journey import JourneyStep

from .buying_steps import ADMIN, CUSTOMER, SAGA_S
from .journey_runner import sign_in_steps

NEWSLETTERS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep("ask for the newsletter", "POST", "/api/newsletters/subscribers", 200, body={"email": "{other_email}"}),
    JourneyStep("for nobody", "POST", "/api/newsletters/subscribers", 422, body={"email": "nobody"}),
    JourneyStep(
        "it is not confirmed yet",
        "GET",
        "/api/newsletters/subscribers?email={other_email}",
        200,
        ADMIN,
        shows={"items.*.state": ["pending"]},
        within_s=SAGA_S,
    ),
    JourneyStep("a customer may not see who", "GET", "/api/newsletters/subscribers", 403, CUSTOMER),
    JourneyStep("a stranger neither", "GET", "/api/newsletters/subscribers", 401),
    JourneyStep(
        "the mail that asks to confirm",
        "GET",
        "/api/newsletters/messages?email={other_email}",
        200,
        ADMIN,
        shows={"items.*.template": ["confirm-subscription"]},
        hides={"mail": "items.0.text"},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "confirm with a token that is none",
        "POST",
        "/api/newsletters/subscribers/confirm",
        404,
        body={"token": "A" * 43},
    ),
)
# The token is taken from the e-mail.
NEWSLETTERS_CONFIRMED = (
    JourneyStep(
        "confirm",
        "POST",
        "/api/newsletters/subscribers/confirm",
        200,
        body={"token": "{token}"},
        shows={"state": "confirmed"},
    ),
    JourneyStep(
        "it is confirmed",
        "GET",
        "/api/newsletters/subscribers?email={other_email}",
        200,
        ADMIN,
        shows={"items.*.state": ["confirmed"]},
    ),
)
