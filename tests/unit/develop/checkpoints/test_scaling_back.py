"""After an exercise, missing pods come back, and none is taken away."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.develop.checkpoints.lending import scale_up
from sim.errors import Refused

_DATABASE = SimpleNamespace(
    id=SimpleNamespace(kind="StatefulSet"), namespace="shop", name="mysql", replicas=2, created_for=None
)


@pytest.mark.parametrize(
    ("live", "scaled_to"),
    [({"spec": {"replicas": 0}}, [2]), ({"spec": {"replicas": 2}}, []), ({"spec": {"replicas": 3}}, []), (None, [])],
    ids=["scaled away", "unchanged", "scaled up, perhaps with data in the further PVC", "deleted"],
)
def test_a_workload_is_only_scaled_up(live, scaled_to):
    api = Mock(get=Mock(return_value=live))

    notes = scale_up(api, [_DATABASE])

    assert [call.args[-1]["spec"]["replicas"] for call in api.patch.call_args_list] == scaled_to
    assert notes == [f"{_DATABASE.id} is scaled from 0 to {replicas}, as in its manifest." for replicas in scaled_to]


def test_a_refusal_is_reported():
    refused = Refused("The quota is exceeded.", "403")
    api = Mock(get=Mock(return_value={"spec": {"replicas": 0}}), patch=Mock(side_effect=refused))

    assert scale_up(api, [_DATABASE]) == [f"{_DATABASE.id} could not be scaled back to 2. The quota is exceeded."]
