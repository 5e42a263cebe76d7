"""Marks and arguments that let test messages and test queues be found and removed from RabbitMQ."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

PROBE_HEADER = "sim-probe"
"""Marks test messages, to distinguish them from the platform's own."""

SELF_REMOVAL: Mapping[str, Any] = {"x-expires": 15 * 60 * 1000}
"""Arguments for test queues. If sim itself was killed, a queue expires after 15 minutes without use."""
