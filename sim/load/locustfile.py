"""Runs the simulated shoppers with Locust's own program: web UI, command line, master and workers.

::

    locust -f sim/load/locustfile.py                                          # the web UI, on port 8089
    locust -f sim/load/locustfile.py --host … --headless -u 40 --rate 20 -t 1m
    locust -f sim/load/locustfile.py --worker --master-host HOST              # helps `sim load --bind`, or a master

The web UI's defaults are the gateway's documented port and enough users for twice the default rate; `sim status` shows
the port of a running stack.

``--rate`` is the number of requests per second of the whole test, on an open-loop schedule. Locust's users are the
connections, so there should be about twice as many users as requests per second. Response times count from when a
request was due. A request that could not be sent counts as a failure named "never sent".
"""

from __future__ import annotations

import random
import time
from typing import Any

import gevent
from locust import events
from locust.env import Environment
from locust.runners import MasterRunner, WorkerRunner

from sim.clock import SystemClock
from sim.documented.load.arrivals import customers_needed
from sim.documented.load.enrolment import enrol
from sim.documented.load.journeys import MIX, parse_mix
from sim.documented.load.people import People
from sim.documented.load.shop_user import SharedState
from sim.documented.load.shop_worker import ShopUser, listen
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import BadInput, SimError
from sim.load.open_loop import Segment

__all__ = ["ShopUser"]

_WORKERS = "sim-workers"
# Messages received from masters: sim's configuration of the load, and how many workers share a test.
_ORDERS: list[dict[str, Any]] = []
_SHARES: list[int] = [1]
_PIECE_S = 5.0
_GRACE_S = 0.0
_DEFAULT_RATE_PER_S = 10.0
_DEFAULT_USERS = 40
"""Locust's default is one user, whose connection would be busy most of the time, so that few requests were sent."""
_DEFAULT_HOST = "http://127.0.0.1:8100"


def options(parser: Any) -> None:
    """Options shown by ``--help`` and in the web UI's form, with suitable defaults for Locust's own fields."""
    parser.set_defaults(host=_DEFAULT_HOST, num_users=_DEFAULT_USERS, spawn_rate=float(_DEFAULT_USERS))
    parser.add_argument(
        "--rate", type=float, default=_DEFAULT_RATE_PER_S, help="Requests a second, of the whole test (open loop)"
    )
    parser.add_argument(
        "--mix", default=",".join(f"{name}={share:g}" for name, share in MIX.items()), help="Journeys and their shares"
    )


def on_init(environment: Environment, **_: Any) -> None:
    """Lets a worker also run load segments for sim, if sim is its master."""
    ShopUser.shared = SharedState(People.nobody(), {"browse": 1.0}, "0", 0)
    if isinstance(environment.runner, WorkerRunner):
        listen(environment, _ORDERS)
        environment.runner.register_message(_WORKERS, lambda msg, **_: _SHARES.append(int(msg.data["workers"])))


def on_test_start(environment: Environment, **_: Any) -> None:
    """Registers this process's share of customers, then keeps its share of the rate until the test ends."""
    runner, options_ = environment.runner, environment.parsed_options
    if isinstance(runner, MasterRunner):
        runner.send_message(_WORKERS, {"workers": runner.worker_count})
        return
    if _ORDERS or runner is None or options_ is None or not environment.host:
        return
    workers, number = _worker_position(runner)
    try:
        mix = parse_mix(options_.mix)
        rate_per_s = float(options_.rate) / workers
        if not rate_per_s > 0:
            raise BadInput(f"{options_.rate} is not a valid rate.", next_step="--rate 20")
        rng = random.Random(f"{time.time_ns()}/{number}")  # noqa: S311 - distinct for each process, not secret
        people = enrol(UrlGateway(environment.host), SystemClock(), rng, customers_needed(mix, rate_per_s))
    except SimError as error:
        _failed(environment, "preparing", error)
        runner.quit()
        return
    shared = SharedState(people, dict(mix), str(rng.getrandbits(32)), number)
    shared.shown = True
    ShopUser.shared = shared
    gevent.spawn(_drive, environment, shared, rate_per_s)


def on_test_stop(**_: Any) -> None:
    ShopUser.shared.stopping = True


def _worker_position(runner: Any) -> tuple[int, int]:
    """The number of workers, and the index of this one."""
    if isinstance(runner, WorkerRunner):
        return max(1, *_SHARES[-1:]), max(0, runner.worker_index)
    return 1, 0


def _drive(environment: Environment, shared: SharedState, rate_per_s: float) -> None:
    begins_s = time.monotonic()
    while not shared.stopping:
        played = shared.play(Segment("steady", rate_per_s, _PIECE_S), begins_s, _GRACE_S, goes_on=True)
        begins_s += _PIECE_S
        for _ in range(int(played["unsent"])):
            _failed(environment, "never sent", _NEVER)


_NEVER = RuntimeError("no connection was free: more users, or a slower rate")


def _failed(environment: Environment, name: str, error: Exception) -> None:
    fire: Any = environment.events.request.fire
    fire(request_type="", name=name, response_time=0, response_length=0, exception=error, context={})


# The hooks that Locust calls.
for hook, listener in (
    (events.init_command_line_parser, options),
    (events.init, on_init),
    (events.test_start, on_test_start),
    (events.test_stopping, on_test_stop),
):
    add: Any = hook.add_listener
    add(listener)
