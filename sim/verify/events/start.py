"""The events of step 3, and those of the whole run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.verdict import Fidelity
from sim.verify.events import operations as ops
from sim.verify.events.common import Awaited, NotReady
from sim.verify.events.event import Event, Record, inline_if


@dataclass(frozen=True, kw_only=True)
class ClusterUsed(Event):
    """Recorded once for a run."""

    op = ops.CLUSTER

    shared: bool
    """It is the user's cluster, and not sim's own."""
    command: str
    """The one that verifies the same manifests locally."""


@dataclass(frozen=True, kw_only=True)
class LeftOut(Event):
    """What a step did not try; OK if on purpose."""

    op = ops.LEFT_OUT

    what: str
    why: str
    owed: bool
    """The stored key for "needs evidence". Unless the step has other evidence, it is UNKNOWN."""


@dataclass(frozen=True, kw_only=True)
class ApplyRejected(Event):
    op = ops.APPLY

    message: str
    no_operator: bool
    """The cluster lacks the CRD of its kind."""


@dataclass(frozen=True, kw_only=True)
class HelmEnded(Event):
    """How a command of Helm has ended. UNSURE if sim has ended it for no fault of a workload."""

    op = ops.HELM

    release: str
    command: str
    message: str = ""
    """Helm's error, or why sim has ended it."""
    has_rendered: bool = False
    objects: tuple[str, ...] = ()
    awaited: bool = False
    """Helm was waiting for the target. Otherwise that is any workload of the release."""
    hook: str = ""
    """The awaited hook's event, such as ``pre-install``."""
    restarts_in_place: bool = False
    """Its restartPolicy is OnFailure, so it uses up its attempts sooner on sim's nodes than on others."""
    cause: NotReady | None = None
    failed_earlier: bool = False
    """It did not run, since an earlier run on this kept cluster has applied the objects after Helm had failed."""


@dataclass(frozen=True, kw_only=True)
class NotOperated(Event):
    """A custom resource without Ready pods. FAILED if its operator ran; else that, or an image, was not available."""

    op = ops.NOT_OPERATED

    message: str
    evidence: str = ""
    """Its status."""
    log: str = ""


@dataclass(frozen=True, kw_only=True)
class ImageUnavailable(Event):
    """A workload's image that could not be pulled or built."""

    op = ops.IMAGE

    image: str
    message: str
    evidence: str
    option: str
    """The option of the command that would supply it."""
    is_absent: bool
    """Its registry has answered that it does not have it."""
    build_failed: bool


@dataclass(frozen=True, kw_only=True)
class Crash(Record):
    """The earlier run of a server's container."""

    exit_code: int
    ended_at: str | None
    log: str


@dataclass(frozen=True, kw_only=True)
class Guess(Record):
    """What sim has guessed for a workload: the ``keys`` of a Secret or ConfigMap, or the ``kind`` of a server."""

    holder: str = ""
    """The name of that object. Without ``keys``, not even these are known."""
    keys: tuple[str, ...] = ()
    readers: tuple[str, ...] = ()
    """The variables that have those values, and the paths at which that object is mounted."""
    has_all_keys: bool = False
    server: str = ""
    """Its name in ``supply.servers``."""
    kind: str = ""
    is_configured: bool = False
    """The settings describe that server, so that only its certificate and its ports are sim's choice."""
    lacks: str = ""
    """What the workload's settings ask for, and that server does not have."""
    likely_source: Mapping[str, str] = field(default_factory=dict)
    """The entry of ``supply.sources`` that may have the values."""


@dataclass(frozen=True, kw_only=True)
class Missing(Event):
    """What a workload's pods were seen to ask for outside, and did not get: a host, a port of one, or an answer."""

    op = ops.MISSING

    server: str
    """Its name in ``supply.servers``: the host, or the variable through which a Secret gives it."""
    is_supplied: bool = False
    """Whether that entry exists, so that only the port or the request is missing."""
    port: int = 0
    scheme: str = ""
    method: str = ""
    path: str = ""
    """With ``*`` for what may be an id or a token."""
    kind: str = ""
    """The kind of server that its name or port suggests."""
    compose: str = ""
    """The Compose service that seems to stand for it."""


@dataclass(frozen=True, kw_only=True)
class Start(Awaited):
    """Whether a workload became Ready, or a Job completed."""

    op = ops.START

    wanted: int
    """The number of its pods."""
    after_s: float | None
    """None if somebody else had applied it."""
    restarts: int
    fidelity: Fidelity
    own_program: bool
    stand_ins: tuple[str, ...]
    """The containers in which a stand-in runs."""
    versions: Mapping[str, str]
    """By container, the version that sim has supplied for its image."""
    crash: Crash | None = field(default=None, metadata=inline_if("exit_code"))
    log: str = ""
    operators_object: str = ""
    """The missing object that an operator would create."""
    operators_hosts: tuple[str, ...] = ()
    """Its variables that name a host which an operator would create."""
    has_made_up_values: bool = False
    may_miss_api_server: bool = False
    """With ``--deploy``: it has permissions there, and its egress is blocked."""
    guesses: tuple[Guess, ...] = ()
    """What sim has supplied for it without knowing it."""
    ignored_fields: tuple[str, ...] | None = None
    """What a stand-in for an operator has ignored, of it or of a resource that it uses. None in released reports."""
    withheld_hosts: tuple[str, ...] = ()
    """Its variables with a host outside the cluster that sim has not supplied, because it is probably misspelt."""
    missed_hosts: tuple[str, ...] = ()
    """If a workload has not started: the entries of ``supply.servers`` that this one was seen to miss until then."""
    skipped_jobs: tuple[str, ...] = ()
    """The names of the Jobs that use one of its servers, and in which a stand-in did nothing."""
    is_application: bool = False
    """It runs a program of the user's for good, and is no recognised server."""
    probe_paths: tuple[str, ...] = ()
    """Of an application: the HTTP paths that its probes ask, also by a command."""
    needs: tuple[str, ...] = ()
    """The workloads that it may call, and the Jobs that may set its servers up."""
    may_lack_memory: bool = False
    """The pods of the deployment request more than sim's machine had for them."""
    emptied_mounts: Mapping[str, str] = field(default_factory=dict)
    """The paths at which it has an empty directory in place of an inline volume, each with the missing driver."""
    left_out_hosts: tuple[str, ...] = ()
    """The names of the Services that have no pods, because only a part of the deployment was started."""


@dataclass(frozen=True, kw_only=True)
class ServicePortCheck(Event):
    """Whether a port of a Service accepts a connection."""

    op = ops.SERVICE_PORT

    port: int
    message: str
    stand_in: bool
