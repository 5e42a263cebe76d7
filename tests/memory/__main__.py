"""``python -m tests.memory run --runtime fake``: the command line with the models."""

from sim.cli.app import main
from tests.memory.backend import register

register()
main()
