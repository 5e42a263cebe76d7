"""The catalogue answers 20 requests a second in time. This file is also the locustfile."""

import json
import subprocess
import sys

import pytest

USERS, RATE_PER_S, DURATION_S, IN_TIME_MS = 10, 20, 5, 500

if "locust" in sys.modules:  # Only in Locust's process: in pytest's, gevent would patch the other drivers' sockets.
    import gevent
    from locust import HttpUser, constant_throughput, task

    gevent.get_hub().loop.update_now()  # or --run-time would count the seconds that the imports have taken

    class Shopper(HttpUser):
        wait_time = constant_throughput(RATE_PER_S / USERS)

        @task
        def browse(self):
            self.client.get("/api/products?limit=20", timeout=DURATION_S)


@pytest.mark.sim("gateway", "products", services=True)
def test_the_catalogue_keeps_up(sim_platform):
    locust = [sys.executable, "-m", "locust", "-f", __file__, "--headless", "--json", "--only-summary"]
    load = [f"--users={USERS}", f"--spawn-rate={USERS}", f"--run-time={DURATION_S}s"]
    host = f"--host={sim_platform.url('gateway')}"
    done = subprocess.run([*locust, *load, host], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr  # 1 if any request has failed

    in_time = 0
    for route in json.loads(done.stdout):
        in_time += sum(count for took_ms, count in route["response_times"].items() if float(took_ms) <= IN_TIME_MS)
    assert in_time >= 0.9 * RATE_PER_S * DURATION_S
