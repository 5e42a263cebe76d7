"""MinIO in place of a provider's S3. Every key may do everything in every bucket."""

from __future__ import annotations

import base64
import shlex
from collections.abc import Sequence
from functools import partial

from sim.servers.discovered.managed import ADMINISTRATOR, Account, Managed, Order, Setup, first_lacking
from sim.servers.object_store.discovered.conventions import TLS_PORT

_MIN_ACCESS_KEY_LENGTH, _MIN_SECRET_KEY_LENGTH = 3, 8
_LACKING = {
    rf"accesskey(?:id)?=.{{1,{_MIN_ACCESS_KEY_LENGTH - 1}}}$": "so short an access key",
    rf"secret(?:access)?(?:key)?=.{{1,{_MIN_SECRET_KEY_LENGTH - 1}}}$": "so short a secret key",
    r"kmskey\w*=.|=aws:kms$": "keys of a KMS",
    r"accelerat\w*=true": "transfer acceleration",
    r"storageclass=(?!standard$|reduced_redundancy$|$)": "further storage classes",
}
_ENCRYPTION_KEY = "sim:" + base64.b64encode(bytes(32)).decode()
"""It protects nothing. Without one, MinIO rejects an upload that asks for server-side encryption."""
_SCRIPT = "/accounts.sh"
# No client can reach the first server, so none sees it without its key or its bucket.
_START = f"""\
if [ "$(cat /data/.set-up 2>/dev/null)" != "$(cat {_SCRIPT})" ]; then
  minio server --quiet --address 127.0.0.1:9100 /data &
  export MC_HOST_own="http://$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD@127.0.0.1:9100"
  until mc admin user list own >/dev/null 2>&1; do kill -0 $!; sleep 0.2; done
  . {_SCRIPT}
  kill $! && wait $! || true
  cat {_SCRIPT} >/data/.set-up
fi
"""


def _domains(hosts: Sequence[str], buckets: Sequence[str]) -> list[str]:
    """Those with a bucket's host below them. MinIO refuses to start with one that another ends in."""
    domains = [host for host in hosts if any(f"{bucket}.{host}" in hosts for bucket in buckets)]
    return [domain for domain in domains if not any(other != domain and other.endswith(domain) for other in domains)]


def _setup(order: Order) -> Setup:
    buckets = list(dict.fromkeys(account.database for account in order.accounts if account.database))
    keys = {
        account.user: account.password
        for account in reversed(order.accounts)
        if len(account.user) >= _MIN_ACCESS_KEY_LENGTH and len(account.password) >= _MIN_SECRET_KEY_LENGTH
    }
    commands = [["mc", "mb", "--ignore-existing", *(f"own/{bucket}" for bucket in buckets)]] if buckets else []
    for key, secret in keys.items():
        commands.append(["mc", "admin", "user", "add", "--", "own", key, secret])
        commands.append(["mc", "admin", "policy", "attach", "--user", key, "own", "readwrite"])
    # One name that MinIO rejects must not cost the other clients their server.
    script = "".join(f"{shlex.join(command)} >/dev/null || true\n" for command in commands)
    variables = {
        "MINIO_ROOT_USER": ADMINISTRATOR,
        "MINIO_ROOT_PASSWORD": order.administrators_password,
        "MINIO_DOMAIN": ",".join(_domains(order.hosts, buckets)),
        "MINIO_KMS_SECRET_KEY": _ENCRYPTION_KEY,
        "MINIO_BROWSER": "off",
        "MINIO_UPDATE": "off",
    }
    return Setup(
        variables,
        command=("sh", "-ec", ". /first-start.sh; exec minio server /data"),
        files={"/first-start.sh": _START, _SCRIPT: script or "true\n"},
    )


MANAGED = Managed(
    software="MinIO",
    scheme="https",
    proxied_tls_port=TLS_PORT,
    authority_variable="AWS_CA_BUNDLE",
    url_variable="S3_ENDPOINT",
    defaults=Account(),
    image="minio/minio:{version}",
    version="latest",
    data_path="/data",
    setup=_setup,
    lacks=partial(first_lacking, _LACKING),
)
