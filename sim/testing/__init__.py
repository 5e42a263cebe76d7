"""The Python API and the pytest plug-in: real servers for tests of one's own. See ``sim docs testing``.

Nothing is imported here: pytest loads this package in every test run of an environment that has sim installed.
"""

before_tests: list[tuple[str, dict[str, str]]] = []
"""The interpreter and the environment of each pytest session in this process, before its first test."""
CAVEAT = "sim caveat"
"""The title of a report's section that the summary repeats. That way it also leaves a worker of xdist."""
RESETS = QUICK, RESTART, NO_RESET = "quick", "restart", "none"
"""What happens before a test: the values of ``sim_reset``, and of the mark's ``reset``."""
