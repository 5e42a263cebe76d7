"""Starts the stand-in for Argo CD in the agent."""

from __future__ import annotations

import logging

from sim.clock import SystemClock
from sim.cluster.agent_context import AgentContext
from sim.cluster.applying import Applier
from sim.cluster.controller import Controller
from sim.cluster.gitops.application import APPLICATIONS, DEFINITION, NAMESPACE
from sim.cluster.gitops.syncing import Syncer
from sim.cluster.operators.kinds import DEFINITIONS, is_defined_by_sim
from sim.cluster.resources import NAMESPACES, Object, name_of, namespace_of
from sim.errors import Refused, SimError
from sim.support.waiting import poll

_POLL_S = 1.0
"""Argo CD asks Git every three minutes; a repository on this machine can be asked far more often."""
_SERVED_S = 60.0
_log = logging.getLogger(__name__)


def start_gitops(context: AgentContext) -> None:
    if _stands_in(context):
        Applier(context.api, "sim").apply(DEFINITION)
    context.api.apply(NAMESPACES, {"metadata": {"name": NAMESPACE}})
    poll(
        lambda: context.api.items(APPLICATIONS),
        SystemClock(),
        deadline_s=_SERVED_S,
        satisfied=lambda _: True,
        retry=Refused,
    )
    applications = _Applications(context)
    Controller("gitops", applications.reconcile, [applications.store], resync_s=_POLL_S).start(context.stopping)


def _stands_in(context: AgentContext) -> bool:
    return is_defined_by_sim(context.api.get(DEFINITIONS, "", name_of(DEFINITION)))


class _Applications:
    def __init__(self, context: AgentContext) -> None:
        self._context = context
        self.store = context.cache.store(APPLICATIONS)
        self._syncers: dict[str, Syncer] = {}

    def reconcile(self) -> None:
        # The watch may lag behind the status written a moment ago, and a sync would then be made twice.
        listed = self._context.api.items(APPLICATIONS) if self.store.objects() and _stands_in(self._context) else []
        current = {application["metadata"]["uid"]: application for application in listed}
        for uid in self._syncers.keys() - current.keys():
            self._syncers.pop(uid).close()
        for uid, application in current.items():
            try:
                self._syncer(uid, application).reconcile(application)
            except SimError as error:
                _log.warning(
                    "%s/%s: %s %s", namespace_of(application), name_of(application), error.what, error.evidence
                )
            except Exception:  # noqa: BLE001 - one odd Application must not stop the others
                _log.exception("%s/%s failed", namespace_of(application), name_of(application))

    def _syncer(self, uid: str, application: Object) -> Syncer:
        if uid not in self._syncers:
            folder = self._context.cluster.folder / "gitops" / uid
            self._syncers[uid] = Syncer(self._context.api, self._context.cache, name_of(application), folder)
        return self._syncers[uid]
