"""Steps of the journeys for websites, tickets, contact forms, questions and payments."""

from __future__ import annotations

from sim.documented.checks.journey import JourneyStep

from .buying_steps import ADMIN, CUSTOMER, NOBODY, OTHER, SAGA_S
from .journey_runner import sign_in_steps

SITE = {"name": "Sim {mark}", "locale": "fr-FR", "currency": "EUR", "hosts": ["{slug}.example.com"]}

WEBSITES = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep("a site", "PUT", "/api/websites/{slug}", 201, ADMIN, body=SITE, shows={"site": "{slug}"}),
    JourneyStep("anybody sees it", "GET", "/api/websites/{slug}", 200, shows={"currency": "EUR", "maintenance": False}),
    JourneyStep("by its host", "GET", "/api/websites/by-host/{slug}.example.com", 200, shows={"site": "{slug}"}),
    JourneyStep("another site with its host", "PUT", "/api/websites/{slug}-2", 409, ADMIN, body=SITE),
    JourneyStep("a customer may not", "PUT", "/api/websites/{slug}", 403, CUSTOMER, body=SITE),
    JourneyStep("a stranger may not", "PUT", "/api/websites/{slug}", 401, body=SITE),
    JourneyStep("a currency that is none", "PATCH", "/api/websites/{slug}", 422, ADMIN, body={"currency": "euro"}),
    JourneyStep(
        "close for maintenance",
        "PATCH",
        "/api/websites/{slug}",
        200,
        ADMIN,
        body={"maintenance": True},
        shows={"maintenance": True},
    ),
    JourneyStep(
        "everybody knows at once", "GET", "/api/websites/{slug}", 200, shows={"maintenance": True}, within_s=2.0
    ),
    JourneyStep("remove it", "DELETE", "/api/websites/{slug}", 204, ADMIN),
    JourneyStep("it is gone", "GET", "/api/websites/{slug}", 404, within_s=2.0),
)

FILE = b"what is wrong with it, in words"
SAV = (
    *sign_in_steps(CUSTOMER, OTHER, ADMIN),
    JourneyStep("a stranger opens none", "POST", "/api/sav", 401, body={"subject": "S", "message": "M"}),
    JourneyStep(
        "open a ticket",
        "POST",
        "/api/sav",
        201,
        CUSTOMER,
        body={"subject": "Sim {mark}", "message": "It does not work."},
        shows={"state": "open", "messages.#": 1},
        keeps={"ticket_id": "ticket_id"},
    ),
    JourneyStep("a ticket about nothing", "POST", "/api/sav", 422, CUSTOMER, body={"subject": "", "message": "M"}),
    JourneyStep("somebody else's does not exist", "GET", "/api/sav/{ticket_id}", 404, OTHER),
    JourneyStep("a customer may not move it", "PATCH", "/api/sav/{ticket_id}", 403, CUSTOMER, body={"state": "closed"}),
    JourneyStep(
        "staff answer",
        "POST",
        "/api/sav/{ticket_id}/messages",
        201,
        ADMIN,
        body={"message": "Have you tried turning it off?"},
        shows={"author": "staff"},
    ),
    JourneyStep(
        "it waits for the customer",
        "GET",
        "/api/sav/{ticket_id}",
        200,
        CUSTOMER,
        shows={"state": "pending", "messages.#": 2},
    ),
    JourneyStep(
        "announce a file",
        "POST",
        "/api/sav/{ticket_id}/attachments",
        201,
        CUSTOMER,
        body={"file_name": "words.txt", "content_type": "text/plain", "size_bytes": len(FILE)},
        shows={"attachment.stored": False, "method": "PUT"},
        keeps={"attachment_id": "attachment.attachment_id"},
        hides={"upload_url": "url"},
    ),
    JourneyStep(
        "complete it before it is there",
        "POST",
        "/api/sav/{ticket_id}/attachments/{attachment_id}/complete",
        409,
        CUSTOMER,
    ),
    JourneyStep("upload it", "PUT", "{upload_url}", 200, follows=True, content=FILE, content_type="text/plain"),
    JourneyStep(
        "complete it",
        "POST",
        "/api/sav/{ticket_id}/attachments/{attachment_id}/complete",
        200,
        CUSTOMER,
        shows={"stored": True},
    ),
    JourneyStep(
        "ask for it",
        "GET",
        "/api/sav/{ticket_id}/attachments/{attachment_id}",
        200,
        CUSTOMER,
        shows={"attachment.size_bytes": len(FILE)},
        hides={"download_url": "url"},
    ),
    JourneyStep("fetch it", "GET", "{download_url}", 200, follows=True),
    JourneyStep("somebody else may not", "GET", "/api/sav/{ticket_id}/attachments/{attachment_id}", 404, OTHER),
)
# ``bare_url`` is the attachment's URL without its signature, which others could guess.
SAV_CLOSED = (
    JourneyStep("without a signature the bucket is closed", "GET", "{bare_url}", 403, follows=True),
    JourneyStep("close the ticket", "PATCH", "/api/sav/{ticket_id}", 200, ADMIN, body={"state": "closed"}),
    JourneyStep(
        "a closed ticket takes no more", "POST", "/api/sav/{ticket_id}/messages", 409, CUSTOMER, body={"message": "!"}
    ),
)

FORM = {
    "name": "Sim Stranger",
    "email": "{other_email}",
    "subject": "Sim {mark}",
    "message": "Help.",
    "topic": "support",
}
CONTACTS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep(
        "send a form", "POST", "/api/contacts", 201, body=FORM, shows={"state": "open"}, keeps={"form_id": "form_id"}
    ),
    JourneyStep("a form from nowhere", "POST", "/api/contacts", 422, body={**FORM, "email": "nowhere"}),
    JourneyStep("a stranger may not read it", "GET", "/api/contacts/{form_id}", 401),
    JourneyStep("a customer neither", "GET", "/api/contacts/{form_id}", 403, CUSTOMER),
    JourneyStep("staff may", "GET", "/api/contacts/{form_id}", 200, ADMIN, shows={"subject": "Sim {mark}"}),
    JourneyStep(
        "it became a ticket",
        "GET",
        "/api/sav?email={other_email}",
        200,
        ADMIN,
        shows={"items.*.subject": ["Sim {mark}"]},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "and its sender was told",
        "GET",
        "/api/newsletters/messages?reference={form_id}",
        200,
        ADMIN,
        shows={"items.*.email": ["{other_email}"]},
        within_s=SAGA_S,
    ),
    JourneyStep(
        "answered",
        "PATCH",
        "/api/contacts/{form_id}",
        200,
        ADMIN,
        body={"state": "answered"},
        shows={"state": "answered"},
    ),
    JourneyStep("a form that does not exist", "GET", f"/api/contacts/{NOBODY}", 404, ADMIN),
)

_QUESTION = {
    "slug": "{slug}",
    "category": "sim",
    "question": "Is {mark} a question?",
    "answer": "It is.",
    "position": 1,
}
QUESTIONS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep(
        "add a question",
        "POST",
        "/api/questions",
        201,
        ADMIN,
        body=_QUESTION,
        shows={"helpful": 0},
        keeps={"question_id": "question_id"},
    ),
    JourneyStep("the slug again", "POST", "/api/questions", 409, ADMIN, body=_QUESTION),
    JourneyStep(
        "a question without an answer", "POST", "/api/questions", 422, ADMIN, body={"slug": "a", "category": "sim"}
    ),
    JourneyStep("a customer may not", "POST", "/api/questions", 403, CUSTOMER, body=_QUESTION),
    JourneyStep(
        "anybody finds it", "GET", "/api/questions?q={mark}", 200, shows={"items.*.slug": ["{slug}"]}, within_s=5.0
    ),
    JourneyStep("a stranger has no vote", "POST", "/api/questions/{question_id}/votes", 401, body={"helpful": True}),
    JourneyStep(
        "it helped",
        "POST",
        "/api/questions/{question_id}/votes",
        200,
        CUSTOMER,
        body={"helpful": True},
        shows={"helpful": 1, "unhelpful": 0},
    ),
    JourneyStep(
        "it did not, after all",
        "POST",
        "/api/questions/{question_id}/votes",
        200,
        CUSTOMER,
        body={"helpful": False},
        shows={"helpful": 0, "unhelpful": 1},
    ),
    JourneyStep("remove it", "DELETE", "/api/questions/{question_id}", 204, ADMIN),
    JourneyStep("it is gone", "GET", "/api/questions/{question_id}", 404),
)

PAYMENTS = (
    *sign_in_steps(CUSTOMER),
    JourneyStep("a stranger pays nothing", "POST", "/api/payments", 401, body={"order_id": NOBODY, "method": "card"}),
    JourneyStep(
        "payments are planned", "POST", "/api/payments", 501, CUSTOMER, body={"order_id": NOBODY, "method": "card"}
    ),
    JourneyStep("and none is there", "GET", f"/api/payments/{NOBODY}", 501, CUSTOMER),
    JourneyStep("refunds are for staff", "POST", f"/api/payments/{NOBODY}/refund", 403, CUSTOMER),
)
