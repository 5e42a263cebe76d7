"""The load of ``sim capacity --calibrate``: the journeys that reach an image of the user's."""

from __future__ import annotations

from collections.abc import Collection

from sim.documented.load.journeys import Journey
from sim.documented.load.mix import ShopMix, fitted_mix, wanted_shares
from sim.documented.load.shop import Shop
from sim.errors import BadInput
from sim.topology.programs import GATEWAY_KEY


def calibration_mix(shop: Shop, own: Collection[str]) -> ShopMix:
    """``own``: the keys of the programs that run the user's images. Raises BadInput if no request reaches one."""
    mix = fitted_mix(wanted_shares(None, shop, may_write=True), shop)
    journeys = {
        name: journey
        for name, journey in mix.journeys.items()
        if GATEWAY_KEY in own or name in shop.own_journeys or _calls_any(journey, own)
    }
    if not journeys:
        raise BadInput(
            f"No request that sim knows reaches {', '.join(own)}.",
            next_step="describe a write and a read with the service's key drill (sim docs service-settings)",
        )
    return ShopMix({name: mix.shares[name] for name in journeys}, journeys, {})


def _calls_any(journey: Journey, keys: Collection[str]) -> bool:
    return any(request.service in keys for request in journey.asks)
