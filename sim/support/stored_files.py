"""The files that sim run and sim verify both keep in a report's folder."""

from __future__ import annotations

from pathlib import Path

from sim.errors import BadInput

HISTORY_FILE = "history.jsonl"
TOPOLOGY_FILE = "topology.yaml"


def read_text(path: Path) -> str:
    """Read one of a run's files. Raises BadInput when it is missing or not UTF-8."""
    try:
        return path.read_text(encoding="utf-8")
    except FileNotFoundError as error:
        raise BadInput(
            f"{path} does not exist.", next_step="give a folder that `sim run` wrote, such as reports/latest"
        ) from error
    except OSError as error:
        raise BadInput(f"{path} cannot be read ({error.strerror}).") from error
    except UnicodeDecodeError as error:
        raise BadInput(
            f"{path}: not UTF-8 text (byte {error.start}).", next_step="run it again; do not edit its files by hand"
        ) from error
