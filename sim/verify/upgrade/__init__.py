"""The drill ``upgrade``: writes to the old side of ``--against``, applies the new side under load, and reads."""
