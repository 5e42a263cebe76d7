"""Corrects the inventory's servers with what their running pods show. Only where sim has deployed them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache, partial

from sim.cluster.resources import Object, name_of
from sim.errors import SimError, Unreachable
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.model import Workload
from sim.manifests.discover.observed import Observed, with_sources
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Credentials, Login
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.waiting import poll
from sim.verify.checks.accepted.accounts import client_accounts
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_accounts import candidates_for
from sim.verify.cluster.server_logins import AnsweringPort, find_login, has_both_roles, observed_of
from sim.verify.cluster.server_processes import RunningServer, running_servers
from sim.verify.deployment.start_record import closed_port

_MAX_PARALLEL_SERVERS = 8
_ANSWER_TIMEOUT_S = 10.0
"""How long a server is asked again that listens, but is still loading."""
_LOOK_INTERVAL_S = 5.0


def inspect_servers(platform: Deployed) -> None:
    """Asks each running server, and tells the gate of every password that it reads on the way."""
    try:
        servers = running_servers(platform, platform.without_supplied_servers().running())
    except SimError as error:
        platform.note(f"the servers' processes were not read, so their manifests decide: {error.what}")
        return
    if not servers:
        return
    platform.say("asking the servers")
    followed = {
        follower.workload.id: cluster.server.workload.id
        for cluster in clusters_of(platform.inventory)
        for follower in cluster.followers
    }
    inspector = _Inspector(platform, followed)
    for are_followers in (False, True):  # a follower has the accounts of its primary
        due = [running for running in servers if (running.guess.workload.id in followed) is are_followers]
        with ThreadPoolExecutor(_MAX_PARALLEL_SERVERS, thread_name_prefix="inspection") as pool:
            observed = list(pool.map(inspector.inspect, due))
        platform.cluster.raise_if_stopped()
        platform.inventory = platform.inventory.with_observed(observed)


@dataclass(frozen=True, slots=True)
class _Inspector:
    """``followed``: for each workload of replicas, that of its primary."""

    platform: Deployed
    followed: Mapping[ObjectId, ObjectId]

    def inspect(self, running: RunningServer) -> Observed:
        server = running.guess
        GATE.learn(candidates_for(running).secrets)
        answer = self._answer_of(running)
        observed = observed_of(running, answer)
        if answer is None or (account := answer.account) is None or server.store.ledger is None:
            return observed
        GATE.learn(filter(None, map(text_of, (account.password, account.root_password))))
        if observed.credentials:
            objects, namespace = self.platform.inventory.objects, server.workload.namespace
            observed = replace(observed, credentials=with_sources(observed.credentials, objects, namespace))
        pods = self.platform.view.ready_pods(server.workload)
        logins = [self._login(pod, answer.port, account) for pod in pods] if len(pods) > 1 else []
        return replace(observed, has_own_replicas=has_both_roles(server.store.ledger.access, logins))

    def _answer_of(self, running: RunningServer) -> AnsweringPort | None:
        if (ledger := running.guess.store.ledger) is None:
            return None
        read_accounts = cache(partial(self._read_accounts, running))

        def accounts() -> Iterator[Credentials]:
            """Its files are read only if the manifests are wrong."""
            yield from self._accounts_of_primary(running)
            yield running.guess.credentials
            yield from read_accounts()

        ask = partial(find_login, running, ledger.access, partial(self._login, running.place.pod), accounts)
        may_be_loading = running.process and running.ports and not running.guess.obstacle
        try:
            deadline_s = _ANSWER_TIMEOUT_S if may_be_loading else 0.0
            return poll(ask, self.platform.recorder.clock, deadline_s=deadline_s, retry=Unreachable, poll_s=1.0)
        except SimError:
            return None

    def _accounts_of_primary(self, running: RunningServer) -> Iterator[Credentials]:
        primary = self.followed.get(running.guess.workload.id)
        for server in self.platform.inventory.servers:
            if server.workload.id == primary and server.software == running.guess.software:
                yield server.credentials

    def _read_accounts(self, running: RunningServer) -> Sequence[Credentials]:
        """Those that its pod suggests, and then those of its clients."""
        platform = self.platform
        of_clients = [account for *_, account in client_accounts(running.guess, platform.inventory)]
        try:
            candidates = candidates_for(running, partial(platform.cluster.process_reader().match_files, running.place))
        except SimError:
            candidates = candidates_for(running)
        GATE.learn(candidates.secrets)
        return [*candidates.accounts, *of_clients]

    def _login(self, pod: Object, port: int, account: Credentials) -> Login:
        route = partial(self.platform.relay.endpoint, pod["status"]["podIP"], port)
        return Login(name_of(pod), route, account, self.platform.recorder.clock)


@dataclass(slots=True)
class PortFinder:
    """While the workloads start: tells a server that does not listen yet from one that has another port."""

    _looked_s: dict[ObjectId, float] = field(default_factory=dict)

    def is_listening(self, platform: Deployed, workload: Workload) -> bool:
        """Whether its servers accept connections. While one does not, its process is looked at now and then."""
        if not closed_port(platform, workload):
            return True
        if not platform.cluster.capabilities.deploys_workloads:
            return False
        now_s = platform.recorder.clock.now_s()
        if now_s - self._looked_s.setdefault(workload.id, now_s) >= _LOOK_INTERVAL_S:
            self._looked_s[workload.id] = now_s
            with suppress(SimError):
                _correct_ports(platform, workload)
        return False


def _correct_ports(platform: Deployed, workload: Workload) -> None:
    """Only to a port that the manifests mention: a server may open those for its peers first."""
    for running in running_servers(platform, [workload]):
        guess = running.guess
        meant = [port for port in running.ports if port in running.service_ports or port in guess.container.ports]
        if meant and guess.port not in running.ports:
            observed = replace(observed_of(running, None), port=meant[0])
            platform.inventory = platform.inventory.with_observed([observed])
