"""The numbers of the copies of a deployment that are drilled side by side."""

from __future__ import annotations

FIRST_COPY = 1
"""The number of the first copy of a deployment, which every run has."""
