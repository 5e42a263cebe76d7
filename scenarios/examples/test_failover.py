"""A contact form that the shop has accepted is stored once, even if its database crashes."""

import pymysql
import pytest
import requests

MAX_DOWNTIME_S = 30


@pytest.mark.sim("gateway", "contacts", services=True)
def test_no_form_is_lost_in_a_crash_of_mysql(sim_platform, sim_faults):
    url, db = sim_platform.url("gateway"), sim_platform.mysql("contacts")
    login = {"host": db.host, "port": db.port, "user": db.user, "password": db.password, "database": db.database}

    def send_form(subject):
        form = {"name": "Ada", "email": "ada@example.com", "subject": subject, "message": "Where is my parcel?"}
        requests.post(f"{url}/api/contacts", json=form, timeout=5).raise_for_status()

    def stored_subjects():
        with pymysql.connect(**login) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT subject FROM forms")
            return [subject for (subject,) in cursor]

    with sim_platform.writes(write=send_form, read=stored_subjects) as writes:
        sim_faults.kill("contacts-service-mysql").heal()

    assert writes.lost == 0
    assert writes.repeated == 0
    assert 0 < writes.downtime_s < MAX_DOWNTIME_S
