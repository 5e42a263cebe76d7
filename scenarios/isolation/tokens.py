"""Sections 3 and 10: which routes each token gives access to, and which data a customer may access."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial

from sim.documented.checks.facts import until
from sim.documented.checks.journey import judge_journey
from sim.errors import Refused, Unreachable
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.servers.protocols.http_protocol import HttpReply
from sim.services.contract.access import ADMINISTRATOR, CUSTOMER, ROLES
from sim.services.contract.route import Route
from sim.topology.plan.model import ServerKind
from sim.verdict import Verdict

from ..forged_tokens import forgeries
from ..platform.journeys import start_journey
from ..platform.shoppers import Shopper, address, administrator, enrol, sign_in
from .attempts import control, new_name, one, record_attempts, with_expected_table
from .checks import tokens as checks
from .checks.access import AccessCheck
from .cross_customer_steps import CROSS_CUSTOMER_STEPS

_NEEDS: tuple[ServerKind, ...] = ("gateway", "service")
_OWASP = "OWASP API Security Top 10 2023"
_REVOKED_S = 10.0
_ME = "/api/auth/me"
# Half of what the gateway's rate limit allows for one client address.
_ASKS_FROM_ONE_ADDRESS = 50
_NO_BODY = frozenset({"GET", "DELETE"})


def _answer(reply: HttpReply) -> AccessAnswer:
    if not reply.answered:
        raise Unreachable("The gateway did not answer.", evidence=reply.message)
    return AccessAnswer(reply.accepted, str(reply.status))


def _done(reply: HttpReply, what: str) -> HttpReply:
    if not _answer(reply).accepted:
        raise Refused(f"The gateway answered {reply.status} to {what}.", str(reply.status))
    return reply


def _call(context: ScenarioContext, route: Route, token: str, where: str) -> AccessAnswer:
    """Call a route with identifiers that do not exist and an invalid body, so that an allowed call changes nothing."""
    return _answer(
        context.servers.gateway().request(
            route.method,
            checks.harmless(route),
            json=None if route.method in _NO_BODY else [],
            token=token,
            headers={"X-Forwarded-For": where},
        )
    )


def _try_all(context: ScenarioContext, who: str, routes: tuple[Route, ...], token: str) -> None:
    where = ""
    for number, route in enumerate(routes):
        if number % _ASKS_FROM_ONE_ADDRESS == 0:
            where = address(context)
        asked = [(route.method, checks.path(route))]
        record_attempts(
            context, who, context.servers.gateway().name, asked, one(partial(_call, context, route, token, where))
        )


def _session_canary(context: ScenarioContext) -> None:
    """The control: a customer's token works during the session, and not after signing out."""
    shopper = enrol(context)

    @contextmanager
    def session() -> Iterator[None]:
        yield
        _done(shopper.ask("POST", "/api/auth/logout"), "sign a customer out")
        until(context, lambda: shopper.ask("GET", _ME).status, lambda status: status == 401, _REVOKED_S)

    control(context, context.servers.gateway().name, session, lambda: _answer(shopper.ask("GET", _ME)))


def _give(admin: Shopper, shopper: Shopper, *roles: str) -> None:
    _done(admin.ask("PUT", f"/api/auth/users/{shopper.user_id}/roles", {"roles": list(roles)}), "give roles")


def _published_canary(context: ScenarioContext, admin: Shopper) -> None:
    """The control: a website can be read while it exists, and not after it was deleted."""
    site = new_name(context, "canary")
    where = f"/api/websites/{site}"
    body = {"name": "Sim canary", "locale": "fr-FR", "currency": "EUR", "hosts": [f"{site}.example.com"]}

    @contextmanager
    def made() -> Iterator[None]:
        with context.undoing(f"the website {site} is deleted", partial(admin.ask, "DELETE", where)):
            _done(admin.ask("PUT", where, body), "make a site")
            yield
        until(context, lambda: admin.ask("GET", where).status, lambda status: status == 404, _REVOKED_S)

    control(context, context.servers.gateway().name, made, lambda: _answer(admin.ask("GET", where)))


@contextmanager
def _everyone(context: ScenarioContext, admin: Shopper) -> Iterator[dict[str, Shopper]]:
    """One account for each role. The roles are revoked afterwards."""
    people = {ADMINISTRATOR: admin}
    with ExitStack() as undos:
        for role in ROLES:
            if role not in people:
                people[role] = enrol(context)
                if role != CUSTOMER:
                    what = f"the account {people[role].login.email} loses the role {role}"
                    undos.enter_context(context.undoing(what, partial(_give, admin, people[role], CUSTOMER)))
                _give(admin, people[role], role)
                fresh = sign_in(context, people[role].login)
                people[role] = Shopper(fresh.gateway, fresh.login, fresh.address, people[role].user_id, fresh.token)
        yield people


def _strangers(context: ScenarioContext) -> None:
    _session_canary(context)
    _try_all(context, checks.NOBODY, checks.closed(context.topology), "")


def _forged(context: ScenarioContext) -> None:
    _session_canary(context)
    tokens = forgeries(context, sign_in(context, administrator(context)).token)
    for how in checks.FORGERIES:
        _try_all(context, how, checks.guarded(context.topology), tokens[how])


def _roles(context: ScenarioContext) -> None:
    # The control uses sign-out, not permissions: with a permission as control, a platform that checks none would be
    # inconclusive instead of failing.
    _session_canary(context)
    admin = sign_in(context, administrator(context))
    with _everyone(context, admin) as people:
        for role in ROLES:
            _try_all(context, role, checks.guarded(context.topology), people[role].token)


def _internal(context: ScenarioContext) -> None:
    admin = sign_in(context, administrator(context))
    _published_canary(context, admin)
    with _everyone(context, admin) as people:
        for who in (checks.NOBODY, *ROLES):
            _try_all(context, who, checks.internal(context.topology), people[who].token if who in people else "")


def _customers(context: ScenarioContext) -> None:
    start_journey(context).run(CROSS_CUSTOMER_STEPS)


def _scenario(
    name: str,
    claim: str,
    run: Callable[[ScenarioContext], None],
    judge: Callable[[Evidence], Verdict],
    source: str,
    *,
    orders: bool = False,
) -> Scenario:
    return Scenario(
        f"isolation/{name}",
        claim,
        "3",
        _NEEDS,
        with_expected_table(judge, run),
        judge,
        source=source,
        needs_reset_after=orders,
    )


SCENARIOS = (
    _scenario(
        "tokens-strangers",
        "Every route that is not public, in every service, refuses requests without a token.",
        _strangers,
        AccessCheck(checks.expected_strangers, checks.SIGNED, "every non-public route requires a token"),
        f"{_OWASP}: API2 broken authentication; RFC 6750",
    ),
    _scenario(
        "tokens-forged",
        "No route of any service accepts an administrator's token that is forged, altered, unsigned or expired.",
        _forged,
        AccessCheck(checks.expected_forged, checks.SIGNED, "forged tokens are refused on every route"),
        "RFC 8725: JSON Web Token best current practices",
    ),
    _scenario(
        "tokens-roles",
        "Each role's token gives access to the routes that its permissions cover, and to no other role's.",
        _roles,
        AccessCheck(
            checks.expected_roles, checks.PERMITTED, "each role has access to its own routes only", checks.SIGNED
        ),
        f"{_OWASP}: API5 broken function level authorisation",
    ),
    _scenario(
        "routes-internal",
        "The gateway does not expose the internal routes that services call over the broker, to any role.",
        _internal,
        AccessCheck(checks.expected_internal, checks.PUBLISHED, "internal routes do not exist at the gateway"),
        f"{_OWASP}: API9 improper inventory management",
    ),
    _scenario(
        "customers",
        "One customer cannot see or change another's order, delivery, address, basket, ticket or file.",
        _customers,
        judge_journey(CROSS_CUSTOMER_STEPS, "each customer has access to their own data only"),
        f"{_OWASP}: API1 broken object level authorisation",
        orders=True,
    ),
)
