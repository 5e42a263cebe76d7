"""Closes the connection to a container's or a command's input and output."""

from __future__ import annotations

from typing import Any


def close_attached(stream: Any) -> None:
    """Closes the response first: its finaliser would flush a closed file, and Python 3.13 and later print that."""
    connection = getattr(stream, "_sock", stream)
    if (response := getattr(stream, "_response", None)) is not None:
        response.close()
    stream.close()
    connection.close()
