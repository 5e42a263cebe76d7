"""A service of the user's that does not start has failed, while any other server leaves the run without a verdict."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from sim.errors import MigrationFailed, NotReady, ServiceFailed
from sim.topology.plan.model import Plan


@contextmanager
def failing_for_users_services(plan: Plan) -> Iterator[None]:
    """Around the start of a stack. Such a service begins only when all its servers are ready. Raises ServiceFailed."""
    try:
        yield
    except (NotReady, MigrationFailed) as error:
        users = {server.name for server in plan.servers if server.app in plan.users_images}
        if error.server not in users:
            raise
        what = f"FAIL: your service does not start. {error.what}"
        raise ServiceFailed(what, evidence=error.evidence, next_step=error.next_step) from error
