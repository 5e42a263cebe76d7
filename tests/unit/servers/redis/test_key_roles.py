"""What the name of a Redis key tells: a stable name without content, and whether its entries have come to rest."""

from __future__ import annotations

import pytest

from sim.servers.discovered.usage import LocationRole
from sim.servers.redis.discovered.key_roles import pattern_of, role_of, role_of_job


@pytest.mark.parametrize(
    ("key", "pattern"),
    [
        ("done", "done"),
        ("order:17", "order:*"),
        ("order17", "order*"),
        ("order_17", "order_*"),
        ("user:ann@example.com:orders", "user:*:orders"),
        ("rq:job:abcdefab-aaaa-4bbb-8ccc-ddddeeeeffff", "rq:job:*"),
        ("celery-task-meta-abcdefab-aaaa-4bbb-8ccc-ddddeeeeffff", "celery-task-meta-*"),
        ("abcdefab-aaaa-4bbb-8ccc-ddddeeeeffff", "*"),
        ("cart:aBxYzKqe", "cart:*"),
        ("bull:sendEmail:wait", "bull:sendEmail:wait"),
        ("_kombu.binding.celery", "_kombu.binding.celery"),
        ("celery\x06\x163", "celery*"),
        (":1:views", ":*:views"),
        ("a note [with] spaces", "*"),
    ],
)
def test_keys_of_one_sort_share_a_name_without_their_ids(key: str, pattern: str) -> None:
    assert pattern_of(key) == pattern


@pytest.mark.parametrize(
    ("role", "keys"),
    [
        (
            LocationRole.STORED,
            "list=done list=orders list=jobs:done hash=job:7 set=orders:processing string=blog:1 list=catalog",
        ),
        (LocationRole.QUEUED, "list=jobs list=queue:default list=rq:queue:high zset=rq:failed:high"),
        (LocationRole.QUEUED, "list=resque:queue:mail list=bull:mail:wait"),
        (LocationRole.DELAYED, "zset=retry zset=app_queues:default:delayed"),
        (LocationRole.IN_FLIGHT, "hash=unacked list=jobs:processing zset=rq:wip:high zset=app_queues:default:reserved"),
        (LocationRole.TRANSIENT, "list=audit-log hash=session:7 stream=bull:mail:events string=celery-task-meta-7"),
    ],
)
def test_a_key_has_the_role_that_its_name_and_type_suggest(role: LocationRole, keys: str) -> None:
    pairs = [typed.split("=") for typed in keys.split()]
    assert [key for key_type, key in pairs if role_of(key, key_type, expires=False) is not role] == []


@pytest.mark.parametrize(
    ("fields", "role"),
    [
        ("", LocationRole.QUEUED),
        ("processedOn", LocationRole.IN_FLIGHT),
        ("processedOn finishedOn failedReason", LocationRole.QUEUED),
        ("processedOn finishedOn failedReason returnvalue", LocationRole.TRANSIENT),
    ],
)
def test_a_job_of_bullmq_has_the_role_of_its_progress(fields: str, role: LocationRole) -> None:
    names = f"data opts timestamp {fields}".encode().split()
    assert role_of_job("app:mail:7", dict.fromkeys(names, b"")) is role
