"""Faults that prove their effect and heal themselves: ``sim docs faults``."""
