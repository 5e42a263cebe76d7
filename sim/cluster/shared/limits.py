"""What the user sets for a shared cluster. It loads nothing else, so that the command line can show the defaults."""

from __future__ import annotations

from dataclasses import dataclass

PYTHON_IMAGE = "python:3.13-slim"
"""The image of sim's pods, which need Python 3.11 or later. sim's own nodes get its tools image under this name."""
LOCUST_IMAGE = "locustio/locust:2.32.10"
LEASE_NAME = "sim-drill"


@dataclass(frozen=True, slots=True)
class RunLimits:
    """The drills stop after ``minutes``, or once ``error_percent`` of the requests to undisturbed workloads fail."""

    minutes: float = 30.0
    error_percent: float = 50.0
    probe_image: str = PYTHON_IMAGE
    probe_user: int | None = None
