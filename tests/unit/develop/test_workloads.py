"""What a stack of manifests works out without a cluster: local variables, risks, and which pod has which name."""

from copy import deepcopy
from pathlib import Path

import pytest

from sim.cluster.drilled import Provided
from sim.develop.addresses import LocalAddress
from sim.develop.control import assign_pods
from sim.develop.risks import risks_of_change, risks_of_fault
from sim.develop.saved import SavedDeployment
from sim.develop.variables import LocalVariables
from sim.develop.workloads import Workloads
from sim.support.object_id import ObjectId

_DB, _WEB = (ObjectId("shop", "Deployment", name, "apps") for name in ("db", "web"))
_PVC, _EMPTY_DIR = {"persistentVolumeClaim": {"claimName": "data"}}, {"emptyDir": {}}


def _workloads(variables=None, volume=_PVC):
    def deployment(name, replicas, container, **pod):
        template = {
            "metadata": {"labels": {"app": name}},
            "spec": {"containers": [{"name": "main", **container}], **pod},
        }
        return {"kind": "Deployment", "spec": {"replicas": replicas, "template": template}}

    mount = {"name": "data", "mountPath": "/var/lib/postgresql/data"}
    env = [{"name": name, "value": text} for name, text in (variables or {}).items()]
    objects = {
        _DB: deployment(
            "db", 1, {"image": "postgres:17", "volumeMounts": [mount]}, volumes=[{"name": "data", **volume}]
        ),
        _WEB: deployment("web", 2, {"image": "web", "env": env}),
        ObjectId("shop", "Service", "db"): {"spec": {"selector": {"app": "db"}, "ports": [{"port": 5432}]}},
    }
    provided = [(workload, {"main": Provided()}) for workload in (_DB, _WEB)]
    return Workloads(SavedDeployment(objects=list(objects.items()), provided=provided))


def _local(variables, alias="127.77.0.1"):
    workloads = _workloads(variables)
    local = LocalVariables(workloads, {"db": {5432: LocalAddress(30001, alias)}, "web": {}})
    return local.of(workloads.by_name["web"]), local.warnings


@pytest.mark.parametrize(
    ("written", "local"),
    [
        ("postgres://db:db@db/db", "postgres://db:db@127.0.0.1:30001/db"),
        ("jdbc:postgresql://db.shop.svc:5432/db?user=db", "jdbc:postgresql://127.0.0.1:30001/db?user=db"),
        ("db:db@tcp(db:5432)/db", "db:db@tcp(127.0.0.1:30001)/db"),
        ("host=db user=db dbname=db", "host=127.0.0.1 user=db dbname=db port=30001"),
        ("Host=db;Port=5432;Database=db", "Host=127.0.0.1;Port=30001;Database=db"),
        ("pgsql:host=db;dbname=db", "pgsql:host=127.0.0.1;dbname=db;port=30001"),
        ("db:5432,password=db", "127.0.0.1:30001,password=db"),
        ("db:5432,other:5432", "127.0.0.1:30001,other:5432"),
        ("db", "db"),
        ("https://db.example.org/db", "https://db.example.org/db"),
    ],
)
def test_only_the_address_in_a_value_changes(written, local):
    variables, warnings = _local({"STORE": written})
    assert (variables, bool(warnings)) == ({"STORE": local}, local == written)


def _file(text, alias="127.77.0.1"):
    workloads = _workloads()
    local = LocalVariables(workloads, {"db": {5432: LocalAddress(30001, alias)}, "web": {}})
    return local.file_of(workloads.by_name["web"], text.encode(), ["/etc/app"], Path("/copy")).decode(), local.warnings


@pytest.mark.parametrize(
    "template",
    [
        "port: 8008\nargs:\n  user: db\n  host: HOST # ours\n\n  # usual\n  port: PORT\nother:\n  port: 5432\n",
        "- port: PORT\n  host: 'HOST'\n- port: 5432\n  host: elsewhere\n",
        '{"web": {"port": 5432}, "db": {"host": "HOST", "port": PORT}}',
        '{\n  "host": "HOST",\n  "password": "${SECRET}",\n  "port": PORT\n}',
        "[web]\r\nport = 80\r\n[db]\r\nhost = HOST\r\nname = db\r\nport = PORT\r\n",
        "db.host=HOST\nweb.port=5432\ndb.port=PORT",
        "['host' => 'HOST', 'port' => PORT]",
        'dsn: "host=HOST port=PORT dbname=db"',
        "url: postgres://db:db@HOST:PORT/db\nupstream { server HOST:PORT; }\nservers: [HOST:PORT]",
    ],
)
def test_only_the_addresses_in_a_mounted_file_change(template):
    written = template.replace("HOST", "db").replace("PORT", "5432")
    local = template.replace("HOST", "127.0.0.1").replace("PORT", "30001")
    assert _file(written) == (local, [])


def test_a_host_in_a_file_without_a_port_gets_an_address_with_the_usual_one_or_a_warning():
    written = "db:\n  host: db\nweb:\n  port: 80\n"
    assert _file(written) == (written.replace("host: db", "host: 127.77.0.1"), [])
    assert "host without a port" in _file(written, alias="")[1][0]


def test_only_paths_into_a_mount_lead_to_the_copy():
    copied = "key: /etc/app/key\n-c=/etc/app:/etc/app/more file:///etc/app/x sqlite:////etc/app/x"
    assert _file(copied)[0] == copied.replace("/etc/app", "/copy/etc/app")
    for kept in ("/etc/apple /usr/etc/app ./etc/app ${ROOT}/etc/app http://example.org/etc/app", "\0 /etc/app"):
        assert _file(kept)[0] == kept


def test_a_bare_host_gets_its_port_beside_it_or_an_address_with_the_usual_one():
    assert _local({"PGHOST": "db", "PGPORT": "5432"}) == ({"PGHOST": "127.0.0.1", "PGPORT": "30001"}, [])
    assert _local({"DB_HOST": "db"}) == ({"DB_HOST": "127.77.0.1"}, [])
    variables, (warning,) = _local({"DB_HOST": "db"}, alias="")
    assert (variables, "--port" in warning) == ({"DB_HOST": "127.0.0.1", "DB_PORT": "30001"}, True)


def test_a_port_that_the_service_lacks_is_not_corrected():
    variables, (warning,) = _local({"URL": "postgres://db:5433/db"})
    assert (variables["URL"], "5433" in warning) == ("postgres://db:5433/db", True)


@pytest.mark.parametrize(
    ("volume", "fault", "is_at_risk"),
    [(_EMPTY_DIR, "delete", True), (_EMPTY_DIR, "kill", False), (_PVC, "delete", False), (_PVC, "power-loss", True)],
)
def test_a_fault_risks_what_would_not_outlast_it(volume, fault, is_at_risk):
    workloads = _workloads(volume=volume)
    assert any(risks_of_fault(workloads, fault, [workloads.by_name["db"]])) is is_at_risk


def test_a_change_risks_data_when_its_volume_goes_but_not_when_its_pvc_stays():
    workloads = _workloads()
    old = {str(object_id): body for object_id, body in workloads.inventory.objects.items()}
    newer = deepcopy(_workloads({"MORE": "1"}).inventory.objects)
    newer[_DB]["spec"]["template"]["spec"]["containers"][0]["image"] = "postgres:17.2"
    assert list(risks_of_change(workloads, old, newer)) == []
    assert list(risks_of_change(workloads, old, {})) == []
    (risk,) = risks_of_change(workloads, old, _workloads(volume=_EMPTY_DIR).inventory.objects)
    assert risk.startswith("db: its volumes")


def test_a_pod_keeps_its_name_when_its_sibling_is_replaced():
    def pod(name):
        owner = {"kind": "Deployment", "name": "web", "controller": True}
        metadata = {"name": name, "uid": name, "namespace": "shop", "creationTimestamp": "", "ownerReferences": [owner]}
        return {"metadata": metadata, "status": {}}

    for new in "az":
        assigned = assign_pods(_workloads(), [pod(new), pod("m")], {"web-0": "gone", "web-1": "m"})
        assert assigned == {"web-0": pod(new), "web-1": pod("m")}


@pytest.mark.parametrize(("edited", "asks"), [(_WEB, False), (_DB, True)])
def test_an_edit_asks_about_the_empty_dir_of_a_server_only(edited, asks):
    objects = deepcopy(_workloads(volume=_EMPTY_DIR).inventory.objects)
    pod = objects[_WEB]["spec"]["template"]["spec"]
    pod["volumes"] = [{"name": "made", **_EMPTY_DIR}]
    pod["containers"][0]["volumeMounts"] = [{"name": "made", "mountPath": "/etc/web"}]
    provided = [(workload, {"main": Provided()}) for workload in (_DB, _WEB)]
    workloads = Workloads(SavedDeployment(objects=list(objects.items()), provided=provided))
    newer = deepcopy(objects)
    newer[edited]["spec"]["template"]["spec"]["containers"][0]["env"] = [{"name": "MORE", "value": "1"}]
    assert any(risks_of_change(workloads, {str(known): body for known, body in objects.items()}, newer)) is asks
