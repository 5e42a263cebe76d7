"""A service of the user's that does not start has failed, while any other server leaves the run without a verdict."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from sim.documented.backends.interface import StackRequest
from sim.documented.servers.service.plan import given_images
from sim.errors import MigrationFailed, NotReady, ServiceFailed


@contextmanager
def failing_for_users_services(request: StackRequest) -> Iterator[None]:
    """Around the start of a stack. Such a service begins only when all its servers are ready. Raises ServiceFailed."""
    try:
        yield
    except (NotReady, MigrationFailed) as error:
        deployments = {*given_images(request.file.topology), *request.options.images}
        if not any(server.name == error.server and server.app in deployments for server in request.planned.servers):
            raise
        what = f"FAIL: your service does not start. {error.what}"
        raise ServiceFailed(what, evidence=error.evidence, next_step=error.next_step) from error
