"""What the manifests of both sides of ``--against`` show of an upgrade over data. The drill settles each of these."""

from __future__ import annotations

from collections.abc import Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.discover.successors import Succession, successions
from sim.manifests.read.updates import immutable_changes
from sim.manifests.read.values import entries
from sim.result import Place, Result, Rule, Severity, Step
from sim.servers.container import text_of
from sim.verify.checks.accepted.accounts import changes_accounts

PREFIX = "upgrade-"
"""Of the name of each rule that is about the change itself, and so about neither side."""

LOSES_DATA = Rule(
    f"{PREFIX}loses-data",
    Step.ACCEPTED,
    Severity.WARNING,
    "A server does not find its data after the upgrade",
    promise="Data survives the upgrade",
    finds="With `--against`: step 1 warns if a server gets another PVC, `subPath` or data directory. The upgrade "
    "drill finds acknowledged writes missing, which is critical, or an error for Redis.",
    reason="The server initialises an empty directory and becomes Ready, so the release looks successful while all "
    "existing data is out of reach.",
    mend="Keep the PVC, the subPath and the data directory as they are, or move the data before the server starts.",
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
    mend="Change the account on the running server too (ALTER USER in a Job), and restart its clients.",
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
    mend="Keep the immutable field as it is, or give the object a new name. Otherwise plan to delete and recreate it.",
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
    mend="Migrate the data that the old version has left behind, or stop the old pod first with strategy Recreate.",
)


def upgrade_results(old: Inventory, new: Inventory) -> Iterator[Result]:
    for known, data in new.objects.items():
        if known in old.objects and (fields := immutable_changes(known.kind, old.objects[known], data)):
            place = new.locate(known, *fields[0].split("."))
            yield REJECTED.failed(known, f"it changes {', '.join(fields)}, which is immutable", place=place)
    for each in (each for each in successions(old, new) if each.had_lasting_data):
        subject = each.new.workload.id
        if moved := data_move(each):
            yield LOSES_DATA.failed(subject, moved, place=data_place(each.new, new))
        elif not each.gets_filled_volume:
            yield from _on_the_same_data(each, new)


def data_move(succession: Succession) -> str:
    """Where the data was and where it will be looked for; empty unless the manifests leave no doubt that it moves."""
    old, new = succession.old_place, succession.new_place
    if old is None or succession.gets_filled_volume:
        return ""
    is_guess = succession.old.data_path_is_guess or succession.new.data_path_is_guess
    if new is None:
        is_gone = succession.new.has_no_persistent_volume and not is_guess
        return f"its data is in {old}, and {succession.new.data_path} will be on no PVC" * is_gone
    moves = (old.namespace, old.pvc) != (new.namespace, new.pvc) or (old.directory != new.directory and not is_guess)
    return f"its data is in {old}, and it will look in {new}" * moves


def data_place(server: Server, inventory: Inventory) -> Place:
    mounts = server.container.mounts
    index = [mounts.index(server.data)] if server.data in mounts else []
    return inventory.locate(server.workload.id, *server.container.path, "volumeMounts", *index)


def _on_the_same_data(succession: Succession, inventory: Inventory) -> Iterator[Result]:
    old, new = succession.old, succession.new
    subject, container, title = new.workload.id, new.container, new.store.title
    versions = [each.store.data_version(each.container) for each in (old, new)]
    if None not in versions and versions[0] != versions[1] and not any(each.init for each in new.workload.containers):
        yield STALLS.failed(
            subject,
            f"{title} {versions[1]} does not start on the data directory of version {versions[0]}",
            place=inventory.locate(subject, *container.path, "image"),
            mend="Convert the data directory first, or dump it and restore it into a new server.",
        )
    was, now = old.credentials, new.credentials
    pairs = {
        "user": (was.user, now.user),
        "password": (was.password, now.password),
        "database": (was.database, now.database),
        "administrator's password": (was.root_password, now.root_password),
    }
    changed = {
        what: after
        for what, (before, after) in pairs.items()
        if after and after.text and (before is None or before.text is not None) and text_of(before) != after.text
    }
    if changed and new.store.keeps_accounts and not changes_accounts(new, inventory):
        names = [at(each, "name") for each in entries(container.spec.get("env"))]
        given = (name for name, value in container.variables.items() if value in changed.values() and name in names)
        field = next((("env", names.index(name)) for name in given), ())
        message = f"it changes its {' and '.join(changed)}, which {title} reads only when its data directory is empty"
        yield BREAKS_LOGIN.failed(subject, message, place=inventory.locate(subject, *container.path, *field))
