"""The steps of a test in which one customer tries to access another's data by its correct identifiers."""

from __future__ import annotations

from sim.documented.checks.journey import JourneyStep

from ..platform.buying_steps import (
    ADMIN,
    CHECKOUT,
    CONFIRMED,
    CUSTOMER,
    OTHER,
    SAGA_S,
    WITHDRAW,
    fill_basket,
    product_steps,
    save_address,
)
from ..platform.journey_runner import sign_in_steps

_TICKET = {"subject": "Sim {mark}", "message": "It does not work."}
_FILE = {"file_name": "words.txt", "content_type": "text/plain", "size_bytes": 5}

_OWNER_CREATES = (
    *sign_in_steps(CUSTOMER, OTHER, ADMIN),
    *product_steps(),
    save_address(),
    fill_basket(),
    JourneyStep("another's basket is not theirs", "GET", "/api/baskets/current", 200, OTHER, shows={"lines": []}),
    CHECKOUT,
    CONFIRMED,
    JourneyStep(
        "their delivery",
        "GET",
        "/api/deliveries/by-order/{order_id}",
        200,
        CUSTOMER,
        keeps={"delivery_id": "delivery_id"},
        within_s=SAGA_S,
    ),
    JourneyStep("their ticket", "POST", "/api/sav", 201, CUSTOMER, body=_TICKET, keeps={"ticket_id": "ticket_id"}),
    JourneyStep(
        "their file",
        "POST",
        "/api/sav/{ticket_id}/attachments",
        201,
        CUSTOMER,
        body=_FILE,
        keeps={"attachment_id": "attachment.attachment_id"},
    ),
)
_OTHER_TRIES = (
    JourneyStep("another sees the order", "GET", "/api/orders/{order_id}", 404, OTHER),
    JourneyStep("another sees its history", "GET", "/api/orders/{order_id}/history", 404, OTHER),
    JourneyStep("another cancels it", "POST", "/api/orders/{order_id}/cancel", 404, OTHER, body={}),
    JourneyStep("another moves it", "POST", "/api/orders/{order_id}/state", 403, OTHER, body={"state": "shipped"}),
    JourneyStep("another lists it", "GET", "/api/orders", 200, OTHER, shows={"items.#": 0}),
    JourneyStep("another names its owner", "GET", "/api/orders?user={customer_id}", 403, OTHER),
    JourneyStep("another finds the delivery", "GET", "/api/deliveries/{delivery_id}", 404, OTHER),
    JourneyStep("another finds it by the order", "GET", "/api/deliveries/by-order/{order_id}", 404, OTHER),
    JourneyStep("another lists deliveries", "GET", "/api/deliveries", 200, OTHER, shows={"items.#": 0}),
    JourneyStep("another reads the address", "GET", "/api/addresses/{address_id}", 404, OTHER),
    JourneyStep("another changes it", "PATCH", "/api/addresses/{address_id}", 404, OTHER, body={"default": True}),
    JourneyStep("another forgets it", "DELETE", "/api/addresses/{address_id}", 404, OTHER),
    JourneyStep("another lists addresses", "GET", "/api/addresses", 200, OTHER, shows={"items.#": 0}),
    JourneyStep("another reads the ticket", "GET", "/api/sav/{ticket_id}", 404, OTHER),
    JourneyStep("another answers it", "POST", "/api/sav/{ticket_id}/messages", 404, OTHER, body={"message": "Hello."}),
    JourneyStep("another adds a file", "POST", "/api/sav/{ticket_id}/attachments", 404, OTHER, body=_FILE),
    JourneyStep("another fetches the file", "GET", "/api/sav/{ticket_id}/attachments/{attachment_id}", 404, OTHER),
    JourneyStep(
        "another completes the file", "POST", "/api/sav/{ticket_id}/attachments/{attachment_id}/complete", 404, OTHER
    ),
    JourneyStep("another lists tickets", "GET", "/api/sav", 200, OTHER, shows={"items.#": 0}),
)
_OWNER_CHECKS = (
    JourneyStep("the order is as it was", "GET", "/api/orders/{order_id}", 200, CUSTOMER, shows={"state": "confirmed"}),
    JourneyStep("the address is still kept", "GET", "/api/addresses/{address_id}", 200, CUSTOMER),
    JourneyStep("the ticket has one message", "GET", "/api/sav/{ticket_id}", 200, CUSTOMER, shows={"messages.#": 1}),
    JourneyStep("staff see the order", "GET", "/api/orders/{order_id}", 200, ADMIN),
    WITHDRAW,
)
CROSS_CUSTOMER_STEPS = (*_OWNER_CREATES, *_OTHER_TRIES, *_OWNER_CHECKS)
"""The owner's own requests before and after are the control: they prove that the data existed throughout."""
