"""The events of the drills ``upgrade`` and ``rollback``."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum

from sim.checks.timed import Timed
from sim.history import Outcome
from sim.verdict import Fidelity
from sim.verify.events import operations as ops
from sim.verify.events.common import HttpOutcome, NotReady
from sim.verify.events.event import Event, Record, inline_for


@dataclass(frozen=True, kw_only=True)
class UpgradeLeftOut(Event):
    op = ops.UPGRADE_LEFT_OUT

    why: str


@dataclass(frozen=True, kw_only=True)
class UpgradeBegan(Event):
    op = ops.UPGRADE_BEGAN


@dataclass(frozen=True, kw_only=True)
class Update(Event):
    """The API server's answer to an object that is new or has changed."""

    op = ops.UPDATE

    immutable: tuple[str, ...]
    """The changed fields that are predicted to be rejected."""
    as_written: bool = False
    """They have changed in what sim applied, as they have in the manifests."""
    code: str = ""
    """The HTTP status of a rejection."""
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class ServerSideUpdate(Event):
    """The API server's answer to a dry run of the same change by server-side apply."""

    op = ops.SERVER_SIDE_UPDATE

    message: str = ""


class KeptBecause(StrEnum):
    """Why an upgrade leaves a Secret or a ConfigMap as it is."""

    INSTALL_HOOK = "install-hook"
    IMMUTABLE = "immutable"
    NOT_IN_MANIFESTS = "not-in-manifests"
    """A Job, an operator or somebody else creates it."""
    NOT_UPDATED = "not-updated"


@dataclass(frozen=True, kw_only=True)
class MissingKey(Record):
    """A key that the new pods require, and that the old version's Secret or ConfigMap does not have."""

    kind: str
    name: str
    key: str
    kept_because: KeptBecause


@dataclass(frozen=True, kw_only=True)
class Upgraded(Event):
    """Whether a workload is Ready after the upgrade; UNSURE if it was not before."""

    op = ops.UPGRADED

    fidelity: Fidelity
    not_shown: str
    """Why its being Ready proves nothing."""
    replaced: bool = False
    """All its pods are new."""
    cause: NotReady | None = field(default=None, metadata=inline_for(Outcome.FAILED))
    missing: MissingKey | None = None


@dataclass(frozen=True, kw_only=True)
class ServiceGap(Event, Timed):
    """For how long a Service had no endpoint during the upgrade; FAILED if it still has none."""

    op = ops.SERVICE_GAP

    without_endpoint_s: float
    ports: tuple[int, ...]
    """Those of the old version that the new one still has."""
    expected: str
    """Why every rollout has that downtime."""
    has_lost_readiness: bool = False
    """Meanwhile a pod that was to stay had failed its probes, or had crashed."""


@dataclass(frozen=True, kw_only=True)
class LoginAttempt(Event):
    """A login with one account. FAILED if it was rejected; UNSURE without an answer."""

    op = ops.LOGIN

    phase: str
    """``ON_EMPTY_VOLUMES``, ``BEFORE`` or ``AFTER``. Only the last has the fields with a default."""
    account: str
    message: str
    replaced: bool = False
    """The server's pods are new."""
    in_use: bool = False
    """A new pod of a client has the account."""
    is_stale: bool = False
    """Only pods of the old version have it."""
    is_new: bool = False
    """It is the server's own, and the new version has added or changed it."""


@dataclass(frozen=True, kw_only=True)
class StartChange(Record):
    """A command or script that the new pods run at their start, and the old ones did not."""

    what: str
    deletes: bool
    """It has a new command that deletes directories or data."""


@dataclass(frozen=True, kw_only=True)
class KeptData(Record):
    whole: tuple[str, ...]
    """The test writes that are intact."""
    moved: str
    """How the place of its data has changed."""
    fidelity: Fidelity
    recreated: bool
    """Its update was rejected, so sim deleted it and created it again."""
    start_changes: tuple[StartChange, ...] = ()


@dataclass(frozen=True, kw_only=True)
class DataRead(Event):
    """What a server has after the upgrade. FAILED if it could not be read; UNSURE if sim did not try."""

    op = ops.DATA_READ

    data: KeptData | None = field(default=None, metadata=inline_for(Outcome.OK))
    message: str = ""


@dataclass(frozen=True, kw_only=True)
class FailingAnswer(HttpOutcome, Timed):
    pod: str
    log: str
    after_s: float
    works_when_fresh: bool | None = None
    """Whether the new version has answered that path on an empty cluster; None if it was not asked."""


@dataclass(frozen=True, kw_only=True)
class Answers(Event):
    """Whether a program answers after the upgrade what it answered before."""

    op = ops.ANSWERS

    failing: FailingAnswer | None = field(default=None, metadata=inline_for(Outcome.FAILED, Outcome.INDETERMINATE))


@dataclass(frozen=True, kw_only=True)
class Gone(Event):
    """Something that has served before the upgrade, and does not after it."""

    op = ops.GONE

    what: str
    aspect: str = ""


@dataclass(frozen=True, kw_only=True)
class SettingsChanged(Event):
    """The variables and files of a workload that the upgrade changes. OK if it has replaced the pods, too."""

    op = ops.SETTINGS_CHANGED

    names: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class Recreated(Event):
    """An object that has another UID after the upgrade."""

    op = ops.RECREATED

    hook: str


@dataclass(frozen=True, kw_only=True)
class RequestCost(Record):
    path: str
    old_cpu_ms: float
    new_cpu_ms: float


@dataclass(frozen=True, kw_only=True)
class CostCompared(Event):
    """What one pod of a program has taken in each version."""

    op = ops.COST

    requests: tuple[RequestCost, ...]
    old_memory_mib: float
    new_memory_mib: float
    old_contention: tuple[tuple[float, ...], ...] = ()
    new_contention: tuple[tuple[float, ...], ...] = ()
    """The rows of a ``Contention``, while that version's requests were measured."""
