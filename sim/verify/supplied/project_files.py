"""Reads the files of the project that the settings or Compose name: env files, and any other up to a size."""

from __future__ import annotations

import re
from io import StringIO
from pathlib import Path

from dotenv import dotenv_values
from dotenv.variables import parse_variables

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text

MAX_OBJECT_BYTES = 900 * 2**10
"""A Secret holds 1 MiB."""
_MAX_ENV_FILE_BYTES = 2**19
_EXAMPLE_WORDS = ("example", "sample", "template", "dist")
_OF_A_PERSON_OR_PRODUCTION = re.compile(r"^\.env$|\.local$|(?<![a-z])(?:prod|production|secrets?)(?![a-z])")


def read_file(file: Path, max_bytes: int, setting: str) -> bytes:
    """Raises BadInput."""
    try:
        with file.open("rb") as stream:
            content = stream.read(max_bytes + 1)
    except OSError as error:
        raise BadInput(
            f"{file} cannot be read ({error.strerror}).", next_step=f"correct {setting} in sim.toml"
        ) from error
    if len(content) > max_bytes:
        raise BadInput(f"{file} has more than {max_bytes // 1024} KiB.", next_step=f"name a smaller file as {setting}")
    return content


def read_text(file: Path, max_bytes: int, setting: str) -> str:
    """Raises BadInput."""
    try:
        return decode_text(read_file(file, max_bytes, setting))
    except UndecodableError as error:
        raise BadInput(f"{file}:{error.line}: {error.message}.", next_step=error.next_step) from error


def read_env_file(file: Path, setting: str) -> dict[str, str]:
    """``${NAME}`` is an earlier line's value, or else stays: this process' own environment must not reach a pod."""
    written = dotenv_values(stream=StringIO(read_text(file, _MAX_ENV_FILE_BYTES, setting)), interpolate=False)
    values: dict[str, str] = {}
    for name, value in written.items():
        if value is not None:
            unknown = {other: f"${{{other}}}" for other in re.findall(r"\$\{([^}:]*)\}", value)}
            values[name] = "".join(atom.resolve(unknown | values) for atom in parse_variables(value))
    return values


def example_of(file: Path) -> Path | None:
    """The file that people copy to make that env file, such as ``.env.example``."""
    bare = file.name.removeprefix(".")
    names = (name for word in _EXAMPLE_WORDS for name in (f"{file.name}.{word}", f"{bare}.{word}", f"{word}.{bare}"))
    return next(filter(Path.is_file, map(file.with_name, names)), None)


def may_have_real_values(file: Path) -> bool:
    """Whether an env file may hold somebody's keys, and not only values for local work."""
    if any(word in file.name for word in _EXAMPLE_WORDS):
        return False
    return bool(_OF_A_PERSON_OR_PRODUCTION.search(file.name)) or example_of(file) is not None
