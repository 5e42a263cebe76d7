"""The steps of ``sim verify`` that run on a cluster. They write history; ``sim.checks.verify.live`` judges it."""
