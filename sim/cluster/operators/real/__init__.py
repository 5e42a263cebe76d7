"""The real operators that sim installs on its own cluster: a record for each, listed in ``table.py``.

To add one:

1. Add its images to ``sim/engine/images/lock.yaml``, each with a recipe. ``repository`` matches the image that its
   manifests name, ``go_source`` is its Go module, and the ``go_files`` of the first image are those manifests. The
   recipe copies them to ``/``.
2. Write a ``RealOperator``; ``cloudnative_pg.py`` is a small example. Give it a ``canary`` if it has webhooks.
3. List it in ``table.py``, in the help of ``sim cluster up --with``, and in ``docs/reference/local-cluster.md``.

A scenario runs it with ``context.cluster.real_controller(name)``, which builds nothing. The scenario also names it in
``stand_ins``, so that the result has its fidelity; add it to that field's type and to ``OPERATOR_PARTS``.
"""
