"""A Locust worker's part of a load test: prepares its shoppers, runs each segment, and returns the results.

The same code runs in a single process, in worker processes of this machine, and on other machines that join with
Locust's ``--worker --master-host`` (see ``locustfile.py``).
"""

from __future__ import annotations

import time
from typing import Any

from locust.env import Environment

from sim.documented.load.journeys import journeys_from
from sim.documented.load.people import People
from sim.documented.load.shop_user import SharedState, Shopper
from sim.load.open_loop import Segment

ORDER, PLAY, STOP = "sim-order", "sim-play", "sim-stop"
"""The master's messages: the configuration, a segment to run, and a stop request."""
LISTENING, PART = "sim-listening", "sim-part"
"""A worker's messages: that it understands the master's, and its results."""
GRACE_S = 11.0
"""How long to wait for responses after a segment: slightly longer than a request's timeout."""


class ShopUser(Shopper):
    """The only user class; master and workers refer to it by this name."""

    abstract = False


def take_order(order: dict[str, Any], number: int) -> SharedState:
    """Prepares the shoppers of worker ``number`` of ``order["workers"]``."""
    people = People.of(order["people"]).share(number, int(order["workers"]))
    shared = SharedState(people, dict(order["mix"]), str(order["seed"]), number, journeys_from(order["journeys"]))
    ShopUser.shared = shared
    ShopUser.host = str(order["host"])
    return shared


def play(shared: SharedState, request: dict[str, Any], workers: int) -> dict[str, Any]:
    """Runs one worker's share of a segment.

    ``begins_at_s`` is Unix time, which all machines share; each measures with its own monotonic clock.
    """
    segment = Segment(str(request["name"]), float(request["rate_per_s"]) / workers, float(request["duration_s"]))
    begins_s = time.monotonic() + (float(request["begins_at_s"]) - time.time())
    return shared.play(segment, begins_s, GRACE_S)


def listen(environment: Environment, orders: list[dict[str, Any]]) -> None:
    """Registers a worker's handlers for the master's messages; ``orders`` receives the configuration."""
    runner: Any = environment.runner
    states: list[SharedState] = []

    def on_order(msg: Any, **_: Any) -> None:
        orders[:] = [dict(msg.data)]
        states[:] = [take_order(orders[0], int(msg.data["number"]))]

    def on_play(msg: Any, **_: Any) -> None:
        runner.send_message(PART, play(states[0], msg.data, int(orders[0]["workers"])))

    def on_stop(**_: Any) -> None:
        for shared in states:
            shared.stopping = True

    runner.register_message(ORDER, on_order)
    runner.register_message(PLAY, on_play, concurrent=True)
    runner.register_message(STOP, on_stop)
    # Locust has connected already, and drops a message that arrives before its handler is there.
    runner.send_message(LISTENING)
