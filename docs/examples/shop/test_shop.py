import time

import pymysql
import pytest
import requests


@pytest.mark.sim("orders")
def test_an_order_is_shipped_after_a_crash_of_the_broker(sim_service, sim_faults):
    with sim_faults.pause("shipping"):  # so that the order is still in its queue
        requests.post(f"{sim_service.url}/orders", data={"item": "lamp"}, timeout=10).raise_for_status()
        sim_faults.kill("rabbitmq").heal()

    db, deadline = sim_service.mysql, time.monotonic() + 60
    with pymysql.connect(host=db.host, port=db.port, user=db.user, password=db.password, autocommit=True) as shop:
        while not shop.cursor().execute("SELECT 1 FROM shop.shipments WHERE item = 'lamp'"):
            assert time.monotonic() < deadline, "the order was lost"
            time.sleep(0.2)
