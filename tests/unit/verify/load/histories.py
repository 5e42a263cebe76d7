"""A web server with a database, and step 6's events about them."""

from sim.checks.climb.stage import ContainerUse, Stage
from sim.history import Observation
from sim.manifests.discover.inventory import discover
from sim.support.object_id import ObjectId
from tests.docker.programs.client_manifests import mysql, web

WEB, DB = "Deployment default/web", "StatefulSet default/db"
MIB = 2**20


def inventory_of(objects):
    def id_of(body):
        return ObjectId("default", body["kind"], body["metadata"]["name"], body["apiVersion"].rpartition("/")[0])

    return discover({id_of(body): body for body in objects})


def judged(check, *events):
    history = [
        Observation(1.0, "fast", "rig", each.op, each.target, each.outcome, each.to_detail(str)) for each in events
    ]
    return list(check(history, inventory_of([*web("web", "", {}), *mysql()])))


def use(workload=WEB, **fields):
    return (ContainerUse(workload=workload, container="main", **fields),)


def stage(rate_per_s, **fields):
    quick = dict.fromkeys(("usual_median_s", "last_median_s", "p99_s"), 0.01)
    usual = {"duration_s": 2, "acknowledged": 200, "carried_per_s": rate_per_s, "containers": use(), "contention": ()}
    return Stage(rate_per_s=rate_per_s, **quick | usual | fields)
