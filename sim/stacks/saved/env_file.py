"""A Compose project's ``.env``, as Compose reads it, in whatever encoding it was saved."""

from __future__ import annotations

from collections.abc import Mapping
from io import StringIO
from pathlib import Path

from dotenv import dotenv_values

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text


def read_env_text(path: Path) -> str:
    """The file's text, empty when it does not exist. Raises BadInput when it cannot be read."""
    try:
        return decode_text(path.read_bytes())
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise BadInput(
            f"{path} cannot be read ({error.strerror}).", next_step="remove it, or name another folder"
        ) from error
    except UndecodableError as error:
        where = f"{path}:{error.line}:{error.column}"
        raise BadInput(f"{where}: {error.message}.", next_step=error.next_step) from error


def env_values(text: str) -> Mapping[str, str]:
    """Name → value; names without a value are left out."""
    return {name: value for name, value in dotenv_values(stream=StringIO(text)).items() if value}
