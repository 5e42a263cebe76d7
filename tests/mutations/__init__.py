"""Mutation tests of the code that decides between PASS, FAIL and UNKNOWN: ``nox -s mutations``.

mutmut drops or reverses one condition at a time, in a copy of the source, and runs the quick tests that reach it. The
mutants that no test noticed go to ``reports/mutations.txt``. One that changes only words or advice needs no test.

- Without arguments it mutates the files in ``mutmut.cfg``, which also selects the tests: about 2,000 mutants.
- ``-- sim/verify/checks/fast.py`` mutates these files or folders, and ``--jobs 2`` uses two cores.
- ``-- --again`` tries only the last run's survivors, after you have added tests and left the source unchanged.
"""
