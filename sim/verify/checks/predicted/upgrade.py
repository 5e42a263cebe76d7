"""What the manifests of both sides of ``--against`` show of an upgrade over data. The drill settles each of these."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.manifests.audit.scaling_advice import PATCH_STRATEGY
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.left_volumes import application_successions, left_volumes
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.successors import Succession, successions
from sim.manifests.read.updates import immutable_changes
from sim.manifests.read.values import entries
from sim.result import Place, Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, Mount, Value, text_of
from sim.verify.checks.accepted.accounts import changes_accounts

PREFIX = "upgrade-"
"""Of the name of each rule that is about the change itself, and so about neither side."""
OF_ROLLBACK = "rollback-"

LOSES_DATA = Rule(
    f"{PREFIX}loses-data",
    Step.ACCEPTED,
    Severity.WARNING,
    "A workload does not find its data after the upgrade",
    promise="Data survives the upgrade",
    finds="With `--against`: step 1 warns if a server or an application gets another PVC, `subPath` or data "
    "directory. The upgrade drill finds a server's acknowledged writes missing, which is critical, or an error for "
    "Redis. An application whose new pods mount another volume is an error, and critical if a database file or an "
    "upload stays behind.",
    reason="The workload initialises an empty directory and becomes Ready, so the release looks successful while all "
    "existing data is out of reach.",
    fix="Keep the PVC, the subPath and the data directory as they are, or move the data before the server starts.",
)
OF_FILES = "files"
"""The aspect of that rule for an application, whose pod may have a server too."""
KEEP_THE_PVC = (
    "Keep the names of the PVC, the volumeClaimTemplate and the StatefulSet, and the subPath. Or copy the files in an "
    "init container that mounts both. Helm and a pruning apply delete a PVC that is no longer in the manifests."
)
BREAKS_LOGIN = Rule(
    f"{PREFIX}breaks-login",
    Step.ACCEPTED,
    Severity.WARNING,
    "A server rejects a login after the upgrade",
    promise="Accounts work after the upgrade",
    finds="With `--against`: step 1 warns if the initial user, password or database of a server on a PVC changes. It "
    "is an error if, in the upgrade drill, the server rejects an account that worked before or works on an empty "
    "volume.",
    reason="Variables such as `MYSQL_PASSWORD` apply only to an empty data directory. Clients get the new password "
    "while the server keeps the old one.",
    fix="Change the account on the running server too (ALTER USER in a Job), and restart its clients.",
)
REJECTED = Rule(
    f"{PREFIX}rejected",
    Step.ACCEPTED,
    Severity.WARNING,
    "The API server rejects the update of an object",
    promise="The API server accepts every update",
    finds="With `--against`: step 1 warns of a changed immutable field, such as `spec.selector` or "
    "`volumeClaimTemplates`. It is an error if the API server rejects the update in the upgrade drill; sim then "
    "recreates the object and continues.",
    reason="The manifests work on an empty cluster, but the deployment to an existing one fails halfway.",
    fix="Keep the immutable field as it is, or give the object a new name. Otherwise plan to delete and recreate it.",
)
STALLS = Rule(
    f"{PREFIX}does-not-finish",
    Step.ACCEPTED,
    Severity.WARNING,
    "A workload does not become Ready after the upgrade",
    promise="Workloads are Ready after the upgrade",
    finds="With `--against`: step 1 warns of another major version of PostgreSQL on the same volume. It is an error "
    "if, in the upgrade drill, a workload that starts on an empty cluster does not start over the old version.",
    reason="The rollout stalls in production. If the old pod has already stopped, the workload is down until you "
    "roll back.",
    fix="Migrate the data that the old version has left behind, or stop the old pod first with strategy Recreate. "
    + PATCH_STRATEGY,
)
_IMMUTABLE_WITH_DATA = {
    "PersistentVolumeClaim": "Keep the immutable field as it is, or copy the data to a new PVC. Deleting this one can "
    "delete its data.",
    "StatefulSet": "Keep the immutable field as it is, or first delete the StatefulSet with --cascade=orphan, which "
    "keeps its pods and PVCs. Under a new name it would get empty PVCs.",
}


def is_of_the_change(result: Result) -> bool:
    """Whether it is about the upgrade or the rollback, and so about neither version."""
    return result.rule.name.startswith((PREFIX, OF_ROLLBACK))


def immutable_field_fix(kind: str) -> str:
    """The advice for a rejected update. An object that stands for data cannot simply be renamed or recreated."""
    return _IMMUTABLE_WITH_DATA.get(kind, REJECTED.fix)


def upgrade_results(old: Inventory, new: Inventory) -> Iterator[Result]:
    """Finds changes of immutable fields, and changes that the data of a server or an application does not survive."""
    for object_id, data in new.objects.items():
        if object_id in old.objects and (fields := immutable_changes(object_id.kind, old.objects[object_id], data)):
            yield REJECTED.failed(
                object_id,
                f"it changes {', '.join(fields)}, which is immutable",
                place=new.locate(object_id, *fields[0].split(".")),
                fix=immutable_field_fix(object_id.kind),
                facts=Facts.about(*fields),
            )
    for succession in successions(old, new):
        if not succession.had_lasting_data:
            continue
        if move := data_move(succession):
            facts = Facts.about(succession.old_place, succession.new_place or succession.new.data_path)
            yield LOSES_DATA.failed(
                succession.new.workload.id, move, place=data_place(succession.new, new), facts=facts
            )
        elif not succession.gets_filled_volume:
            yield from _incompatible_version(succession, new)
            yield from _changed_accounts(succession, new)
    yield from _left_volumes(old, new)


def _left_volumes(old: Inventory, new: Inventory) -> Iterator[Result]:
    for before, after in application_successions(old, new):
        if left := list(left_volumes(before, after, old, new)):
            yield LOSES_DATA.failed(
                after.id,
                "; ".join(dict.fromkeys(map(str, left))),
                aspect=OF_FILES,
                place=mount_place(after, left[0].container, left[0].mount, new),
                fix=KEEP_THE_PVC,
                facts=Facts.about(left[0].old, left[0].new or left[0].path),
            )


def data_move(succession: Succession) -> str:
    """Where the data was and where it will be looked for; empty unless the manifests leave no doubt that it moves."""
    old, new = succession.old_place, succession.new_place
    if old is None or succession.gets_filled_volume:
        return ""
    is_guess = succession.old.data_path_is_guess or succession.new.data_path_is_guess
    if new is None:
        is_gone = succession.new.has_no_persistent_volume and not is_guess
        return f"its data is in {old}, and {succession.new.data_path} will be on no PVC" if is_gone else ""
    moves = (old.namespace, old.pvc) != (new.namespace, new.pvc) or (old.directory != new.directory and not is_guess)
    return f"its data is in {old}, and it will look in {new}" if moves else ""


def data_place(server: Server, inventory: Inventory) -> Place:
    """Where the volume with its data is mounted."""
    return mount_place(server.workload, server.container, server.data, inventory)


def mount_place(workload: Workload, container: Container, mount: Mount | None, inventory: Inventory) -> Place:
    index = [container.mounts.index(mount)] if mount in container.mounts else []
    return inventory.locate(workload.id, *container.path, "volumeMounts", *index)


def _incompatible_version(succession: Succession, inventory: Inventory) -> Iterator[Result]:
    """A failure if the new server cannot read the old one's data directory, and no init container may convert it."""
    old, new = succession.old, succession.new
    old_version = old.store.data_version(old.container)
    new_version = new.store.data_version(new.container)
    if old_version is None or new_version is None or old_version == new_version:
        return
    if not any(container.init for container in new.workload.containers):
        yield STALLS.failed(
            new.workload.id,
            f"{new.store.title} {new_version} does not start on the data directory of version {old_version}",
            place=inventory.locate(new.workload.id, *new.container.path, "image"),
            fix="Convert the data directory first, or dump it and restore it into a new server.",
            facts=Facts.about(new.store.title, old_version, new_version),
        )


def _changed_accounts(succession: Succession, inventory: Inventory) -> Iterator[Result]:
    """A failure if the server's initial account changes, and nothing changes it in the existing data."""
    server = succession.new
    old, new = succession.old.credentials, server.credentials
    settings = {
        "user": (old.user, new.user),
        "password": (old.password, new.password),
        "database": (old.database, new.database),
        "administrator's password": (old.root_password, new.root_password),
    }
    changed = {what: after for what, (before, after) in settings.items() if _surely_differs(before, after)}
    if changed and server.store.keeps_accounts and not changes_accounts(server, inventory):
        title = server.store.title
        yield BREAKS_LOGIN.failed(
            server.workload.id,
            f"it changes its {' and '.join(changed)}, which {title} reads only when its data directory is empty",
            place=_place_of_first(list(changed.values()), server, inventory),
            facts=Facts.about(title, *changed),
        )


def _surely_differs(before: Value | None, after: Value | None) -> bool:
    was_unknown = before is not None and before.text is None
    return bool(text_of(after)) and not was_unknown and text_of(before) != text_of(after)


def _place_of_first(values: Sequence[Value | None], server: Server, inventory: Inventory) -> Place:
    """The first variable in the server's ``env`` that has one of these values; otherwise its container."""
    container = server.container
    names = [at(entry, "name") for entry in entries(container.spec.get("env"))]
    for name, value in container.variables.items():
        if value in values and name in names:
            return inventory.locate(server.workload.id, *container.path, "env", names.index(name))
    return inventory.locate(server.workload.id, *container.path)
