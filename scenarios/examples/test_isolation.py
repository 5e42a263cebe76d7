"""The products service can use what is its own, and nothing of another service."""

import minio
import pika
import pytest
import redis

pytestmark = pytest.mark.sim("products", "contacts", services=True)


def test_its_pod_reaches_only_its_own_database(sim_platform):
    assert sim_platform.connect("products", "products-service-mysql") == "open"
    assert sim_platform.connect("products", "contacts-service-mysql") == "blocked"


def test_it_reads_only_its_own_queues(sim_platform):
    with pika.BlockingConnection(pika.URLParameters(sim_platform.rabbitmq("products").url)) as broker:
        broker.channel().basic_get("products-service")
        with pytest.raises(pika.exceptions.ChannelClosedByBroker, match="ACCESS_REFUSED"):
            broker.channel().basic_get("contacts-service")


def test_it_writes_only_its_own_keys(sim_platform):
    account = sim_platform.redis("products")
    with redis.Redis.from_url(account.url) as cache:
        assert cache.set(f"{account.prefix}greeting", "hello")
        with pytest.raises(redis.exceptions.NoPermissionError):
            cache.set("auth-service:session", "forged")


def test_it_lists_only_its_own_bucket(sim_platform):
    bucket = sim_platform.bucket("products")
    address = bucket.endpoint_url.removeprefix("http://")
    store = minio.Minio(address, access_key=bucket.access_key, secret_key=bucket.secret_key, secure=False)
    assert store.bucket_exists(bucket.name)
    with pytest.raises(minio.S3Error, match="AccessDenied"):
        list(store.list_objects("sav"))
