"""Steps of the journeys for the catalogue and for baskets."""

from __future__ import annotations

import base64

from sim.documented.checks.journey import ANY, JourneyStep

from .buying_steps import ADMIN, CUSTOMER, SAGA_S, WITHDRAW, fill_basket, product_steps
from .journey_runner import sign_in_steps

_PIXEL = base64.b64encode(
    bytes.fromhex(
        "89504e470d0a1a0a0000000d4948445200000001000000010806000000"
        "1f15c4890000000d49444154789c6360606060000000050001a5f645400000000049454e44ae426082"
    )
).decode()

PRODUCTS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    *product_steps(),
    JourneyStep(
        "the category again",
        "POST",
        "/api/products/categories",
        409,
        ADMIN,
        body={"slug": "{slug}", "name": "Sim {mark}"},
    ),
    JourneyStep(
        "the SKU again",
        "POST",
        "/api/products",
        409,
        ADMIN,
        body={"sku": "{sku}", "name": "Another", "category": "{slug}", "unit_price_cents": 1},
    ),
    JourneyStep(
        "a customer may not add products",
        "POST",
        "/api/products",
        403,
        CUSTOMER,
        body={"sku": "SIM-NO", "name": "No", "category": "{slug}", "unit_price_cents": 1},
    ),
    JourneyStep("a stranger may not see stock", "GET", "/api/products/{sku}/stock", 401),
    JourneyStep(
        "lose more than there is",
        "POST",
        "/api/products/{sku}/stock",
        409,
        ADMIN,
        body={"change": -11, "reason": "lost"},
    ),
    JourneyStep("a price below nothing", "PATCH", "/api/products/{sku}", 422, ADMIN, body={"unit_price_cents": -1}),
    JourneyStep(
        "anybody sees it", "GET", "/api/products/{sku}", 200, shows={"available": 10, "unit_price_cents": 1250}
    ),
    JourneyStep("anybody finds it", "GET", "/api/products?q={mark}", 200, shows={"items.0.sku": "{sku}"}, within_s=5.0),
    JourneyStep(
        "a new price",
        "PATCH",
        "/api/products/{sku}",
        200,
        ADMIN,
        body={"unit_price_cents": 1500, "version": 1},
        shows={"unit_price_cents": 1500},
    ),
    JourneyStep(
        "a change that is out of date",
        "PATCH",
        "/api/products/{sku}",
        409,
        ADMIN,
        body={"unit_price_cents": 1, "version": 1},
    ),
    JourneyStep(
        "the cache forgot the old price",
        "GET",
        "/api/products/{sku}",
        200,
        shows={"unit_price_cents": 1500},
        within_s=2.0,
    ),
    JourneyStep(
        "add an image",
        "PUT",
        "/api/products/{sku}/images/front",
        200,
        ADMIN,
        body={"content_type": "image/png", "content": _PIXEL},
        shows={"url": ANY},
        keeps={"image_url": "url"},
    ),
    JourneyStep("anybody sees the image", "GET", "{image_url}", 200, follows=True),
    JourneyStep("a product that does not exist", "GET", "/api/products/SIM-NO-SUCH", 404),
    WITHDRAW,
    JourneyStep("it is found no more", "GET", "/api/products?q={mark}", 200, shows={"items.#": 0}, within_s=10.0),
)

BASKETS = (
    *sign_in_steps(CUSTOMER, ADMIN),
    *product_steps(),
    JourneyStep("a stranger has no basket", "GET", "/api/baskets/current", 401),
    JourneyStep(
        "a new basket is empty", "GET", "/api/baskets/current", 200, CUSTOMER, shows={"lines": [], "total_cents": 0}
    ),
    fill_basket(3),
    JourneyStep("more than there are", "PUT", "/api/baskets/current/items/{sku}", 409, CUSTOMER, body={"quantity": 11}),
    JourneyStep("none of it", "PUT", "/api/baskets/current/items/{sku}", 422, CUSTOMER, body={"quantity": 0}),
    JourneyStep(
        "of a product that does not exist",
        "PUT",
        "/api/baskets/current/items/SIM-NO-SUCH",
        404,
        CUSTOMER,
        body={"quantity": 1},
    ),
    JourneyStep("a new price", "PATCH", "/api/products/{sku}", 200, ADMIN, body={"unit_price_cents": 2000}),
    JourneyStep(
        "the basket follows the price",
        "GET",
        "/api/baskets/current",
        200,
        CUSTOMER,
        shows={"total_cents": 6000},
        within_s=SAGA_S,
    ),
    JourneyStep("take it out", "DELETE", "/api/baskets/current/items/{sku}", 200, CUSTOMER, shows={"lines": []}),
    WITHDRAW,
    JourneyStep(
        "what is not sold any more",
        "PUT",
        "/api/baskets/current/items/{sku}",
        409,
        CUSTOMER,
        body={"quantity": 1},
        within_s=5.0,
    ),
)
