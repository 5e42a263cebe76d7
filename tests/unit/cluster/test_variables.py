"""Variables for a command in a pod travel through its input, and a real shell has to restore them."""

from __future__ import annotations

import subprocess

import pytest

from sim.cluster.pods.view import with_variables


@pytest.mark.parametrize("value", ["", "a;\nb;\n", "\n\nOTHER=1", r"auth\_db \n \c \0101 \\", "%s $(id) `id` 'é' \"."])
def test_a_value_arrives_unchanged_and_the_rest_of_the_input_too(value: str) -> None:
    command, first = with_variables(("sh", "-c", 'printf "%s|%s|" "$VALUE" "$OTHER"; cat'), {"VALUE": value})
    done = subprocess.run(command, input=first + b"rest\n", capture_output=True, check=True, timeout=30)
    assert done.stdout.decode() == f"{value}||rest\n"
