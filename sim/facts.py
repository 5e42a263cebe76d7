"""What a result is about, as fields. Programs read these, so its message and its advice can be reworded freely."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, fields, replace
from enum import StrEnum
from typing import Any


class Problem(StrEnum):
    """How a rule has failed, where it can in several ways that have different causes or fixes."""

    NO_PVC = "no-pvc"
    PVC_MOUNTED_ELSEWHERE = "pvc-mounted-elsewhere"
    MOUNT_REFUSED = "mount-refused"
    """The server's image does not start with a volume where an earlier version kept its data."""
    WRITES_BUFFERED = "writes-buffered"
    """A setting keeps acknowledged writes in the server's memory, so a crash of its process loses them."""
    STORED_DATA_LOST = "stored-data-lost"
    """A journey's writes went with a server's data or a pod's files, and not with a program's memory."""
    MEMORY_OVER_LIMIT = "memory-over-limit"
    """A server's own bound on its memory is not below its container's limit."""

    FAILS_WHEN_FRESH = "fails-when-fresh"
    """What fails after an upgrade also does on a fresh installation."""

    ALL_PODS_DOWN = "all-pods-down"
    DOWN_WITH_A_POD_LEFT = "down-with-a-pod-left"
    TWO_PDBS = "two-pdbs"

    FIELD_MISSING = "field-missing"
    NO_API_SERVER = "no-api-server"

    EMPTY_CREDENTIALS = "empty-credentials"
    DEFAULT_CREDENTIALS = "default-credentials"
    WELL_KNOWN_CREDENTIALS = "well-known-credentials"

    DNS_BLOCKED = "dns-blocked"
    NAME_NOT_FOUND = "name-not-found"
    POD_NAME_NOT_FOUND = "pod-name-not-found"
    CONNECTION_DROPPED = "connection-dropped"
    CONNECTION_REFUSED = "connection-refused"
    SERVICE_LACKS_PORT = "service-lacks-port"
    SERVICE_WITHOUT_PODS = "service-without-pods"


class Use(StrEnum):
    """What the applications were seen to use a server for, where it could be either."""

    JOB_QUEUE = "job-queue"
    CACHE = "cache"


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """A rule fills in those that it knows. The workload or object itself is the result's ``subject``."""

    predicted: bool = False
    """A step on a cluster has inferred it from the spec, and has not measured it."""
    problem: Problem | None = None

    drills: tuple[str, ...] = ()
    """The names of the drills that have shown it."""
    faulted: tuple[str, ...] = ()
    """The workloads whose fault has brought it about, where that is not its subject."""
    restarted: tuple[str, ...] = ()
    """The workloads whose restart alone may explain a finding of an upgrade: no data that was stored is missing."""
    clients: tuple[str, ...] = ()
    """The workloads whose errors it explains."""
    reason: str = ""
    """Kubernetes' word for why a pod is not Ready, such as CrashLoopBackOff."""
    quotes: tuple[str, ...] = ()
    """What Kubernetes, a server or the application has said: events, errors and log lines.

    In step 1 also why a file cannot be read or built. That is compared as one text.
    """

    server: str = ""
    """The server's software, such as MySQL."""
    entries: str = ""
    """What that server calls the test writes: rows, keys, messages or objects."""
    use: Use | None = None
    data_directory: str = ""
    volume_type: str = ""
    """That of the volume under the data directory, such as emptyDir."""
    bucket: str = ""

    policy: str = ""
    """The NetworkPolicy that decides, as ``namespace/name``."""
    denied: tuple[str, ...] = ()
    """The directions in which the policies deny a connection: ingress, egress."""
    variable: str = ""
    host: str = ""
    """The host name in that variable. Empty if it comes from a Secret."""
    ports: tuple[int, ...] = ()

    referenced: str = ""
    """The other object that the subject needs, with its kind: ``Secret db``."""
    key: str = ""
    """The key that this Secret or ConfigMap lacks."""
    container: str = ""
    probe: str = ""
    """The field of the container, such as ``livenessProbe``."""
    field: str = ""
    """The path of the field that is rejected or wrong, such as ``spec.ports[0].name``."""
    api_version: str = ""
    """The one that is no longer served."""
    values: tuple[str, ...] = ()
    """The other names and values from the manifests that its message has.

    With the other facts they tell it apart from every other failure of its rule on its subject, in step 1.
    """
    replicas_of: tuple[str, ...] = ()
    """The workloads and HPAs whose replica counts its verdict depends on."""

    measured: tuple[str, ...] = ()
    """The servers, the Service or the journey whose objective it judges."""

    from_sentences: bool = False
    """They were read from the text of a report that has no facts, and may be incomplete."""

    @classmethod
    def about(cls, *values: object, replicas_of: Iterable[object] = ()) -> Facts:
        """Facts that have these ``values``, as texts. None is left out."""
        texts = tuple(str(value) for value in values if value is not None)
        return cls(values=texts, replicas_of=tuple(map(str, replicas_of)))

    def identity(self, normalized: Callable[[str], str]) -> Hashable:
        """What two findings with the same facts have in common, once their texts are ``normalized``.

        A text of which nothing is left does not count.
        """
        identity = []
        for name, value in self.as_dict().items():
            if name not in _NO_PART_OF_IDENTITY:
                parts = value if isinstance(value, tuple) else (value,)
                texts = [normalized(str(part)) for part in parts]
                identity += [(name, text) for text in texts if text]
        return tuple(identity)

    def as_dict(self) -> dict[str, Any]:
        """Those that are filled in."""
        values = {fact.name: getattr(self, fact.name) for fact in fields(self)}
        return {name: value for name, value in values.items() if value}

    @property
    def texts(self) -> list[str]:
        """Those that may come from the manifests or the cluster, and so may hold a secret."""
        texts: list[str] = []
        for value in self._with_foreign_text().values():
            texts += [value] if isinstance(value, str) else value
        return texts

    def with_texts(self, replacements: Mapping[str, str]) -> Facts:
        """A copy in which each of its ``texts`` is replaced."""
        changed: dict[str, Any] = {}
        for name, value in self._with_foreign_text().items():
            if isinstance(value, str):
                changed[name] = replacements[value]
            else:
                changed[name] = tuple(replacements[text] for text in value)
        return replace(self, **changed) if changed else self

    def _with_foreign_text(self) -> dict[str, str | tuple[str, ...]]:
        return {name: value for name, value in self.as_dict().items() if name not in _SIMS_OWN_WORDS}


_SIMS_OWN_WORDS = frozenset(
    {"predicted", "problem", "drills", "faulted", "entries", "denied", "ports", "probe", "from_sentences"}
    | {"replicas_of", "use", "clients", "restarted"}
)
"""Never redacted, like a result's subject: a password that is the same word would garble them."""
_NO_PART_OF_IDENTITY = frozenset({"replicas_of", "from_sentences"})

NO_FACTS = Facts()
