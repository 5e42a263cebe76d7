"""One run: select scenarios, divide them among stacks, execute them, and hand the results to the report.

Batches follow one another. If the main one does not start, the run ends with that error; another leaves only its own
scenarios UNKNOWN. A run on a stack that is up has the main batch alone. The others are:

- a stack for the ``load_test`` scenarios, if the rest takes longer than ten starts of a stack: its faults and
  monitoring would lower the figures. Not with ``--keep``, ``--only`` or ``--policies``.
- a stack for ``own_stack``: the drills on replicated stores, which a load test would starve. Not with ``--keep`` or
  ``--only``.
- another environment, for requirements that only it meets, such as a binary log. Not with ``--env``, ``--keep`` or
  ``--only``.
- a cluster with the platform, and an empty one. Not with ``--keep``, ``--only``, ``--limits`` or other policies.

Within a batch, scenarios run at the same time in these ways:

- Lanes share one stack, in up to six threads; none is added while more than two threads per core wait for a CPU.
  Neighbours in the table that have different lanes form a step. Each lane keeps its order, and one such as
  ``crash/redis`` runs only beside other lanes of ``crash/``. A scenario that ``disrupts`` a kind of server does not
  overlap with one that uses it, even through a dependency, unless each ``keeps_to_one_service``. One without a lane has
  the stack to itself. Lanes are off with ``--serial``, on Kubernetes, and on several whole stacks.
- Side stacks take the ``self_contained`` scenarios of one group, such as the long waits for alerts. Up to three start
  by default, each if it saves 45 s and fits into memory, and each is removed when its work is done.
- ``--jobs N`` asks for N stacks, side stacks or whole ones, whichever ends sooner. Each has a worker process. They
  start one by one, and a scenario that ``tolerates_load`` begins meanwhile. ``exclusive`` scenarios measure the
  machine, so they run after the other stacks are gone.

``--shard I/N`` splits the selection by expected durations and the cost of each start, before anything that depends on
the machine. A scenario without a row in ``measured_durations.json`` counts its ``expected_duration_s``, else its
estimate in ``scenarios/durations.py``, else 3 s (1 s in a lane).
"""
