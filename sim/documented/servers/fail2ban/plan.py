"""Fail2Ban (section 3): a sidecar of Traefik that reads its access log and bans clients in the pod's packet filter."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from sim.documented.servers.fail2ban.kind import READY
from sim.documented.servers.traefik.access_log import REFUSED, SHARED
from sim.documented.servers.traefik.plan import FAIL2BAN
from sim.documented.topology.plan.draft import PlanDraft, pod_name
from sim.servers.traefik.entry_points import HTTP_PORT
from sim.servers.traefik.entry_points import KIND as TRAEFIK
from sim.topology.cluster import Ban
from sim.topology.plan.cluster import node_address
from sim.topology.plan.model import FileSpec, Healthcheck, ServerSpec
from sim.topology.plan.pod_labels import operator_labels

FILTER: Final = "traefik-access"
JAILS: Final = "/etc/fail2ban/jail.local"

# Traefik writes a line's fields in the order of their names, and a quotation mark inside a value as \": no client can
# write a field of its own into its line.
_FILTER = """\
[Definition]
failregex = ^\\{"ClientAddr":"[^"]*","ClientHost":"<ADDR>",.*"DownstreamStatus":<status>,.*"RequestPath":"<path>
datepattern = "StartUTC":"%%Y-%%m-%%dT%%H:%%M:%%S
"""
_SERVER = "[Definition]\nlogtarget = STDOUT\n"
# Its actions for nftables create named sets, on which an older nft crashes that lists the pod's tables from outside.
# Clients on this machine all come from the node's address, which is never banned: one of them would lock out all.
_DEFAULTS = """\
[DEFAULT]
backend = polling
logpath = {log}
logtimezone = UTC
usedns = no
ignoreself = false
ignoreip = {node}/32
port = {ports}
banaction = iptables-multiport

[sshd]
enabled = false
"""
_JAIL = """
[{name}]
enabled = true
filter = {filter}[status="{status}", path="{path}"]
maxretry = {max_retry}
findtime = {find_time_s:.0f}
bantime = {ban_time_s:.0f}
"""
# A reset also ends open connections at once. The default, an ICMP error, leaves them hanging and is rate-limited.
_REJECTION = "[Init]\nblocktype = REJECT -p tcp --reject-with tcp-reset\n"
# Two threads of each jail poll in turn, one the log and one the bans that are due, and each backs off to 0.8 s: a ban
# takes up to 1.6 s. inotify would replace the first loop only, and no setting changes either. This constant caps both.
_LAUNCHER = "/etc/fail2ban/start.py"
_LAUNCHER_TEXT = """\
from fail2ban.client.fail2banserver import exec_command_line
from fail2ban.server.utils import Utils

Utils.DEFAULT_SLEEP_TIME = 0.2
exec_command_line(["fail2ban-server", "-f", "-x", "start"])
"""
# Both containers of the pod write there, as different users, and Fail2Ban needs the file to exist at start-up.
_COMMAND = f"""\
mkdir -p /run/fail2ban /var/lib/fail2ban
touch {REFUSED} && chmod 666 {REFUSED}
exec python3 {_LAUNCHER}
"""


def plan_fail2ban(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    topology = draft.topology
    documented, ingress, traefik = topology.servers.get(FAIL2BAN), topology.ingress, topology.servers.get(TRAEFIK)
    if documented is None or ingress is None or traefik is None:
        return ()
    requests, limits = draft.limits(documented.resources)
    node = draft.source_address or node_address(draft.subnet)
    settings = _DEFAULTS.format(log=REFUSED, node=node, ports=f"{traefik.port},{HTTP_PORT}")
    server = ServerSpec(
        name=documented.name,
        kind=FAIL2BAN,
        namespace=ingress.namespace,
        app=documented.name,
        hostname=pod_name(documented.name),
        address=draft.ingress_address,
        aliases=(),
        image=draft.images[FAIL2BAN],
        command=("sh", "-c", _COMMAND),
        replaces_entrypoint=True,
        environment={},
        files=(
            FileSpec("/etc/fail2ban/fail2ban.local", _SERVER),
            FileSpec(f"/etc/fail2ban/filter.d/{FILTER}.conf", _FILTER),
            FileSpec("/etc/fail2ban/action.d/iptables.local", _REJECTION),
            FileSpec(_LAUNCHER, _LAUNCHER_TEXT),
            FileSpec(JAILS, settings + "".join(_jails(ingress.bans))),
        ),
        ports=(),
        requests=requests,
        limits=limits,
        section=documented.section,
        sidecar_of=traefik.name,
        shared_path=SHARED,
        capabilities=("NET_ADMIN",),
        healthcheck=Healthcheck(READY, 5.0, 10.0),
        start_cost_cpu_s=0.4,
        labels=operator_labels(documented.name, "ingress"),
    )
    return (server,)


def _jails(bans: tuple[Ban, ...]) -> Iterator[str]:
    for ban in bans:
        yield _JAIL.format(
            name=ban.name,
            filter=FILTER,
            status=ban.status,
            path=ban.path.replace(".", r"\."),
            max_retry=ban.max_retry,
            find_time_s=ban.find_time_s,
            ban_time_s=ban.ban_time_s,
        )


PLANNERS = {"fail2ban": plan_fail2ban}
