"""Runs scenarios on several stacks in parallel: each worker is a process with a stack of its own.

Processes instead of threads: the work of one drill cannot delay another's clock, an interrupt reaches a scenario as
usual, and a crashed worker does not affect the others. ``distribution.py`` distributes the
scenarios, ``coordinator.py`` coordinates the run over all workers, ``worker.py`` is the parent's side of a worker,
``process.py`` the process itself; ``messages.py`` defines their messages.
"""
