"""Decides whom a failure belongs to.

A *doubt* is something that sim has guessed, supplied, replaced or ignored, and that can explain the failure at hand.
With one, the result is UNKNOWN and says what would settle it. It is never a PASS.
"""
