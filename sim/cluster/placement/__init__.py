"""Asks the real scheduler, controllers and API server how a deployment fares on a target. Nothing runs."""
