"""The client's address: X-Forwarded-For counts only when a trusted proxy sent it."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.services.gateway.admission.clients import Clients, network_of

_CLIENTS = Clients(["10.0.0.0/8", "fd00::/8"])


@pytest.mark.parametrize(
    ("peer", "forwarded_for", "client"),
    [
        ("203.0.113.9", [], "203.0.113.9"),
        ("203.0.113.9", [b"198.51.100.1"], "203.0.113.9"),
        ("10.0.0.1", [b"198.51.100.1"], "198.51.100.1"),
        ("10.0.0.1", [b"1.2.3.4, 198.51.100.1"], "198.51.100.1"),
        ("10.0.0.1", [b"1.2.3.4", b"198.51.100.1, 10.0.0.2"], "198.51.100.1"),
        ("10.0.0.1", [b"10.0.0.3, 10.0.0.2"], "10.0.0.3"),
        ("10.0.0.1", [b"nonsense"], "10.0.0.1"),
        ("10.0.0.1", [b"198.51.100.1, nonsense, 10.0.0.2"], "10.0.0.2"),
        ("10.0.0.1", [b""], "10.0.0.1"),
        ("10.0.0.1", [b"198.51.100.1:4711"], "198.51.100.1"),
        ("fd00::1", [b"[2001:db8::1]:80"], "2001:db8::1"),
        ("10.0.0.1", [b"::ffff:198.51.100.1"], "198.51.100.1"),
        ("", [b"198.51.100.1"], ""),
    ],
)
def test_client_is_rightmost_forwarded_address_that_is_no_trusted_proxy(
    peer: str, forwarded_for: list[bytes], client: str
) -> None:
    """Entries left of it can be forged by the client."""
    assert _CLIENTS.address(peer, forwarded_for) == client


def test_x_forwarded_for_is_ignored_without_trusted_proxies() -> None:
    assert Clients([]).address("127.0.0.1", [b"198.51.100.1"]) == "127.0.0.1"


@given(st.lists(st.binary(max_size=40), max_size=4))
def test_arbitrary_x_forwarded_for_bytes_still_yield_an_address(forwarded_for: list[bytes]) -> None:
    assert _CLIENTS.address("10.0.0.1", forwarded_for)


def test_ipv6_clients_are_rate_limited_by_their_64_network() -> None:
    """A subscriber can change the address within its /64 at will."""
    assert network_of("2001:db8::1") == network_of("2001:db8::ffff:2") == "2001:db8::/64"
    assert network_of("198.51.100.1") == "198.51.100.1"
