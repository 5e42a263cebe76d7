"""Packet loss, bandwidth limit and latency: how their effect is proved, and that nothing remains afterwards."""

from __future__ import annotations

import random
import struct

import pytest

from sim.errors import RigError
from sim.faults.bandwidth import Bandwidth
from sim.faults.fault import Fault
from sim.faults.latency import Latency
from sim.faults.loss import Loss
from sim.faults.packet_delay import attribute, message, packets_in
from sim.history import Outcome
from tests.unit.samples.contexts import phases, platform_context

_NODES = tuple(f"rabbitmq-cluster-server-{n}" for n in range(3))
_FAULTS: tuple[Fault, ...] = (
    Loss(_NODES, 5.0, peers=_NODES),
    Bandwidth(_NODES[:1], 50_000),
    Latency(_NODES[:1], 0.2, 0.05, peers=_NODES),
)
_NAMES = ["loss", "bandwidth", "latency"]


@pytest.mark.parametrize("fault", _FAULTS, ids=_NAMES)
def test_network_fault_takes_effect_without_cutting_connections_and_is_removed(fault: Fault) -> None:
    context, platform = platform_context()
    filters = platform.control.filters
    with fault.inject(context) as effective:
        assert effective, list(context.history)
        assert filters.connected(_NODES[0], _NODES[1])
    assert phases(context) == [("inject", Outcome.OK), ("heal", Outcome.OK)]
    assert not any(filters.tables.values())
    assert not any(filters.delays_s.values())


@pytest.mark.parametrize("fault", _FAULTS, ids=_NAMES)
def test_network_fault_is_removed_after_an_exception(fault: Fault) -> None:
    context, platform = platform_context()
    with pytest.raises(ZeroDivisionError), fault.inject(context):
        raise ZeroDivisionError
    assert not any(platform.control.filters.tables.values())
    assert not any(platform.control.filters.delays_s.values())


@pytest.mark.parametrize("fault", _FAULTS[:2], ids=_NAMES[:2])
def test_network_fault_whose_rules_match_no_packet_is_recorded_as_failed(fault: Fault) -> None:
    context, platform = platform_context()
    platform.control.filters.deaf.update(_NODES)
    with fault.inject(context) as effective:
        assert not effective
    assert phases(context)[0] == ("inject", Outcome.FAILED)


def test_latency_without_kernel_support_for_packet_queues_fails_with_the_reason() -> None:
    """The drill then ends UNKNOWN instead of PASS."""
    context, platform = platform_context()
    original = platform.control.in_network

    def without_queues(server: str, argv: tuple[str, ...], stdin: str = "") -> tuple[int, str]:
        return (1, "no packet queue: Protocol not supported") if "hold" in argv else original(server, argv, stdin)

    platform.control.in_network = without_queues  # type: ignore[method-assign, assignment]
    with _FAULTS[2].inject(context) as effective:
        assert not effective
    assert "no packet queue" in next(iter(context.history)).detail["evidence"]


def test_latency_that_does_not_slow_down_connections_has_no_effect() -> None:
    context, platform = platform_context()
    platform.control.filters.delay_s = lambda _: 0.01  # type: ignore[method-assign]
    with _FAULTS[2].inject(context) as effective:
        assert not effective


def test_latency_is_measured_from_a_server_that_policies_allow_to_connect() -> None:
    """The plan's first server may not reach Redis, so measured from there a delay would never show."""
    context, platform = platform_context()
    original, executed = platform.control.in_network, []

    def recording(server: str, argv: tuple[str, ...], stdin: str = "") -> tuple[int, str]:
        executed.append((server, argv[1]))
        return original(server, argv, stdin)

    platform.control.in_network = recording  # type: ignore[method-assign, assignment]
    with Latency(("redis",), 0.2).inject(context) as effective:
        assert effective, list(context.history)
    measured_from = {context.plan.server(server).app for server, program in executed if program == "-c"}
    assert measured_from <= {"auth-service", "products-service", "baskets-service", "orders-service"}


def test_network_rules_that_cannot_be_removed_raise_and_stay_on_record() -> None:
    context, platform = platform_context()
    read = platform.control.filters.read
    with pytest.raises(RigError, match="did not recover"), _FAULTS[1].inject(context):
        platform.control.filters.read = lambda *_: None  # type: ignore[method-assign]
    platform.control.filters.read = read  # type: ignore[method-assign]
    assert platform.control.active_faults, "an unhealed fault must stay on record"


def test_packet_ids_are_parsed_from_netlink_messages_and_noise_has_none() -> None:
    other = attribute(9, b"abc")
    packets = [message(0, 5, other + attribute(1, struct.pack("!IHB", number, 0x0800, 1))) for number in (7, 8)]
    assert packets_in(b"".join(packets)) == [(7, b""), (8, b"")]
    assert packets_in(message(2, 5, other)) == []
    noise = random.Random(1).randbytes(200)  # noqa: S311 - repeatable
    assert packets_in(b"\x03\x00\x00\x00" + noise) == []


def test_latency_against_a_server_that_only_answers_is_measured_from_its_client() -> None:
    context, platform = platform_context()
    with Latency(("orders-service",), 0.2, peers=("orders-service-mysql",)).inject(context) as effective:
        assert effective, list(context.history)
    assert {command.server for command in platform.control.in_networks} == {"orders-service"}
