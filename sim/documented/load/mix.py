"""Fits a mix of journeys to a shop: requests that need a service which it cannot call are left out. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from sim.documented.load.journeys import JOURNEYS, MIX, READ_ONLY, Journey, needs_of, parse_mix
from sim.documented.load.shop import Shop
from sim.errors import BadInput

_OWN_SHARE = 20.0
"""Of each journey of a service of the user's, beside the hundred visits of the shop's."""


@dataclass(frozen=True, slots=True)
class ShopMix:
    """``journeys`` are those of ``shares``, as they are sent. ``left_out``: reason → the names of the requests."""

    shares: Mapping[str, float]
    journeys: Mapping[str, Journey]
    left_out: Mapping[str, tuple[str, ...]]

    def request_names(self) -> list[str]:
        return [request.name for journey in self.journeys.values() for request in journey.asks]

    def notes(self) -> list[str]:
        return [f"left out, as {reason}: {', '.join(names)}" for reason, names in self.left_out.items()]


def wanted_shares(text: str | None, shop: Shop, *, may_write: bool) -> Mapping[str, float]:
    """The shares of ``--mix``, or the usual ones. Raises BadInput for a wrong name, or writes that are not allowed."""
    own = dict.fromkeys(shop.own_journeys, _OWN_SHARE)
    writing = [name for name, journey in {**JOURNEYS, **shop.own_journeys}.items() if journey.writes]
    if text is None:
        return (
            {**MIX, **own}
            if may_write
            else {name: n for name, n in {**READ_ONLY, **own}.items() if name not in writing}
        )
    shares = parse_mix(text, {**MIX, **own})
    if not may_write and (refused := sorted(shares.keys() & writing)):
        raise BadInput(
            f"These journeys would write to that platform: {', '.join(refused)}.",
            next_step="--writing, if that platform may be written to",
        )
    return shares


def fitted_mix(shares: Mapping[str, float], shop: Shop) -> ShopMix:
    """Raises BadInput, with the services, if no request is left."""
    journeys: dict[str, Journey] = {}
    left_out: dict[str, list[str]] = {}
    for name in (name for name, share in shares.items() if share):
        if name in shop.own_journeys:
            journeys[name] = shop.own_journeys[name]
            continue
        journey = JOURNEYS[name]
        reasons = _reasons_against(journey, shop)
        for request_name, reason in reasons.items():
            left_out.setdefault(reason, []).append(request_name)
        if requests := tuple(request for request in journey.asks if request.name not in reasons):
            journeys[name] = replace(journey, asks=requests)
    if not journeys:
        raise BadInput("No request of the mix can be sent.", evidence="; ".join(left_out), next_step=_remedy(shop))
    # A request of several journeys, such as a product's page, may still be sent in another one.
    sent = {request.name for journey in journeys.values() for request in journey.asks}
    unsent = {reason: tuple(dict.fromkeys(n for n in names if n not in sent)) for reason, names in left_out.items()}
    return ShopMix(
        {name: shares[name] for name in journeys},
        journeys,
        {reason: names for reason, names in unsent.items() if names},
    )


def _reasons_against(journey: Journey, shop: Shop) -> dict[str, str]:
    """Request → why it is left out. Without one of its writes a journey has no purpose, and is left out whole."""
    reasons = {}
    for request in journey.asks:
        absent = [key for key in needs_of(journey, request) if key not in shop.services]
        if absent:
            reasons[request.name] = shop.reason_against(absent[0])
    for request in journey.asks:
        if request.method != "GET" and request.name in reasons:
            own = {other.name: reasons[other.name] for other in journey.asks if other.service and other.name in reasons}
            return {other.name: own.get(other.name, reasons[request.name]) for other in journey.asks}
    return reasons


def _remedy(shop: Shop) -> str:
    possible = [name for name in MIX if len(_reasons_against(JOURNEYS[name], shop)) < len(JOURNEYS[name].asks)]
    if names := [*possible, *shop.own_journeys]:
        return f"--mix {','.join(names)}"
    return "a stack with those services; a service of yours needs a journey (sim docs own-services)"
