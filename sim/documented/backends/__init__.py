"""The interface to every place where the documented platform can run, and the table of them.

A new backend is one folder of ``sim/documented/`` and one line in ``table.py``; it is then a value of ``--runtime``.
Its ``backend.py`` has a subclass of ``Backend``, and imports drivers only inside its methods.
``tests/unit/samples/read_only`` is a small example.

- Any run needs ``runtime``, and ``lacks``: each capability that it does not have, with the reason for the report.
- ``sim run`` needs ``start``, and ``prepare`` if there are images to get. ``--stack`` needs ``find`` and ``attach``.
- ``sim ls`` and ``sim down`` need ``stacks``, ``summary`` and ``remove``.

The stack's ``control`` implements ``Inspection`` and the parts for the backend's capabilities. ``without(control,
lacks)`` in ``sim/stacks/control.py`` refuses the rest.
"""
