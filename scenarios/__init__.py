"""The scenarios of the documented platform. They are imported as :mod:`sim.scenarios`."""
