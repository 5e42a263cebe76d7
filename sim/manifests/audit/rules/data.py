"""Finds data that is lost with its pod, and secrets and buckets that anyone can read."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from sim.facts import Facts, Problem
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.scaling_advice import diverging_fix, single_writer_fix
from sim.manifests.audit.storage_advice import persistence_fix, subdirectory_fix
from sim.manifests.discover.containers import content_of
from sim.manifests.discover.embedded import passwords_in, secrets_inside
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import is_declared_cache
from sim.manifests.discover.secret_names import is_a_setting, names_a_secret
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.objects import generated_keys
from sim.manifests.read.placeholders import is_made_up
from sim.manifests.read.values import mapping
from sim.servers.discovered.container import Mount
from sim.servers.discovered.store import RefusedMount
from sim.servers.stores import STORES
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.secret_syntax import is_distinctive

_NO_SECRET = re.compile(r"true|false|yes|no|none|null|\d{1,3}|/.*|.*\$[({].*|.*\{\{.*|\w+:/.*", re.IGNORECASE)
_ROUTING_KEY = re.compile(r"(?:ROUTING|BINDING|PARTITION)[_.-]?KEY$", re.IGNORECASE)
_WORDS = re.compile(r"[A-Za-z*#_.-]+\d?")
"""A broker's routing key. That of an alerting service is random, and a secret."""
_NAMES_NO_SECRET = re.compile(
    r"(?:^|[_.-])(?:USER|USER_?NAME|ID|HOST|HOSTNAME|PORT|DB|DATABASE|REGION|BUCKET|ENDPOINT|DOMAIN|PREFIX|ARN|TYPE"
    r"|METHOD|PROVIDER|ISSUER|AUDIENCE|SAMESITE|AGE|EXPIRY|EXPIRATION|SECONDS|MINUTES|HOURS|DAYS|CRT|PUB)$"
    r"|(?:PUBLIC|PUBLISHABLE|SITE)[_.-]?KEY$",
    re.IGNORECASE,
)
"""What goes with a secret, and is none."""
_CONFIGURATION_FILE = re.compile(r"\.(?:ya?ml|json|toml|ini|conf)$")
_MAY_HOLD_A_SECRET = re.compile(r"pass|secret|token|key|credential|hook|https://\S+/\S{16}", re.IGNORECASE)
_TRUST_STORE = re.compile(r"trust_?store_?pass\w*=changeit\b", re.IGNORECASE)
"""Java's trust store has that password, and only public certificates."""
_PLACEHOLDER = re.compile(
    r"change[-_ ]?(?:me|this|it\b)|replace[-_ ]?(?:me|this)|(?<![a-z])your[-_]?(?:company|domain|org)|(?:^|:)your[-_]"
    r"|^<[\w -]+>$|^(?:todo|fixme|x{3,})$",
    re.IGNORECASE,
)
_PUBLIC_BUCKET = re.compile(
    r"\bmc\s+(?:anonymous|policy)\s+(?:set\s+)?(download|upload|public)\s+[\"']?[\w-]+/([^\s;&\"']+)"
)
_NO_SNAPSHOTS = 'It is set up as a cache that may evict any key, so it needs no volume: start it with --save "".'
_ANYONE_MAY = {"download": "list and read", "upload": "write to", "public": "list, read and write"}


def _not_persistent(audited: Audited) -> Iterator[Remark]:
    for server in audited.inventory.stateful:
        if server.refused_mount:
            yield _refused_mount(server, server.refused_mount)
        elif server.durability.is_cache or not server.has_no_persistent_volume:
            continue
        elif server.is_operated:
            message = f"the data of {server.store.title} is on no PersistentVolumeClaim"
            facts = Facts(problem=Problem.NO_PVC, server=server.store.title)
            yield Remark(server.workload.id, message, server.workload.path, facts=facts, fix=persistence_fix(server))
        elif remark := _without_pvc(server):
            yield replace(remark, fix=_NO_SNAPSHOTS) if is_declared_cache(server) else remark


def _refused_mount(server: Server, refused: RefusedMount) -> Remark:
    facts = Facts(
        problem=Problem.MOUNT_REFUSED,
        server=server.store.title,
        data_directory=server.data_path,
        values=(refused.mount.path,),
    )
    path = _mount_path_field(server, refused.mount)
    fix = persistence_fix(server)
    return Remark(server.workload.id, refused.why, path, facts=facts, fix=fix, breaks=refused.is_certain)


def _without_pvc(server: Server) -> Remark | None:
    """Returns where its data is instead. None if it may be on a PVC at a path that sim does not know."""
    workload, container, data, name = server.workload, server.container, server.data, server.store.title
    facts = Facts(problem=Problem.NO_PVC, server=name, data_directory=server.data_path)
    if data is not None and data.kind in {"emptyDir", "ephemeral"}:
        return _on_temporary_volume(server, data)

    message = f"the data of {name} in {server.data_path} is on no volume"
    misplaced = server.misplaced_volume
    above = container.mount_over(server.data_path)
    if misplaced and not above:
        message += f": its PVC is mounted at {misplaced.path}"
        facts = replace(facts, problem=Problem.PVC_MOUNTED_ELSEWHERE, values=(misplaced.path,))
        path = _mount_path_field(server, misplaced)
        return Remark(workload.id, message, path, facts=facts, fix=persistence_fix(server))
    if server.data_path_is_guess and any(mount.persistent for mount in container.mounts):
        return None
    if above and above.persistent:
        message += f": the image's own volume hides the one at {above.path}"
        facts = replace(facts, values=(above.path,))
    return Remark(workload.id, message, container.path, facts=facts, fix=persistence_fix(server))


def _on_temporary_volume(server: Server, data: Mount) -> Remark:
    workload, name = server.workload, server.store.title
    volumes = members(workload.spec, workload.path, "volumes")
    path = next((path for path, volume in volumes if volume.get("name") == data.volume), workload.path)
    message = f"the data of {name} in {data.path} is on {data.kind}"
    facts = Facts(problem=Problem.NO_PVC, server=name, data_directory=data.path, volume_type=data.kind)
    return Remark(workload.id, message, (*path, data.kind), facts=facts, fix=persistence_fix(server))


def _mount_path_field(server: Server, mount: Mount) -> FieldPath:
    return *server.container.path, "volumeMounts", server.container.mounts.index(mount), "mountPath"


def _diverging(audited: Audited) -> Iterator[Remark]:
    for server in audited.inventory.servers:
        workload = server.workload
        if (
            workload.id.kind == "Deployment"
            and workload.replicas > 1
            and server.store.is_database
            and not server.shares_data_directory
        ):
            message = f"{workload.replicas} replicas of {server.store.title}, each with data of its own"
            facts = Facts.about(server.store.title, workload.replicas, replicas_of=[workload.id])
            fix = diverging_fix(audited.inventory, workload)
            yield Remark(workload.id, message, ("spec", "replicas"), facts=facts, fix=fix)


def _shared_directory(audited: Audited) -> Iterator[Remark]:
    for server in (server for server in audited.inventory.servers if server.shares_data_directory):
        message = f"{server.workload.replicas} {server.store.title} servers use one data directory, {server.data_path}"
        facts = Facts.about(
            server.store.title, server.data_path, server.workload.replicas, replicas_of=[server.workload.id]
        )
        fix = single_writer_fix(audited.inventory, server.workload)
        yield Remark(server.workload.id, message, ("spec", "replicas"), facts=facts, fix=fix)


def _lost_and_found(audited: Audited) -> Iterator[Remark]:
    for server in audited.inventory.servers:
        data, container = server.data, server.container
        if data and data.claim and data.path == server.data_path and not data.sub_path and server.known_image:
            cleaned = any("lost+found" in container.command_line for container in server.workload.containers)
            if server.store.data_directory(container).must_be_empty and not cleaned:
                message = f"a PVC is mounted directly at {data.path}, which {server.store.title} needs to be empty"
                facts = Facts(server=server.store.title, data_directory=data.path)
                yield Remark(
                    server.workload.id,
                    message,
                    (*container.path, "volumeMounts", container.mounts.index(data)),
                    facts=facts,
                    fix=subdirectory_fix(server),
                )


def _without_class(audited: Audited) -> Iterator[Remark]:
    """Most charts take an empty text for "not set", unless it is in a PVC template that they pass on."""
    if any(not at(data, "spec", "storageClassName") for _, data in audited.of("PersistentVolume")):
        return
    for known, field, keys, data in audited.settings:
        is_passed_on = not {"helm", "values"}.intersection(keys) or "volumeClaimTemplate" in keys
        if data.get("storageClassName") == "" and not data.get("volumeName") and is_passed_on:
            inner = ".".join(str(key) for key in keys[len(field) :] if key)
            setting = f"{inner}.storageClassName" if inner else "storageClassName"
            message = f"{setting} is empty, so no volume is provisioned"
            yield Remark(known, message, field if inner else (*field, "storageClassName"), facts=Facts(field=setting))


def _plain_secret(audited: Audited) -> Iterator[Remark]:
    for secret, data in audited.of("Secret"):
        generated = generated_keys(data)
        content = content_of("Secret", data)
        manifest = audited.found.manifests[secret]
        given = manifest.release.given if manifest.release else ""
        keys = [key for key, text in content.items() if key not in generated and _is_secret(key, text)]
        drawn = {path[-1] for path in manifest.random_fields()} if keys else set()
        if written := [key for key in keys if key not in drawn and not _is_given(content[key], given)]:
            field = "stringData" if written[0] in mapping(data.get("stringData")) else "data"
            message = "anyone who can read this manifest can read the secret's values"
            is_harmless = all(_is_harmless(key, content[key]) for key in written)
            yield Remark(secret, message, (field,), expected=is_harmless or manifest.is_piped)


def _is_given(text: str, given: str) -> bool:
    """Whether the installation gives that value, or each secret in that configuration file."""
    inside = secrets_inside(text, is_secret=True) if given and "\n" in text.strip() else ()
    return text in given or (bool(inside) and all(secret in given for secret in inside))


def _is_harmless(key: str, text: str) -> bool:
    """Whether it is a user name, a host or the like, or a configuration file without a secret."""
    if _CONFIGURATION_FILE.search(key) and "\n" in text.strip():
        return not secrets_inside(text, is_secret=True) and not _MAY_HOLD_A_SECRET.search(text)
    return bool(_NAMES_NO_SECRET.search(key)) and not secrets_inside(text, is_secret=False)


def _is_secret(key: str, text: str) -> bool:
    """False for a value that sim has made up, and for a script without a password."""
    if not text or is_made_up(text):
        return False
    is_script = text.startswith("#!") or key.endswith(".sh")
    return not is_script or bool(secrets_inside(text, is_secret=False))


def _settings(audited: Audited, *kinds: str) -> Iterator[tuple[ObjectId, FieldPath, str, str]]:
    """Name and text of each literal variable, and of each key in objects of these kinds."""
    for workload, container in audited.containers():
        for path, variable in members(container.spec, container.path, "env"):
            if variable.get("value"):
                yield workload.id, (*path, "value"), str(variable.get("name")), str(variable["value"])
    for known, data in audited.of(*kinds):
        for key, text in content_of(known.kind, data).items():
            yield known, ("stringData" if key in mapping(data.get("stringData")) else "data", key), key, text


def _commands(audited: Audited) -> Iterator[tuple[ObjectId, FieldPath, str]]:
    """Yields the commands as written: a password that a variable brings in is not in the command."""
    for workload, container in audited.containers():
        for key in ("command", "args"):
            if isinstance(words := container.spec.get(key), list):
                yield workload.id, (*container.path, key), " ".join(map(str, words))


def _literal_password(audited: Audited) -> Iterator[Remark]:
    for known, path, name, text in _settings(audited, "ConfigMap"):
        a_value = text and "\n" not in text and not _NO_SECRET.fullmatch(text) and not audited.named("Secret", text)
        if text.startswith(("[{", '{"')):  # JSON, whose own keys say more than the variable's name
            a_value = any(map(is_distinctive, secrets_inside(text, is_secret=True))) or "PASS" in name.upper()
        is_for_routing = bool(_ROUTING_KEY.search(name) and _WORDS.fullmatch(text))
        is_secret = names_a_secret(name) and not is_for_routing and not _NAMES_NO_SECRET.search(name)
        if (a_value and is_secret and not is_a_setting(name, text)) or passwords_in(text):
            yield Remark(known, f"{name} holds a password or key in plain text", path, facts=Facts(variable=name))
    for known, path, text in _commands(audited):
        if passwords_in(text):
            yield Remark(known, "its command holds a password in plain text", path)


def _placeholder(audited: Audited) -> Iterator[Remark]:
    for known, path, name, text in _settings(audited, "ConfigMap", "Secret"):
        if "\n" not in text.strip() and _PLACEHOLDER.search(text) and not _TRUST_STORE.search(f"{name}={text}"):
            facts = Facts(variable=name)
            message = f"{name} looks like a placeholder that was never replaced"
            yield Remark(known, message, path, facts=facts, expected=text.startswith("<") and text.endswith(">"))


def _public_bucket(audited: Audited) -> Iterator[Remark]:
    scripts = ((known, path, text) for known, path, _, text in _settings(audited, "ConfigMap"))
    for known, path, text in (*_commands(audited), *scripts):
        for access, bucket in _PUBLIC_BUCKET.findall(text):
            message = f"anyone may {_ANYONE_MAY[access]} bucket {bucket} without credentials"
            yield Remark(known, message, path, facts=Facts(bucket=bucket, values=(access,)))


RULES = (
    AuditRule(
        "data-not-persistent",
        Severity.WARNING,
        "A server's data is lost with its pod",
        finds="A server's data directory is not on a PVC, but on an emptyDir or the container's filesystem, as when "
        "the PVC is mounted at another path. A Redis "
        "without a volume, or with saving turned off, counts as a cache. PostgreSQL 18 and later does not start "
        "with a volume at `/var/lib/postgresql/data` unless `PGDATA` is set: that is an error for the official image "
        "with a numbered tag. Checked: "
        + ", ".join(store.title for store in STORES.values() if not store.is_only_supplied)
        + ".",
        reason="A node drain, an eviction or any rollout replaces the pod, and the new one starts with an empty "
        "data directory.",
        fix="Dump the data, mount a PersistentVolumeClaim there, and restore it. A Deployment also needs the "
        "strategy Recreate, a server that is not root needs fsGroup, and PostgreSQL needs PGDATA below the mount. A "
        "cache needs no PVC.",
        check=_not_persistent,
    ),
    AuditRule(
        "storage-class-empty",
        Severity.WARNING,
        "A PVC has an empty storageClassName",
        finds='A PVC, a custom resource or the Helm values of a GitOps object set `storageClassName: ""`.',
        reason="An empty name turns dynamic provisioning off; it does not mean the default class. The PVC and its "
        "pod stay Pending unless the cluster has a PersistentVolume without a class.",
        fix="Remove storageClassName to get the default StorageClass, or set it to an existing one. The field is "
        "immutable: leave a PVC that is already Bound as it is, since a new one starts empty.",
        check=_without_class,
    ),
    AuditRule(
        "data-directory-shared",
        Severity.ERROR,
        "Several database servers use one data directory",
        finds="Several pods of a database server mount the same PVC as their data directory.",
        reason="On one node the servers can corrupt the files, or the second fails on the lock. On two nodes the "
        "second pod never starts.",
        fix="Run one replica. Several pods each need their own volume, and replication between them.",
        check=_shared_directory,
    ),
    AuditRule(
        "database-replicas-diverge",
        Severity.WARNING,
        "A Deployment runs several copies of a database",
        finds="A Deployment of a database server has more than one replica, each with its own data.",
        reason="The copies do not replicate. The Service spreads connections over them, so a row that was just "
        "written seems to vanish.",
        fix="Dump each pod's data. Then set replicas to 1, or run a replicated cluster with an operator.",
        check=_diverging,
    ),
    AuditRule(
        "data-directory-not-empty",
        Severity.WARNING,
        "A database may fail to initialise its new volume",
        finds="A PVC is mounted directly at a data directory that the server needs to be empty. Volumes that are "
        "plain directories, as on sim's own cluster, do not show the problem.",
        reason="A new ext4 volume contains `lost+found`, so the server refuses to initialise it and the pod goes "
        "into CrashLoopBackOff.",
        fix="For a new PVC, set PGDATA to a directory below the mount, or give other servers a subPath. Either hides "
        "the data that a PVC already has: move the files first, or accept this finding.",
        check=_lost_and_found,
    ),
    AuditRule(
        "bucket-public",
        Severity.WARNING,
        "A script makes a bucket public",
        finds="A command or script in the manifests runs `mc anonymous set` to open a bucket.",
        reason="Anyone who can reach the object store can use the bucket without credentials; `download` also lets "
        "them list its objects.",
        fix="Remove the command and hand out presigned URLs, unless all of the bucket is meant for everyone.",
        check=_public_bucket,
    ),
    AuditRule(
        "password-literal",
        Severity.WARNING,
        "A password is written outside a Secret",
        finds="A password or key is written in plain text in an environment variable, a command or a ConfigMap. sim "
        "never prints it. A number, a duration or a word in a setting such as `TOKEN_LIFESPAN` is none.",
        reason="Anyone who can read the repository, the workload or the ConfigMap has the password. RBAC rules for "
        "Secrets do not protect it.",
        fix="Read it from a Secret with valueFrom.secretKeyRef, and rotate it.",
        check=_literal_password,
    ),
    AuditRule(
        "secret-in-manifest",
        Severity.WARNING,
        "A Secret's values are in the manifests",
        finds="A Secret has unencrypted values in `data` or `stringData`. Those that a chart draws at random or is "
        "given at its installation do not count, nor does a script without a password. One with only user names, "
        "hosts, or configuration files without a secret is a note. So is one in a pipe, whose values may be in no "
        "file.",
        reason="Base64 is not encryption. Anyone who can read the repository has the values, and the Git history "
        "keeps them.",
        fix="Replace it with an ExternalSecret, a SealedSecret or a SOPS file, and rotate the values.",
        check=_plain_secret,
    ),
    AuditRule(
        "placeholder-value",
        Severity.WARNING,
        "A value is still a placeholder",
        finds="A value looks like a placeholder, such as `change-me`, `your-key` or `TODO`. One such as `<name>` is a "
        "note: it marks a template that is filled in before it is applied.",
        reason="It is deployed as it is. As a password it is known to everyone, and as an address or key it does "
        "not work.",
        fix="Set the real value, in the overlay or the values file.",
        check=_placeholder,
    ),
)
