"""Runs the simulated shoppers with Locust's own program: web UI, command line, master and workers.

A file with the line ``from sim.load.locustfile import ShopUser`` stands for this one in any folder::

    locust -f shoppers.py --stack NAME                         # the web UI, on port 8089
    locust -f shoppers.py --host … --headless -u 40 --rate 20 -t 1m
    locust -f shoppers.py --worker --master-host HOST          # helps `sim load --bind`, or a master

The web UI's defaults are the gateway's documented port and enough users for twice the default rate. As in ``sim load``,
requests to services that a stack did not start are left out.

``--rate`` is the number of requests per second of the whole test, on an open-loop schedule. Locust's users are the
connections, so there should be about twice as many users as requests per second. Response times count from when a
request was due. A request that could not be sent counts as a failure named "never sent".
"""

from __future__ import annotations

import logging
import random
import sys
import time
from dataclasses import replace
from typing import Any

import gevent
from locust import events
from locust.env import Environment
from locust.runners import MasterRunner, WorkerRunner

from sim.clock import SystemClock
from sim.documented.load.arrivals import customers_needed
from sim.documented.load.enrolment import enrol
from sim.documented.load.journeys import MIX, journeys_document, journeys_from
from sim.documented.load.mix import fitted_mix, wanted_shares
from sim.documented.load.people import People
from sim.documented.load.shop_user import SharedState
from sim.documented.load.shop_worker import LISTENING, ShopUser, listen
from sim.documented.load.target import target_at, target_of_stack
from sim.documented.seeding.client import checked_url
from sim.documented.servers.gateway.client import UrlGateway
from sim.errors import BadInput, SimError
from sim.load.open_loop import Segment

__all__ = ["ShopUser"]

_LOG = logging.getLogger("sim")
_TEST = "sim-test"
# Messages received from masters: sim's configuration of the load, and the tests of a master that is Locust's.
_ORDERS: list[dict[str, Any]] = []
_TESTS: list[dict[str, Any]] = []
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
    usual = ",".join(f"{name}={share:g}" for name, share in MIX.items())
    parser.add_argument("--mix", default="", help=f"Journeys and their shares. Default: {usual}, and your services'")
    parser.add_argument("--stack", default="", include_in_web_ui=False, help="A running stack, instead of --host")


def on_init(environment: Environment, **_: Any) -> None:
    """Finds the gateway of ``--stack``. Lets a worker also run load segments for sim, if sim is its master."""
    ShopUser.shared = SharedState(People.nobody(), {"browse": 1.0}, "0", 0)
    given = environment.parsed_options
    if isinstance(environment.runner, WorkerRunner):
        environment.runner.register_message(_TEST, lambda msg, **_: _TESTS.append(dict(msg.data)))
        listen(environment, _ORDERS)
        return
    if isinstance(environment.runner, MasterRunner):
        # The message is meant for sim's master. Locust's would warn of an unknown one.
        environment.runner.register_message(LISTENING, lambda **_: None)
    if given is not None and given.stack:
        try:
            environment.host = given.host = target_of_stack(given.stack).url
        except SimError as error:
            _LOG.error("%s", error)
            sys.exit(error.exit_code)


def on_test_start(environment: Environment, **_: Any) -> None:
    """The master, or the only process, chooses the requests. Each process that has users sends its share of them."""
    runner = environment.runner
    if _ORDERS or runner is None or not environment.host:
        return
    try:
        if isinstance(runner, MasterRunner):
            runner.send_message(_TEST, _planned_test(environment, runner.worker_count))
        elif not isinstance(runner, WorkerRunner):
            _start_share(environment, _planned_test(environment, 1), 0)
        elif _TESTS:
            _start_share(environment, _TESTS[-1], max(0, runner.worker_index))
    except SimError as error:
        _LOG.error("%s", error)
        environment.process_exit_code = error.exit_code
        _failed(environment, "preparing", error)
        gevent.spawn(runner.quit)  # here it would end this greenlet before the others, and never return


def _planned_test(environment: Environment, workers: int) -> dict[str, Any]:
    """What each process needs to know: only this machine can tell which services a stack has. Raises SimError."""
    given: Any = environment.parsed_options
    if not given.rate > 0:
        raise BadInput(f"{given.rate} is not a valid rate.", next_step="--rate 20")
    target = target_at(checked_url(environment.host or ""), given.mix or None, may_write=True)
    mix = fitted_mix(wanted_shares(given.mix or None, target.shop, may_write=True), target.shop)
    for note in mix.notes():
        _LOG.warning("%s", note)
    return {
        "rate_per_s": given.rate / max(1, workers),
        "shares": dict(mix.shares),
        "journeys": journeys_document(mix.journeys),
        "storage": dict(target.storage),
    }


def _start_share(environment: Environment, test: dict[str, Any], number: int) -> None:
    """Registers this process's customers, then keeps its rate until the test ends. Raises SimError."""
    shares, journeys, rate_per_s = test["shares"], journeys_from(test["journeys"]), test["rate_per_s"]
    rng = random.Random(f"{time.time_ns()}/{number}")  # noqa: S311 - distinct for each process, not secret
    customers = customers_needed(shares, rate_per_s, journeys)
    people = enrol(UrlGateway(environment.host or ""), SystemClock(), rng, customers, journeys=journeys)
    shared = SharedState(replace(people, storage=test["storage"]), shares, str(rng.getrandbits(32)), number, journeys)
    shared.shown = True
    ShopUser.shared = shared
    gevent.spawn(_drive, environment, shared, rate_per_s)


def on_test_stop(**_: Any) -> None:
    ShopUser.shared.stopping = True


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
