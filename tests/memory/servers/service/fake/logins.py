"""Whether the modelled servers accept the credentials that a service's pod was started with."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from tests.memory.servers.mysql.fake import FakeMySqlState
from tests.memory.servers.object_store.fake import FakeObjectState
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker
from tests.memory.servers.redis.fake import FakeRedisState


@dataclass(frozen=True, slots=True)
class PodLogins:
    """``substitute`` fills in the stack's secrets. A server that the plan lacks refuses nobody."""

    processes: FakeProcesses
    broker: FakeBroker
    caches: Mapping[str, FakeRedisState]
    objects: Mapping[str, FakeObjectState]
    substitute: Callable[[str], str]

    def database(self, pod: str, state: FakeMySqlState) -> bool:
        account = state.accounts.get((self._variable(pod, "DB_USERNAME"), "%"))
        return account is None or account.accepts(self._variable(pod, "DB_PASSWORD"))

    def rabbitmq(self, pod: str) -> bool:
        user = self.broker.users.get(self._variable(pod, "RABBITMQ_USER"))
        return user is not None and user.password == self._variable(pod, "RABBITMQ_PASSWORD")

    def redis(self, pod: str) -> bool:
        name, password = self._variable(pod, "REDIS_USERNAME"), self._variable(pod, "REDIS_PASSWORD")
        return all(name in state.users and password in state.users[name].passwords for state in self.caches.values())

    def object_store(self, pod: str) -> bool:
        access, secret = self._variable(pod, "AWS_ACCESS_KEY_ID"), self._variable(pod, "AWS_SECRET_ACCESS_KEY")
        return all(state.secret_keys.get(access) == secret for state in self.objects.values())

    def _variable(self, pod: str, name: str) -> str:
        process = self.processes[pod]
        return process.variables.get(name) or self.substitute(process.spec.environment.get(name, ""))
