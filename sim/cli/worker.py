"""Entry point of a worker process with the table of scenarios: ``python -m sim.cli.worker``, for ``sim run --jobs``."""

from __future__ import annotations

from sim.cli.runs.known_scenarios import scenarios_of_any_run
from sim.documented.run.workers.process import main

if __name__ == "__main__":
    main(scenarios_of_any_run)
