"""What the user has asked of the steps that run on a cluster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.cluster.capabilities import IN_NEW_NAMESPACES, ON_EXISTING_WORKLOADS, ON_OWN_CLUSTER, Activity, Capabilities
from sim.support.object_id import ObjectId
from sim.support.settings.journeys import Journey
from sim.support.settings.load_settings import LoadSettings
from sim.support.settings.objectives import Objective
from sim.support.settings.project import Project
from sim.support.settings.supply_settings import SupplySettings
from sim.support.shard_choice import ShardChoice
from sim.verify.events.operations import CRON_JOBS, OF_OLD_CLUSTER
from sim.verify.images import ImageOptions
from sim.verify.left_out import LeftOut

if TYPE_CHECKING:
    from sim.cluster.ephemeral.site import DeploySite
    from sim.cluster.shared.cluster import Authorization
    from sim.cluster.shared.consent import Consent
    from sim.manifests.target.model import Target
    from sim.manifests.units.finding import Unit


NO_DRILLS = "none"
"""As the value of ``--drills``: step 5 only tries the journeys."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveOptions:
    """The options of steps 3 to 6.

    ``shared`` and ``deploy`` choose the cluster; without either, sim starts one. The command line sets them and
    ``deployment/cluster_source.py`` reads them. Everything else asks the properties below.
    """

    seed: int = 0

    shared: Authorization | None = None
    """What may be done to the workloads that run in the user's cluster."""
    deploy: DeploySite | None = None
    """The user's cluster, if the manifests are deployed there."""
    keep: bool = False
    reuse: bool = False
    stack: str = ""
    """The name of sim's own cluster, if it is a stack's."""
    purpose: str = ""
    """Tells a cluster that was kept for these manifests from others."""

    left_out: LeftOut = field(default_factory=LeftOut)
    """What the part that the user has named does not need. ``urls`` and ``journeys`` are without it already."""

    images: Mapping[str, str] = field(default_factory=dict)
    """The image to run, by workload or by the image that it replaces."""
    obtaining: ImageOptions = field(default_factory=ImageOptions)
    supply: SupplySettings = field(default_factory=SupplySettings)
    shortens_delays: bool = False
    """Whether the initial delays of servers' readiness probes are shortened."""

    drills: tuple[str, ...] = ()
    """Those that ``--drills`` names; empty for all."""
    workloads: frozenset[ObjectId] = frozenset()
    """Those that ``--workload`` names; empty for all."""
    turns: frozenset[tuple[str, ObjectId]] | None = None
    """If only some findings are measured again: each drill, as ``--drills`` names it, with a workload that it hits."""
    complete: bool = False
    """Whether the drills do without shortcuts: every workload is drilled, and every fault has its full length."""
    jobs: int | None = None
    """How many copies of the deployment share the drills; None lets sim choose."""
    shard: ShardChoice | None = None
    minutes: float | None = None
    """No drill begins that would end later than this after the run's beginning."""
    fault_duration_s: float | None = None
    """For how long the drills that hold their fault do so, whatever the clients' probes do."""
    urls: tuple[str, ...] = ()
    """The project's URLs, which the drills request."""
    journeys: tuple[Journey, ...] = ()
    project: Project = field(default_factory=Project, repr=False)
    """The settings as they are written, whichever steps run. Step 1 checks them."""
    target: Target | None = field(default=None, repr=False)
    """The cluster on a copy of which step 1 places the manifests. No other step sees it."""
    beside: tuple[Unit, ...] = field(default=(), repr=False)
    """The other deployments that name this target."""

    url: str = ""
    locustfile: Path | None = None
    workers: int = 0
    """How many pods send the HTTP load; with 0 this process does."""
    objectives: Mapping[str, Objective] = field(default_factory=dict)
    load: LoadSettings = field(default_factory=LoadSettings)

    @property
    def capabilities(self) -> Capabilities:
        """The capabilities that the cluster will have, for what is decided before there is one."""
        if self.shared:
            return ON_EXISTING_WORKLOADS
        if self.deploy:
            return IN_NEW_NAMESPACES
        return ON_OWN_CLUSTER

    @property
    def consent(self) -> Consent | None:
        """What the owner of the workloads has allowed; None where sim deploys them."""
        return self.shared.consent if self.shared else None

    @property
    def most_error_percent(self) -> float:
        """The drills stop when more of the requests to undisturbed workloads fail."""
        return self.shared.limits.error_percent if self.shared else 100.0

    @property
    def storage_class(self) -> str:
        """The StorageClass that every PVC gets; empty if each keeps its own."""
        return self.deploy.storage_class if self.deploy else ""

    @property
    def runs_only_cron_jobs(self) -> bool:
        return self.drills == (CRON_JOBS,) or {workload.kind for workload in self.workloads} == {"CronJob"}

    @property
    def only_upgrades(self) -> bool:
        """Whether all the chosen drills run on the old side's cluster."""
        return bool(self.drills) and OF_OLD_CLUSTER.issuperset(self.drills)

    def wants(self, drill: str, workload: ObjectId) -> bool:
        return self.turns is None or (drill, workload) in self.turns

    @property
    def why_no_cron_jobs(self) -> str:
        """Why no CronJob may run on this cluster; empty if they may."""
        if not self.capabilities.controls_nodes:
            return "in your cluster it could change real data"
        return "a cluster that was kept may have data of yours" if self.reuse or self.stack else ""

    def allows(self, activity: Activity) -> bool:
        return self.shared is None or self.shared.does(activity)

    def copy_for_another_side(self) -> LiveOptions:
        """The options for the old side or a patched copy. Neither runs on a kept cluster or on the user's workloads."""
        return replace(self, keep=False, reuse=False, stack="", shared=None, minutes=None)
