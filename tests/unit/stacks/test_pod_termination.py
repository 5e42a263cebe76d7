"""The calls to the container engine that end a pod, which depend on its termination grace period."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Any

import pytest
from docker.errors import APIError
from requests import Response
from requests.exceptions import ReadTimeout

from sim.errors import RigError
from sim.stacks.termination import terminate
from tests.unit.samples.topologies.plan_sample import plan, server

_WEEK_S = 604_800.0


@dataclass
class _FakeContainer:
    """Records its calls. ``fails``: method → the error that it raises."""

    fails: dict[str, Exception] = field(default_factory=dict)
    asked: list[tuple[str, Any]] = field(default_factory=list)
    attrs: dict[str, Any] = field(default_factory=lambda: {"Config": {"StopSignal": "SIGQUIT"}})

    def _call(self, what: str, how: object) -> None:
        self.asked.append((what, how))
        if what in self.fails:
            raise self.fails[what]

    def stop(self, timeout: int) -> None:
        self._call("stop", timeout)

    def kill(self, signal: str) -> None:
        self._call("kill", signal)

    def wait(self, timeout: float) -> None:
        self._call("wait", timeout)


def test_grace_period_is_a_week_for_rabbitmq_and_30_s_for_other_pods() -> None:
    """These are the defaults of RabbitMQ's cluster operator and of Kubernetes."""
    graces = {(s.kind == "rabbitmq", s.stop_grace_s) for s in plan().servers}
    assert graces == {(False, 30.0), (True, _WEEK_S)}


def test_pod_is_stopped_with_its_grace_period_as_the_timeout() -> None:
    """The container engine kills it after that."""
    container = _FakeContainer()
    terminate(container, server("redis"))  # type: ignore[arg-type]
    assert container.asked == [("stop", 30)]


def test_pod_with_a_week_of_grace_gets_its_stop_signal_and_is_never_killed() -> None:
    """If it does not end while sim waits for it, that is a rig error."""
    rabbitmq = replace(server("broker"), stop_grace_s=_WEEK_S)
    container = _FakeContainer()
    terminate(container, rabbitmq, patience_s=5.0)  # type: ignore[arg-type]
    assert container.asked == [("kill", "SIGQUIT"), ("wait", 5.0)]
    with pytest.raises(RigError, match="broker has not exited 5 s after") as caught:
        terminate(_FakeContainer({"wait": ReadTimeout()}), rabbitmq, patience_s=5.0)  # type: ignore[arg-type]
    assert "604800 s" in caught.value.evidence


def test_pod_that_has_already_ended_is_no_error() -> None:
    """The container engine refuses the signal with status 409 then. Any other status is an error."""
    rabbitmq = replace(server("broker"), stop_grace_s=_WEEK_S)
    answer = Response()
    answer.status_code = 409
    terminate(_FakeContainer({"kill": APIError("not running", answer)}), rabbitmq)  # type: ignore[arg-type]
    answer.status_code = 500
    with pytest.raises(APIError):
        terminate(_FakeContainer({"kill": APIError("no", answer)}), rabbitmq)  # type: ignore[arg-type]
