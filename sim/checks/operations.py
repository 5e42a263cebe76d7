"""Every operation that a history may hold. Writers, checks, the live view and the report take its name from here.

Histories are kept and judged again, so a value never changes. What ``detail`` holds is said here where it is short or
several scenarios write it; otherwise in the check that reads it.
"""

from __future__ import annotations

from collections.abc import Mapping

# What the platform's users do.
PUBLISH = "publish"
ARRIVAL = "arrival"
"""A message over a new connection while the publisher's own connection does not answer.

It also shows when service is restored.
"""
CONSUME = "consume"
WRITE = "write"
ROW, ENTRY, OBJECT = "row", "entry", "object"
"""Writes to MySQL, Redis and the object store, in drills that write to all of them."""
CHECKOUT = "checkout"
CALL = "call"
"""A request to the gateway. ``target`` is its kind; its time is that of the answer, or of the time-out."""

REQUESTED: Mapping[str, str] = {
    PUBLISH: "messages",
    ARRIVAL: "messages over new connections",
    WRITE: "writes",
    ROW: "rows",
    ENTRY: "cache entries",
    OBJECT: "objects",
    CHECKOUT: "checkouts",
    CALL: "requests",
}
"""Operation → its plural in reports.

Each operation waits for an answer, so a gap between successful ones is an outage.
"""

# About the run itself.
CONTENTION = "sim-contention"
"""What an attempt lost to something outside the run, as ``periods`` (:mod:`sim.support.contention`)."""
RIG_FAULT = "rig-fault"
"""A failure of sim itself; its ``detail`` has a ``message``."""
SERVER_DOWN = "server-down"
"""A needed server does not run: ``phase`` before or after the scenario, ``state``, ``exit_code``, ``oom_killed``."""
ABSENT = "absent"
"""Documented ``servers`` that the stack was started without, and the ``kinds`` that it has. Only on such a stack."""
REPEAT = "repeat"
"""``target`` is tried again, and ``why`` (:mod:`sim.documented.repeating`)."""
RESET = "reset"
"""A reset of the stack; also the scenario name under which resets are recorded."""
FAILED_REQUESTS, SIGNALS = "failed-requests", "signals"
"""A scenario's failed requests, and what the monitoring showed meanwhile (:mod:`sim.documented.failed_requests`).

``target`` is the scenario; both are recorded with ``FAILED_REQUESTS`` as their scenario name.
"""
INTENT = "intent"
"""Recorded before the first attempt; ``tries`` lists everything that the run will try."""
LOAD = "load"
"""How a load ended: OK with the number ``attempted``, or FAILED with the error."""
CONSUMER = "consumer"
"""How a consumer ended: OK with the number it ``processed``, or FAILED with the error."""

# Faults.
FAULT = "fault"
"""The operation name of every fault. ``detail`` has its ``name``, the ``phase`` and the ``evidence`` that it worked."""
EVICTION = "eviction"
"""One pod of a drained node: OK when evicted, FAILED when the budget refused it.

``app``, ``ready`` (the pod itself), ``available`` (the application's available pods before the eviction) and ``least``
(the fewest that the budget allows).
"""
ROLLED = "rolled"
"""One server of a rolling restart: OK when it served again.

``gate_s``: the wait until it could be stopped; ``down_s``: its downtime.
"""
KILL = "kill"
REST = "rest"
"""After a drill: one inspected item. In the capacity model's run: the CPU time of idle servers."""

# The InnoDB cluster.
PRIMARY = "primary"
"""The group's primary in this ``phase``; FAILED when it has none."""
EXPEL_TIMEOUT = "expel-timeout"
"""The group's ``group_replication_member_expel_timeout`` in ``seconds``."""
DIRECT_WRITE, DIRECT_INVENTORY = "direct-write", "direct-inventory"
"""A write that bypasses the router, and the group's final inventory of such writes."""
REPLICA_SOURCE, REPLICA_INVENTORY = "replica-source", "replica-inventory"
"""The member that a read replica replicates from (``source``), and the entries that it has."""

# RabbitMQ.
LEADER, ELECTION = "leader", "election"
"""Who leads a queue: as the broker reported it, and as the nodes' logs have it (:mod:`sim.checks.leadership`)."""
QUEUE, READY, DRAIN = "queue", "ready", "drain"
CONTROL_PUBLISH, CONTROL_CONSUME, CONTROL_DRAIN = "control-publish", "control-consume", "control-drain"
PUBLISH_NOWHERE = "publish-nowhere"
DELIVERY, DEAD, DEAD_LETTERING = "delivery", "dead", "dead-lettering"
RECONCILED, MEMBERSHIP, REPLICA, SPLIT = "reconciled", "membership", "replica", "split"
METADATA, DECLARED, NET_TICK = "metadata", "declared", "net-tick"

# Other drills.
UNFINISHED, INVENTORY = "unfinished", "inventory"
CONTROL_WRITE, CONTROL_INVENTORY = "control-write", "control-inventory"
GAME = "game"
WAITING = "waiting"
ROUND_START, ROUND_SUMMARY, GAME_END = "round-start", "round-summary", "game-end"
CLUSTER_ROW, CLUSTER_ENTRY, CLUSTER_OBJECT = "cluster-row", "cluster-entry", "cluster-object"
STANDING, RETURNED, KEPT_SERVING = "standing", "returned", "kept-serving"
ALERT, NOTIFICATION, ANSWER, WATCH = "alert", "told", "answer", "watch"
NOTIFIED = "notified"
"""``sent``: channel, receiver and title of every notification of a firing ``alert`` during its fault."""
MEMORY = "memory"
"""``used_bytes`` of a server's ``limit_bytes``."""
INCIDENT = "incident"
"""One incident of the exercises, with the ``alerts`` that it says will page."""
EVALUATED_ALERTS = "evaluated-alerts"
"""Those that one Prometheus evaluates without an error, each with its severity."""
ACTIVE_ALERTS = "active-alerts"
"""The state of every alert in one Prometheus while nothing is wrong (``scenarios/alerts/checks/calm.py``)."""
POD_STATE = "pod-state"
"""What the engine and kube-state-metrics report of the same pods (``scenarios/observability/checks/pod_state.py``)."""
POD_ALERT = "pod-alert"
"""The scrape targets by whose series an alert fires for one pod (``scenarios/observability/checks/pod_state.py``)."""
GITOPS = "gitops"
"""What an Application and the cluster say after one step (``scenarios/kubernetes/checks/gitops.py``)."""
LIMITED = "limited"

# Clusters of databases, caches and object stores.
SURVIVORS_INVENTORY = "survivors-inventory"
"""Like ``inventory``, but read while the fault is active, within ``took_s``."""
CLUSTER_COMPLETE = "cluster-complete"
"""Whether every node is a working member: ``phase`` before or after the fault, ``waited_s``."""
PROMOTION = "promotion"
"""Whether a replica took over from a Redis master within ``deadline_s``."""
REPLACEMENT = "replacement"
"""A new Redis node: whether it ``was_empty``, and that joining the cluster ``took_s``."""
FAILBACK = "failback"
"""Whether a new Redis node became master when it was asked to."""
SHARDS = "shards"
"""How many ``intact`` shards one node of the object store has on its drive: ``phase``, ``waited_s``."""

# Backups.
BACKUP = "backup"
"""One backup of a server: ``logs_only``, ``took_s``, ``size_bytes``."""
SERVER_TIME = "server-time"
"""The clock of a database server, which binary logs and backups use: ``unix_s``, accurate to ``error_s``."""
DROP = "drop"
"""A table was dropped while clients wrote to it."""
MIGRATION = "migration"
"""A faulty migration ran while clients wrote to the table, and left ``damaged`` entries incomplete."""
RESTORE = "restore"
"""A server restored into an empty one, or FAILED with the reason.

Everything is as of ``before_unix_s``, or of the backup's own instant where that is None.

``whole`` and ``broken`` are the complete and the partial entries found; ``dump_alone``: those found before the binary
logs were replayed.
"""
DAMAGE = "damage"
"""A restore from a backup with one ``damage``: FAILED when it was refused, with the ``message``.

``part`` is what was damaged; ``overwritten``: the databases that the server then had.
"""
PANEL = "panel"
"""One panel of a Grafana board, queried from Prometheus (``scenarios/observability/checks``)."""

# Isolation.
DOCUMENTED = "documented"
"""The expected table as recorded by the run. The check computes its own.

The recorded table also shows which operations the run set out to try. Older runs need no answers to questions that were
added later.
"""
ATTEMPT = "attempt"
"""One attempted operation: ``detail`` has the ``actor``'s ``action``, the ``resource`` and the answer's ``code``."""
CANARY = "canary"
"""The control: ``detail`` has its ``phase``, open or closed, and the answer's ``code``."""
LOGIN = "login"
PODS = "pods"
"""All pods; ``policed`` lists those in which network policies were in force.

``enforced``: whether policies should be in force; ``own_policies``: they are the user's. Older histories lack both.
"""
EDGES = "edges"
"""``actor`` is the source, ``target`` the target; ``found``: outcome → list of ports, such as ``TCP 3306``."""
COUNTERS = "counters"
"""``target`` is the pod; ``packets``: the rule that accepted them, or the direction of the drop → how many."""
PACE = "pace"
"""How many edges were probed, and in how many seconds."""
ENFORCED = "enforced"
"""Policies took effect: ``step``, ``spent_s``."""
FIRST_PACKETS = "first-packets"
"""Like ``edges``, but from a container that had just started: ``attempt`` 1, and 2 after a restart."""
FLOW = "flow"
"""``phase`` opened or asked, and ``reach``."""
ITSELF = "itself"
"""``actor`` is a pod; the results for its ``loopback`` and its ``own`` address."""
NAME = "name"
"""``actor`` is a pod; ``protocol`` and ``reach`` of its DNS query, and the ``phase``, if there are several."""
REFUSED_MANIFESTS = "refused-manifests"
"""The result of loading invalid manifests: ``message``, empty when they were accepted."""
STARTED = "started"
"""``target`` is a server; ``at`` is when its container was started; ``phase``."""
MUTANT = "mutant"
"""One mutant: ``name``, ``operator`` (the kind of change); OK when the server accepted the change."""
SEEN = "seen"
EQUIVALENT = "equivalent"
"""``names``: changes without any observable effect, because another rule gives the same result; not counted."""

# The platform as its customers see it.
STEP, NAMES = "step", "names"
"""A journey's step, and the values that the run generated for itself and that may be public."""
TRIAL = "trial"
ORDER_COUNT = "order-count"
ORDERS, DELIVERIES, STOCK = "orders", "deliveries", "stock"
FLOOD, DRAINED, POD, WELL, REPLIES = "flood", "drained", "pod", "well", "replies"
BURST, DARK = "burst", "dark"
SHARE = "share"
"""One response: the ``service`` (key) and the ``pod`` that answered."""
PROBE = "probe"
"""A request repeated until the response was as expected or its time was over."""
TRACE = "trace"
"""How many ``lines`` of a deployment's log contain the trace id."""

SPANS = "spans"
"""A request's trace: ``spans``, the ``caller``'s own span, whether it was ``complete`` after ``waited_s``."""
LATENCIES = "latencies"
"""A window of equal requests: ``taken_s`` of each that was answered, and how many were ``refused``."""

# Collected logs.
LOG_NEWEST = "log-newest"
"""``target``: a server whose newest line was searched for; ``found``, after ``waited_s``; ``level`` as collected."""
LOG_SEARCH = "log-search"
"""A request's lines, searched for by trace id: ``entries`` by ``server`` and ``level``, found after ``waited_s``."""
LOG_LINES = "log-lines"
"""Numbered lines of one server: how many were ``written``, and which ``numbers`` were collected; ``phase``."""
LOG_TRACE = "log-trace"
"""A stack trace: its ``text``, and the ``parts`` in which it was collected."""
LOG_SECRETS = "log-secrets"
"""How many ``entries`` were searched for how many ``secrets``; ``found``: the names of leaked secrets, by app."""
LOG_SIZE = "log-size"
"""After ``written_bytes`` in one server's log: how much is kept of its app, and whether others lost data."""

# Requests through the ingress (:mod:`scenarios.edge`).
TLS = "tls"
"""One handshake, with the ``target`` host: ``refused_by``, ``reason``; ``names``, ``valid_for_s`` and ``serial`` of the
certificate; ``phase``.
"""
INGRESS_REQUEST = "ingress-request"
"""One request: its ``status``, ``by`` whom it was answered, and the ``phase``."""
GATEWAY_LOG = "gateway-log"
"""``clients``: trace id → the client addresses that the gateway logged with it."""
ACCESS_LOG = "access-log"
"""``lines``: what the ingress logged, as lists of path, status and client address."""
INGRESS_LOAD = "ingress-load"
"""Requests over old and new connections: how many were ``sent``, ``failed``, and the ``first`` failures; ``phase``.

``lifetime_s``: of the certificates meanwhile.
"""
BACKENDS = "backends"
"""``up``: whether the ingress sends requests to the gateway pod ``target``; ``after_s``."""
GATEWAY_CONNECTION = "gateway-connection"
"""``actor`` is a pod that tried to connect to the gateway pod ``target``: ``phase``, ``reach``."""
BANNED = "banned"
"""``addresses``: whom Fail2Ban bans in the jail ``target``; ``culprit``: the address that was to be banned."""
JAIL = "jail"
"""Fail2Ban does not run the jail ``target``; ``running`` are those that it does."""
BAN_TIME = "ban-time"
"""How long the jail ``target`` bans: ``configured_s``, and ``shortened_s`` for as long as the scenario runs."""
CERTIFICATE_STATUS = "certificate-status"
"""The ``status`` that the ACME server reports for ``serial``; ``phase``. ``monitored``: Prometheus has its metric."""

# The secrets store (:mod:`scenarios.secrets`).
SECRETS_READ = "secrets-read"
"""What the store let ``actor`` do: paths that it ``read`` or was ``refused``, and what it could ``beyond`` reading.

``stale``: paths whose value is not the one that the stack's servers take.
"""
AUDIT = "audit"
"""``asked`` and ``logged``: lists of who, which path, and whether it was allowed; ``exposed``: secrets in clear."""
PASSWORDS = "passwords"
"""How a server of ``kind`` (absent: MySQL) answers the ``old`` and the ``new`` credential, as codes; ``phase``."""
POD_CREDENTIALS = "pod-credentials"
"""The kinds of servers whose ``old`` and ``new`` passwords a pod has; ``down``: dependency → reason; ``phase``."""
PASSWORDS_LOGGED = "passwords-logged"
"""``characters`` of logs were searched for new passwords; ``found``: pairs of server and the password's kind."""
SHOP_REQUEST = "shop-request"
"""The HTTP ``status`` of a request other than a checkout."""
POLICY_WIDENED = "policy-widened"
"""The policy of ``actor`` now also allows ``path``."""
SECRETS_STORED = "secrets-stored"
"""The store was searched for the values of so many ``secrets``; ``missing``: the names of those not found."""
SECRET_SYNCED = "secret-synced"  # noqa: S105 - an operation
"""The ``secret`` of ``actor`` without its values, with ``reason`` and ``message`` of its ExternalSecret.

``differing``: keys whose value is not the pod's; ``not_synced``: secrets that only the pod has.
"""
SECRET_REFRESH = "secret-refresh"  # noqa: S105 - an operation
"""Whether a changed entry had ``arrived`` in the Secret ``after_s`` since the last sync."""
SECRET_CONSUMERS = "secret-consumers"  # noqa: S105 - an operation
"""Whether an existing Secret was ``kept``; a new one's ``reason`` and ``message``; its pod ``waiting`` or ``ready``."""
STORE_ANSWER = "store-answer"
"""What a service got from the secrets store: ``code``, empty for its secret; ``phase``."""
EXPOSED = "exposed"
"""The names of ``secrets`` in the environment or on the command line of ``target``, a pod of ``app``."""

# Claims about a Kubernetes cluster (:mod:`scenarios.kubernetes`).
DRY_RUN = "dry-run"
ACCESS_REVIEW = "access-review"
RULES_REVIEW = "rules-review"
TOKEN_MOUNT = "token-mount"  # noqa: S105 - an operation
EXTERNAL_SECRET = "external-secret"  # noqa: S105 - an operation
CERTIFICATE_ISSUANCE = "certificate-issuance"
CERTIFICATE_RENEWAL = "certificate-renewal"
SOLVER_REQUEST = "solver-request"
HTTPS_REQUEST = "https-request"
POD_ADMISSION = "pod-admission"
POD_CONNECTIONS = "pod-connections"
SCRAPED_TARGET = "scraped-target"
ROUTED_ALERT = "routed-alert"
NODE_DRAIN = "node-drain"
POD_SPREAD = "pod-spread"
NODE_COUNT = "node-count"
NODE_LOSS = "node-loss"
SCALING_STEP = "scaling-step"
SCALING_PLATEAU = "scaling-plateau"
ROLLOUT = "rollout"
SHOPPING_PHASE = "shopping-phase"

# Load tests.
SEGMENT, INTERVAL, KIND = "segment", "interval", "kind"
"""A stretch of load at one rate, each of its seconds, and its requests by kind (:mod:`.statistics.load_history`)."""
CORES, HANDLING, DEPTH, HOST = "cores", "handling", "depth", "host"
SCRAPED = "scraped"
"""Prometheus' data about the gateway at the end, by service: ``requests``, average ``gateway_ms``."""
LOAD_FLOW, STAGE = "load-flow", "stage"
"""What a load test at a rising rate sends, and each of its rates (:mod:`sim.documented.checks.flow_history`)."""
UNCONSUMED = "unconsumed"
"""A queue whose backlog a load test does not watch, since nothing took from it after the warm-up."""
STORED, ROWS, CLOCK = "stored", "rows", "clock"
LEVEL, MACHINE, MIX, LIMITS = "level", "machine", "mix", "limits"
"""The measurements for the capacity model (:mod:`sim.documented.capacity.demands`).

``limits`` is also what the engine applied to one server, compared with the document.
"""
ASKED, METERED, STRETCH = "asked", "metered", "stretch"
CONDITIONS = "conditions"
SYNC = "sync"
"""One decision of the autoscaler: ``{"at_s", "current", "desired", "phase", "percents", "pods": [{"ready", …}]}``."""

# Answers of single servers, compared with the document (:mod:`sim.documented.checks.facts`).
ENGINE_STATE, IMAGE, ENVIRONMENT, VERSION = "engine-state", "image", "environment", "version"
ACCOUNTS = "accounts"
ALERTMANAGERS = "alertmanagers"
ALERT_SERIES = "alert-series"
ANOTHER_SCHEMA = "another-schema"
BROKER_USER = "broker-user"
BUCKETS = "buckets"
COMMANDS_WITHOUT_KEYS = "commands-without-keys"
CONFIG = "config"
CONSOLE = "console"
CONSUMERS = "consumers"
DATABASE_SESSION = "database-session"
DECLARE = "declare"
EXCHANGES = "exchanges"
EXPIRE = "expire"
GRANTS = "grants"
HANDSHAKE = "handshake"
HANDSHAKE_FOREIGN_VHOST = "handshake-foreign-vhost"
HANDSHAKE_GUEST = "handshake-guest"
HANDSHAKE_WRONG_PASSWORD = "handshake-wrong-password"  # noqa: S105 - an operation
HEALTH = "health"
LIFECYCLE = "lifecycle"
LOGIN_ROOT = "login-root"
LOGIN_WITHOUT = "login-without"
LOGIN_WRONG = "login-wrong"
LOGIN_WRONG_PASSWORD = "login-wrong-password"  # noqa: S105 - an operation
MANAGEMENT = "management"
METRICS = "metrics"
PARTITIONS = "partitions"
PEERS = "peers"
PING = "ping"
PLUGINS = "plugins"
POISON = "poison"
POLICIES = "policies"
POLICY = "policy"
PRESIGNED = "presigned"
REDELIVER = "redeliver"
REJECT = "reject"
REMOTE_GRANTS = "remote-grants"
RESOLVE_FULL = "resolve-full"
RESOLVE_KNOWN = "resolve-known"
RESOLVE_SHORT = "resolve-short"
RESOLVE_UNKNOWN = "resolve-unknown"
RETENTION = "retention"
ROUND_TRIP = "round-trip"
ROUTE = "route"
ROUTES = "routes"
RULES = "rules"
RUNNING_NODES = "running-nodes"
SCHEMAS = "schemas"
SERIES = "series"
STATE = "state"
STREAM = "stream"
TARGETS = "targets"
TUNING = "tuning"
USERS = "users"
VARIABLES = "variables"
VERSIONS = "versions"
VHOSTS = "vhosts"
WRONG_KEY = "wrong-key"


def alert_delivery(severity: str) -> str:
    """The channels on which an alert of this severity arrived."""
    return f"deliver-{severity}"


def inventory_of(written: str) -> str:
    """The final inventory of one kind of writes."""
    return f"{written}-inventory"


def anonymous(name: str) -> str:
    """The object store's answer to a client without a key."""
    return f"anonymous-{name}"
