"""The prefix of all that sim creates on a user's server."""

from __future__ import annotations

SCRATCH = "sim_verify"
"""How the names of sim's schemas, tables, queues and keys on a user's server begin."""
