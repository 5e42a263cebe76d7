"""One folder for each kind of server that a topology can have: its plan, readiness probe and scenarios' client.

Another server of a known kind is only an entry in the topology. A new kind is a folder and a row in ``kinds.py``;
``tests/unit/samples/static_web`` is a small example. The classes explain every field.

- ``kind.py`` exports a ``Kind``: its image, memory and readiness path, and what ``sim env`` and ``sim shell`` give.
  ``sim status`` imports every one, so it imports neither a driver nor ``plan.py``.
- ``plan.py`` exports ``PLANNERS``, which turn the topology's entry into pods. With ``adds_policies``, ``policies.py``
  exports ``added_policies``.
- ``readiness.py`` exports ``PROBE``, if the kind has a probe by its own protocol and is not ``probed_like`` another.
- ``connect.py`` exports ``LIVE``: the client, and where the kind has such, setup, permission tests, rotation, and the
  settings and data that a reset restores. Data that a reset records takes a field in ``RecordedContents``.
- ``tests/memory/servers/KIND/fake.py`` exports ``MODEL``: the server in memory, and its metrics page.
- Its image is an entry in ``sim/engine/images/lock.yaml``, with a recipe if it can be built from packages.

A plan declares each setting that the document lacks, with ``draft.differences_of``. A pure test fails on an undeclared
one, and ``nox -s integration -- document`` compares the running data servers with those of the document's manifests.
Other code asks what a kind is (``stores_traces``, ``sidecar_of``, ``on_request``), never for its name. A topology lists
it under ``servers``, and scenarios get its client from ``context.servers.client(name)``.
"""
