"""A released name of :mod:`sim.backends.undo`."""

from sim.released_names import stand_for

stand_for(__name__)
