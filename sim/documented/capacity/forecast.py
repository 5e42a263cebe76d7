"""Predicts for a rate: pods, CPU usage, latency, the first component to saturate, and the cluster's size."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.documented.capacity.calibration import Calibration, Latency
from sim.documented.capacity.network import Network, StationLoad
from sim.documented.capacity.scaling import settled_pods
from sim.documented.capacity.stand_ins import Unpredicted, unpredicted
from sim.documented.capacity.stations import Deployment, Station, deployments
from sim.topology.model import EnvironmentName, Topology


@dataclass(frozen=True, slots=True)
class ForecastRow:
    """One deployment at this rate: ``pods`` after autoscaling; ``ceiling_per_s`` with its maximum of pods.

    ``is_idle``: it was measured, and requests cost it nothing.
    """

    deployment: Deployment
    pods: int
    cpu_s: float
    busy_cores: float
    utilisation: float
    ceiling_per_s: float
    is_idle: bool


@dataclass(frozen=True, slots=True)
class ClusterResources:
    """The total requests and limits of the predicted deployments' pods."""

    pods: int
    request_cores: float
    request_memory_bytes: int
    limit_cores: float
    limit_memory_bytes: int


@dataclass(frozen=True, slots=True)
class Forecast:
    """``sustained_per_s`` is the highest rate within the latency objective, with all autoscalers at their maximum."""

    rate_per_s: float
    rows: tuple[ForecastRow, ...]
    latency: Latency
    bottleneck: str
    ceiling_per_s: float
    sustained_per_s: float
    cluster: ClusterResources

    @property
    def overrun(self) -> tuple[str, ...]:
        """Deployments that cannot handle the rate."""
        return tuple(r.deployment.name for r in self.rows if r.utilisation >= 1)

    def row(self, name: str) -> ForecastRow:
        return next(r for r in self.rows if r.deployment.name == name)


@dataclass(frozen=True, slots=True)
class CapacityModel:
    """The deployments for which it predicts, and the cost of an average request for each."""

    deployments: Mapping[str, Deployment]
    calibration: Calibration
    left_out: Mapping[str, Unpredicted] = field(default_factory=dict)

    @classmethod
    def of(cls, topology: Topology, environment: EnvironmentName, calibration: Calibration) -> CapacityModel:
        left_out = unpredicted(topology, calibration)
        predicted = {name: found for name, found in deployments(topology, environment).items() if name not in left_out}
        return cls(predicted, calibration, left_out)

    @property
    def predicts_anything(self) -> bool:
        costs = self.calibration.cpu_s()
        return any(costs.get(name) for name in self.deployments)

    @property
    def has_stand_ins(self) -> bool:
        """Whether the measured response times include those of stand-ins."""
        return Unpredicted.STAND_IN in self.left_out.values()

    def base_latency(self) -> Latency:
        """At a low rate. Behind a stand-in, only the CPU time of the predicted deployments is known."""
        measured = self.calibration.latency
        if not self.has_stand_ins:
            return measured
        costs = self.calibration.cpu_s()
        own_s = min(measured.mean_s, sum(costs.get(name, 0.0) for name in self.deployments))
        return Latency(own_s, own_s, own_s, own_s)

    def pods_at(self, name: str, rate_per_s: float) -> int:
        deployment, measured = self.deployments[name], self.calibration
        busy_cores = rate_per_s * measured.cpu_s().get(name, 0.0)
        idle_cores = measured.idle_cores.get(name, 0.0)
        return settled_pods(deployment, busy_cores, idle_cores, measured.memory_bytes.get(name, 0))

    def load(self, name: str, pods: int) -> StationLoad:
        deployment = self.deployments[name]
        cores = deployment.pod_cores
        idle_cores = pods * self.calibration.idle_cores.get(name, 0.0)
        return StationLoad(Station.of(cores, pods), self.calibration.cpu_s().get(name, 0.0), idle_cores)

    def network(self, pods: Mapping[str, int]) -> Network:
        return Network({name: self.load(name, pods[name]) for name in self.deployments}, self.base_latency())

    def at_most(self) -> Network:
        """The network with every autoscaler at its maximum."""
        return self.network({name: d.most_pods for name, d in self.deployments.items()})

    def forecast(self, rate_per_s: float, p99_bound_s: float) -> Forecast:
        pods = {name: self.pods_at(name, rate_per_s) for name in self.deployments}
        network, at_most = self.network(pods), self.at_most()
        bottleneck, ceiling_per_s = at_most.first_to_saturate()
        return Forecast(
            rate_per_s=rate_per_s,
            rows=tuple(self._row(name, pods[name], network, at_most, rate_per_s) for name in self.deployments),
            latency=network.latency(rate_per_s),
            bottleneck=bottleneck,
            ceiling_per_s=ceiling_per_s,
            sustained_per_s=at_most.knee_per_s(p99_bound_s),
            cluster=self._cluster(pods),
        )

    def _row(self, name: str, pods: int, network: Network, at_most: Network, rate_per_s: float) -> ForecastRow:
        load = network.loads[name]
        return ForecastRow(
            deployment=self.deployments[name],
            pods=pods,
            cpu_s=load.cpu_s,
            busy_cores=rate_per_s * load.cpu_s,
            utilisation=load.utilisation(rate_per_s),
            ceiling_per_s=at_most.loads[name].ceiling_per_s(),
            is_idle=self.calibration.cpu_s().get(name) == 0,
        )

    def _cluster(self, pods: Mapping[str, int]) -> ClusterResources:
        counted = [(self.deployments[name], count) for name, count in pods.items()]
        return ClusterResources(
            pods=sum(pods.values()),
            request_cores=sum(d.request_cores * n for d, n in counted),
            request_memory_bytes=sum(d.request_memory_bytes * n for d, n in counted),
            limit_cores=sum((d.limit_cores or d.pod_cores) * n for d, n in counted),
            limit_memory_bytes=sum((d.limit_memory_bytes or 0) * n for d, n in counted),
        )

    def rate_of(self, users: float) -> float:
        """The request rate of this many concurrent shoppers while responses are fast (Little's law)."""
        return users / self._turn_s()

    def users_of(self, rate_per_s: float) -> float:
        """The number of concurrent shoppers that produce this rate."""
        return rate_per_s * self._turn_s()

    def _turn_s(self) -> float:
        """The time between two requests of a shopper: the response time plus the think time."""
        return self.calibration.think_s_per_request + self.base_latency().mean_s
