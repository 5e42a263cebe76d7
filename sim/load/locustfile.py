"""``locust -f sim/load/locustfile.py``: the simulated shoppers; see :mod:`sim.actions.load.locust_program`."""

from sim.actions.load.locust_program import ShopUser

__all__ = ["ShopUser"]
