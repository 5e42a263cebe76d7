"""A released name of :mod:`sim.topology.autoscaling`."""

from sim.released_names import stand_for

stand_for(__name__)
