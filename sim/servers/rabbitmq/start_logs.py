"""Recognises a RabbitMQ node whose start has gone wrong, by its log."""

from __future__ import annotations

import re

HUNG_IMPORT = re.compile(r"\[error\].*(?:\[definition_import_pool\]|vhost '[^']*' is down)")
"""What a node logs when it needs a restart, because another node joined while the definitions were imported.

With RabbitMQ 4.0.5 that can crash a worker of the importing node, which then waits for it for ever. With 3.12 the
joining node can miss the new virtual host, and never start it.
"""
