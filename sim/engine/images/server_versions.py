"""Which versions of MySQL and RabbitMQ run: the documented ones, or the newer ones that a team would upgrade to."""

from __future__ import annotations

import os
from typing import Literal

from sim.errors import BadInput

ServerVersions = Literal["documented", "newer", "newer-built"]
"""``newer-built`` is no user's choice: a cluster that was made when ``newer`` pulled nothing keeps its builds."""
CHOICES: tuple[ServerVersions, ...] = ("documented", "newer")
VARIABLE = "SIM_SERVER_VERSIONS"
"""``--server-versions`` sets it, so that it also holds for the processes that sim starts."""


def chosen_versions() -> ServerVersions:
    """Raises BadInput when the variable has another value."""
    value = os.environ.get(VARIABLE) or CHOICES[0]
    for choice in CHOICES:
        if value == choice:
            return choice
    raise BadInput(f"{VARIABLE} is {value!r}.", next_step=f"set it to {' or '.join(CHOICES)}")
