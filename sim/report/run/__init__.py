"""The parts of the report of ``sim run``."""
