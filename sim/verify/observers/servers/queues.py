"""Reads the user's own queues from a running broker, and has sim's queues made like them."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from http import HTTPStatus

from sim.cluster.resources import Object
from sim.cluster.streams import execute
from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.servers.discovered.clustering import Command, Queue, Queues
from sim.servers.discovered.container import text_of
from sim.servers.web import http_get
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.servers import QueueModel, QueuesRead

_API_TIMEOUT_S = 30.0


def command_in(platform: Deployed, server: Server, pod: Object) -> Command:
    return partial(execute, platform.cluster.api, pod, server.container.name)


def read_queues(platform: Deployed, recorder: Recorder, server: Server) -> Sequence[Queue]:
    """Reads and records the server's queues. Empty for a server that has none, or does not tell."""
    if (queues := server.store.clustering.queues) is None:
        return ()
    subject = str(server.workload.id)
    try:
        user_queues = _list_queues(platform, server, queues)
    except SimError as error:
        recorder.record(
            QueuesRead(target=subject, outcome=Outcome.INDETERMINATE, message=f"{error.what} {error.evidence}")
        )
        return ()
    pods = platform.view.wanted(server.workload)
    recorder.record(QueuesRead(target=subject, outcome=Outcome.OK, pods=pods, queues=tuple(user_queues)))
    return user_queues


def _list_queues(platform: Deployed, server: Server, queues: Queues) -> Sequence[Queue]:
    """Lists the queues with a command in a pod, or else through the management API.

    In the user's cluster, sim's Role lets it run no command in a pod.
    """
    pod = _ready_pod(platform, server)
    if platform.cluster.capabilities.may_change_workloads:
        return queues.by_command(command_in(platform, server, pod))
    address = pod["status"]["podIP"]
    if platform.relay.refusal(address, queues.api_port):
        raise Unreachable("It has no management API, and sim runs no command in a pod of your cluster.")
    account = server.credentials
    endpoint = platform.relay.endpoint(address, queues.api_port)

    def get(path: str) -> object:
        answer = http_get(
            endpoint, path, auth=(text_of(account.user), text_of(account.password)), timeout_s=_API_TIMEOUT_S
        )
        if answer.status != HTTPStatus.OK:
            raise Refused(f"Its management API answered {answer.status}.", str(answer.status))
        try:
            return answer.json()
        except ValueError:
            raise Unreachable("Its management API did not answer with JSON.") from None

    return queues.by_api(get)


def _ready_pod(platform: Deployed, server: Server) -> Object:
    if not (pods := platform.view.ready_pods(server.workload)):
        raise Unreachable(f"{server.workload.name} has no ready pod.")
    return pods[0]


def weakest(user_queues: Sequence[Queue]) -> Queue | None:
    """The durable queue that is most likely to lose messages.

    That the others lose their messages needs no drill. A stream is read in another way.
    """
    durable = (queue for queue in user_queues if queue.is_durable and queue.type in {"classic", "quorum"})
    return min(durable, key=lambda queue: (queue.type != "classic", queue.is_replicated), default=None)


def imitate_queues(platform: Deployed, recorder: Recorder, server: Server) -> None:
    """Has sim's test queues made like the user's weakest one.

    A policy is set only on sim's own cluster. Without it, a mirrored queue is most like a quorum queue.
    """
    model = weakest(read_queues(platform, recorder, server))
    queues = server.store.clustering.queues
    if model is None or queues is None:
        return
    if model.replication and not platform.cluster.capabilities.may_change_workloads:
        return
    if model.replication:
        try:
            command = command_in(platform, server, _ready_pod(platform, server))
            queues.imitate(command, model, text_of(server.credentials.database) or "/")
        except SimError as error:
            platform.note(f"The drills of {server.workload.id} use a quorum queue, unlike yours: {error.what}")
            return
    platform.replication.queue_types[server.workload.id] = model.type
    recorder.record(QueueModel(target=str(server.workload.id), outcome=Outcome.OK, queue=model.label, type=model.type))
