"""When the stand-in for cert-manager renews, and which images are the real one's."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest

from sim.cluster.documented_images import component_of
from sim.cluster.operators.certificates import is_due, issue, lifetime, new_authority
from sim.cluster.operators.real.cert_manager import OPERATOR
from sim.engine.images.lock import load_lock
from sim.errors import BadInput
from sim.topology.load import load_topology


@pytest.mark.parametrize(
    ("spec", "due_h"), [({}, 60 * 24), ({"duration": "3h"}, 2), ({"duration": "24h0m0s", "renewBefore": "1h"}, 23)]
)
def test_renewal_is_due_after_two_thirds_or_as_the_certificate_says(spec: dict[str, str], due_h: int) -> None:
    valid, renew_before = lifetime(spec)
    values, due = issue(["shop.example.com"], new_authority(), valid), datetime.now(UTC) + timedelta(hours=due_h)
    assert not is_due(values, renew_before, due - timedelta(minutes=1))
    assert is_due(values, renew_before, due)


@pytest.mark.parametrize("values", [{}, {"tls.crt": "damaged"}])
def test_secret_without_a_certificate_is_filled_again(values: dict[str, str]) -> None:
    assert is_due(values, timedelta(days=30), datetime.now(UTC))


@pytest.mark.parametrize(
    "spec", [{"duration": "59m"}, {"duration": "soon"}, {"renewBefore": "4m"}, {"duration": "1h", "renewBefore": "1h"}]
)
def test_lifetime_that_cert_manager_rejects_is_bad_input(spec: dict[str, str]) -> None:
    with pytest.raises(BadInput, match="duration"):
        lifetime(spec)


def test_each_image_of_the_chart_is_a_component_of_its_own() -> None:
    programs = ("controller", "webhook", "cainjector", "acmesolver")
    images = (f"registry.example/jetstack/cert-manager-{program}:v1.21.3" for program in programs)
    assert tuple(component_of(image, load_lock(), load_topology()) for image in images) == OPERATOR.components
