"""Reads the costs that ``throughput/capacity-model`` measured in a finished run, with its host and date."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from sim.documented.capacity.calibration import Calibration
from sim.documented.capacity.costs import calibration_from_history
from sim.documented.capacity.demands import TooLittleError
from sim.documented.checks.judging import grouped
from sim.documented.record import RECORD_FILE, read_record
from sim.engine.host_facts import Host
from sim.errors import BadInput
from sim.history import last_attempt
from sim.support.stored_files import HISTORY_FILE

SCENARIO = "throughput/capacity-model"


def calibration_of_run(directory: Path) -> Calibration:
    """Raises BadInput when the folder is no run, or the run did not measure costs."""
    record = read_record(directory / RECORD_FILE)
    try:
        return calibration_from_history(
            last_attempt(grouped(directory / HISTORY_FILE, [SCENARIO])[SCENARIO]),
            measured_at=record.started_at,
            host=host_words(record.host),
            environment=record.environment,
            fidelity={image.component: image.fidelity.value for image in record.images},
            notes=next((model_error(s.numbers) for s in record.scenarios if s.name == SCENARIO), ()),
        )
    except (TooLittleError, ArithmeticError, KeyError, TypeError, ValueError) as error:
        raise BadInput(
            f"{directory} holds no costs ({error}).", next_step=f"a run of {SCENARIO}, or a file of --calibrate"
        ) from error


def model_error(numbers: Mapping[str, float]) -> tuple[str, ...]:
    """How far the model was from the measured knee of that stack, in words; empty when unknown."""
    if "model_error_percent" not in numbers:
        return ()
    knees = (
        f"Knee of that stack: predicted {numbers['predicted_knee_per_s']:.0f}/s, measured {numbers['knee_per_s']:.0f}/s"
    )
    others = (
        f", with {numbers['foreign_cores']:.1f} cores used by other processes" if "foreign_cores" in numbers else ""
    )
    return (f"{knees} ({numbers['model_error_percent']:+.0f} %){others}.",)


def host_words(host: Host) -> str:
    """The host in words, such as ``2 cores, kernel 6.1, Docker 27``."""
    return f"{host.cpus} cores, kernel {host.kernel}, {host.engine}"
