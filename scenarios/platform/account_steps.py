"""Steps of the journeys for accounts and addresses."""

from __future__ import annotations

from sim.documented.checks.journey import JourneyStep

from .buying_steps import ADMIN, CUSTOMER, NOBODY, OTHER
from .journey_runner import sign_in_steps

AUTH = (
    *sign_in_steps(CUSTOMER, ADMIN),
    JourneyStep(
        "the account as it is",
        "GET",
        "/api/auth/me",
        200,
        CUSTOMER,
        shows={"email": "{customer_email}", "user_id": "{customer_id}", "roles": ["customer"]},
    ),
    JourneyStep("a stranger has no account", "GET", "/api/auth/me", 401),
    JourneyStep(
        "register the address again",
        "POST",
        "/api/auth/register",
        409,
        body={"email": "{customer_email}", "password": "{customer_password}", "name": "Again"},
    ),
    JourneyStep(
        "sign in with a wrong password",
        "POST",
        "/api/auth/login",
        401,
        body={"email": "{customer_email}", "password": "not the password"},
    ),
    JourneyStep(
        "register an address that is none",
        "POST",
        "/api/auth/register",
        422,
        body={"email": "not an address", "password": "long enough", "name": "N"},
    ),
    JourneyStep(
        "sign in once more",
        "POST",
        "/api/auth/login",
        200,
        body={"email": "{customer_email}", "password": "{customer_password}"},
        hides={"refresh": "refresh_token"},
    ),
    JourneyStep(
        "refresh the tokens",
        "POST",
        "/api/auth/refresh",
        200,
        body={"refresh_token": "{refresh}"},
        hides={"fresh": "access_token", "rotated": "refresh_token"},
    ),
    JourneyStep("the fresh token opens", "GET", "/api/auth/me", 200, CUSTOMER, token="{fresh}"),  # noqa: S106 - a place
    JourneyStep(
        "use the old refresh token again", "POST", "/api/auth/refresh", 401, body={"refresh_token": "{refresh}"}
    ),
    JourneyStep("that ended the whole session", "POST", "/api/auth/refresh", 401, body={"refresh_token": "{rotated}"}),
    JourneyStep("a customer may not see users", "GET", "/api/auth/users", 403, CUSTOMER),
    JourneyStep("an administrator may", "GET", "/api/auth/users?limit=1", 200, ADMIN, shows={"items.#": 1}),
    JourneyStep("a user who does not exist", "GET", f"/api/auth/users/{NOBODY}", 404, ADMIN),
    JourneyStep(
        "give a role",
        "PUT",
        "/api/auth/users/{customer_id}/roles",
        200,
        ADMIN,
        body={"roles": "{given_roles}"},
        shows={"roles": "{given_roles}"},
    ),
    JourneyStep(
        "give a role that does not exist",
        "PUT",
        "/api/auth/users/{customer_id}/roles",
        422,
        ADMIN,
        body={"roles": ["emperor"]},
    ),
    JourneyStep("before signing in again it permits nothing", "GET", "/api/auth/users?limit=1", 403, CUSTOMER),
    JourneyStep(
        "sign in with the role",
        "POST",
        "/api/auth/login",
        200,
        body={"email": "{customer_email}", "password": "{customer_password}"},
        hides={"promoted": "access_token"},
    ),
    JourneyStep("the role permits", "GET", "/api/auth/users?limit=1", 200, CUSTOMER, token="{promoted}"),  # noqa: S106 - a place
    JourneyStep("sign out", "POST", "/api/auth/logout", 204, CUSTOMER),
    JourneyStep("the token is over", "GET", "/api/auth/me", 401, CUSTOMER, within_s=5.0),
    JourneyStep(
        "take the role away",
        "PUT",
        "/api/auth/users/{customer_id}/roles",
        200,
        ADMIN,
        body={"roles": ["customer"]},
        shows={"roles": ["customer"]},
        added=True,
    ),
)

ADDRESSES = (
    *sign_in_steps(CUSTOMER, OTHER),
    JourneyStep("a stranger keeps none", "GET", "/api/addresses", 401),
    JourneyStep(
        "keep an address",
        "POST",
        "/api/addresses",
        201,
        CUSTOMER,
        body={
            "recipient": "Sim Shopper",
            "line1": "12 rue de la Paix",
            "postal_code": "75002",
            "city": "Paris",
            "country": "fr",
        },
        shows={"address.country": "FR", "address.postal_code": "75002", "default": True},
        keeps={"address_id": "address_id"},
    ),
    JourneyStep("it is kept", "GET", "/api/addresses/{address_id}", 200, CUSTOMER, shows={"address.city": "Paris"}),
    JourneyStep("it is listed", "GET", "/api/addresses", 200, CUSTOMER, shows={"items.*.address_id": ["{address_id}"]}),
    JourneyStep("somebody else's does not exist", "GET", "/api/addresses/{address_id}", 404, OTHER),
    JourneyStep(
        "a postal code the country does not have",
        "POST",
        "/api/addresses",
        422,
        CUSTOMER,
        body={"recipient": "A", "line1": "B", "postal_code": "ABC", "city": "C", "country": "FR"},
    ),
    JourneyStep(
        "an address without a street",
        "POST",
        "/api/addresses/validate",
        422,
        body={"recipient": "A", "city": "C", "country": "FR"},
    ),
    JourneyStep("forget it", "DELETE", "/api/addresses/{address_id}", 204, CUSTOMER),
    JourneyStep("it is forgotten", "GET", "/api/addresses/{address_id}", 404, CUSTOMER),
)
