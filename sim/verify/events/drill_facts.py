"""What the checks know of a drill. It is recorded with each injection, so that they need no table of drills."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class DrillFacts:
    """``when`` ends the sentence "Rows were lost when …". ``not_back`` says that the workload did not recover.

    ``replaces_pod``: the pod is shut down and a new one is created. Otherwise its container crashes and restarts.
    ``all_at_once_fix`` is for a workload that loses all its pods at the same time. With ``stops_all_pods`` that is
    the fault itself, and its downtime is no finding. Without ``judges_recovery``, a check of the drill's own says why
    a workload did not come back, and without ``judges_writes`` what it has lost. ``is_routine``: it is part of normal
    operation, and should cost no request.
    """

    when: str
    replaces_pod: bool = True
    not_back: str = ""
    all_at_once_fix: str = ""
    stops_all_pods: bool = False
    judges_recovery: bool = True
    is_routine: bool = False
    judges_writes: bool = True
    drops_unsynced: bool = False
    """The volumes lose what was not synced."""
    kills_process: bool = False
    """The fault is a kill of one container's process."""
    caveat: str = ""
    """What it does not show when no write was lost."""
    reconnect_fix: str = ""
    """The advice for a program that does not work again after it, in place of the general one."""
    cuts_connections: bool = False
    """Its targets are the clients, and nothing happens to their peers."""
    silences_connections: bool = False
    """With ``cuts_connections``: the clients hear nothing of that."""
    aims_at_a_write: bool = False
    """It hits its target while that has a write in hand, and no other."""


@dataclass(frozen=True, slots=True)
class Loss:
    """A loss that follows from a server's settings. ``field`` leads from its container to what has to change."""

    container: str
    fix: str
    is_cache: bool = False
    field: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Reason:
    """Why a drill spares a workload. ``unless_disposable``: ``--disposable`` lifts it.

    ``blocks_drains``: its PDB would refuse every eviction. ``evidence``: what the server has said. It may need
    redaction, so it is recorded beside the reason.
    """

    why: str
    unless_disposable: bool = False
    loss: Loss | None = None
    blocks_drains: bool = False
    evidence: str = ""
