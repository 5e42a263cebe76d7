"""What ``sim capacity --calibrate`` makes of its measurements, and where it saves them."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.checks.operations import RIG_FAULT
from sim.cli.performance.calibrating import measured_calibration
from sim.documented.capacity.calibration import read_calibration
from sim.documented.capacity.run_calibration import model_error
from sim.documented.capacity.saved_calibrations import latest_calibration, save_calibration
from sim.engine.host_facts import Host
from sim.errors import RigError
from sim.history import Observation, Outcome
from tests.unit.documented.capacity.levels_sample import at_rest, level, limits

_SEEN = (*at_rest(), *limits(), level(4), level(8), level(20))
_HOST = Host(2, 8 * 2**30, "6.1", "Docker 27", "3.11")


def _measured(*seen: Observation) -> str:
    return measured_calibration(
        seen, measured_at="2026-11-03T09:00:00+00:00", host=_HOST, environment="staging", fidelity={"mysql": "stand-in"}
    ).to_json()


def test_calibration_records_host_and_environment() -> None:
    text = _measured(*_SEEN)
    assert '"host": "2 cores, kernel 6.1, Docker 27"' in text
    assert '"environment": "staging"' in text


def test_error_of_the_predicted_knee_is_noted_only_if_a_knee_was_found() -> None:
    found = {"predicted_knee_per_s": 244.0, "knee_per_s": 279.3, "model_error_percent": -12.6, "foreign_cores": 0.17}
    note = "Knee of that stack: predicted 244/s, measured 279/s (-13 %), with 0.2 cores used by other processes."
    assert model_error(found) == (note,)
    assert model_error({"predicted_knee_per_s": 244.0}) == ()


def test_missing_measurements_are_refused_with_the_fault_of_the_rig_if_any() -> None:
    with pytest.raises(RigError, match="were not measured"):
        _measured()
    fault = Observation(1.0, "s", "rig", RIG_FAULT, "", Outcome.FAILED, {"message": "the gateway is down"})
    with pytest.raises(RigError, match="the gateway is down"):
        _measured(fault)


def test_latest_calibration_is_the_one_with_the_newest_time_in_its_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    assert latest_calibration() is None
    text = _measured(*_SEEN)
    save_calibration("20261103T090000Z", "older")
    newest = save_calibration("20261103T100000Z", text)
    assert latest_calibration() == newest
    assert read_calibration(newest).environment == "staging"
