"""The gateway's list of revoked tokens: entries are dropped when the token has expired anyway."""

from __future__ import annotations

from sim.services.contract.events import SessionRevoked
from sim.services.gateway.admission.revocations import Revocations


class _Clock:
    now_s = 1000.0

    def __call__(self) -> float:
        return self.now_s


def test_revoked_token_stays_listed_until_it_expires() -> None:
    clock = _Clock()
    revoked = Revocations(clock)
    revoked.add(SessionRevoked("a", 1010))
    assert "a" in revoked
    assert "b" not in revoked
    clock.now_s = 1011
    revoked.add(SessionRevoked("b", 1020))
    assert "a" not in revoked
    assert "b" in revoked
    assert len(revoked) == 1


def test_repeated_revocation_is_stored_once() -> None:
    """The gateway can learn of it from both the broadcast and the list it fetches at start."""
    revoked = Revocations(_Clock())
    for _ in range(3):
        revoked.add(SessionRevoked("a", 1010))
    assert len(revoked) == 1


def test_revocation_of_expired_token_is_not_stored() -> None:
    revoked = Revocations(_Clock())
    revoked.add(SessionRevoked("a", 999))
    assert len(revoked) == 0


def test_full_list_drops_the_token_that_expires_first_and_counts_it() -> None:
    revoked = Revocations(_Clock(), most=3)
    for number, expiry in enumerate((1030, 1010, 1020, 1040)):
        revoked.add(SessionRevoked(str(number), expiry))
    assert len(revoked) == 3
    assert "1" not in revoked
    assert "0" in revoked
    assert revoked.forgotten == 1
