"""Operations that test a RabbitMQ user's permissions, each harmless where it is allowed, and the permissions they need.

Why they are harmless: a queue that the user may delete is only declared; a message carries another user's ``user_id``,
and a declaration or a consumer an invalid argument, for which the broker refuses them after the permission check; and
the binding that is deleted does not exist.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

Action = Literal["delete-queue", "consume", "purge", "declare-queue", "publish", "unbind", "redeclare-exchange"]
Permission = Literal["configure", "write", "read"]

_NEEDS: Mapping[Action, Permission] = {
    "delete-queue": "configure",
    "declare-queue": "configure",
    "redeclare-exchange": "configure",
    "consume": "read",
    "purge": "read",
    "publish": "write",
    "unbind": "write",
}
# The name under which RabbitMQ checks permissions on the default exchange.
_DEFAULT_EXCHANGE = "amq.default"


@dataclass(frozen=True, slots=True)
class Patterns:
    """RabbitMQ's three permission patterns, regular expressions for resource names."""

    configure: str
    write: str
    read: str


@dataclass(frozen=True, slots=True)
class BrokerAttempt:
    """``resource`` is a queue or, for publish and redeclare, an exchange; ``exchange`` is the one to unbind from."""

    action: Action
    resource: str
    exchange: str = ""

    def allowed_by(self, patterns: Patterns) -> bool:
        """Whether a user with these patterns may do it."""
        found = re.search(getattr(patterns, _NEEDS[self.action]), self.resource or _DEFAULT_EXCHANGE)
        if found is None:
            return False
        return self.action != "unbind" or re.search(patterns.read, self.exchange or _DEFAULT_EXCHANGE) is not None
