"""Who sim is for an API server: the user of a kubeconfig's context, as kubectl would be.

The official client ignores ``as``, goes on anonymously when a credential plug-in fails, and runs a plug-in either for
every request or never again. So sim does these parts itself.
"""

from __future__ import annotations

import base64
import math
import os
import ssl
import time
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlsplit

from urllib3.util import create_urllib3_context

from sim.errors import BadInput
from sim.topology.plan.model import LOOPBACK

_CONNECTIONS = 64
_RENEW_EARLY_S = 30.0
_FROM_A_PLUG_IN = {"clientCertificateData": "client-certificate-data", "clientKeyData": "client-key-data"}


@dataclass(frozen=True, slots=True)
class Context:
    """Always named: sim never uses a kubeconfig's current context.

    ``kubeconfig`` None: where kubectl looks, so the cluster is the user's.
    """

    name: str
    kubeconfig: Path | None = None


@dataclass(frozen=True, slots=True)
class ApiLogin:
    """The credentials for an API server. ``client`` is the official ``ApiClient``. ``renew_at_s`` is Unix time."""

    client: Any
    impersonation: tuple[tuple[str, str], ...]
    renew_at_s: float

    def headers(self) -> list[tuple[str, str]]:
        """Returns the login's headers, without a token where a certificate says who we are."""
        tokens = [
            setting["value"] for setting in self.client.configuration.auth_settings().values() if setting["value"]
        ]
        return [*(("authorization", token) for token in tokens[:1]), *self.impersonation]


def log_in(context: Context) -> ApiLogin:
    """Reads the kubeconfig and runs its credential plug-in. Raises BadInput."""
    from kubernetes import client  # noqa: PLC0415 - it takes a second to load
    from kubernetes.config.kube_config import KubeConfigLoader, KubeConfigMerger  # noqa: PLC0415

    configuration = client.Configuration()
    file = str(context.kubeconfig or os.environ.get("KUBECONFIG") or Path.home() / ".kube" / "config")
    try:
        config = KubeConfigMerger(file).config
        loader = KubeConfigLoader(config, context.name, config_base_path=None)
        named = loader.current_context["context"]
        entry = config["users"].get_with_name(named.get("user"), safe=True) if config.safe_get("users") else None
        user = entry["user"].value if entry and entry.safe_get("user") else {}
        renew_at_s = math.inf
        if entry and user.get("exec") and not {"token", "tokenFile"} & user.keys():
            cluster = config["clusters"].get_with_name(named["cluster"])["cluster"]
            renew_at_s = _run_plug_in(context, entry["user"], cluster)
        loader.load_and_set(configuration)
    except BadInput:
        raise
    except Exception as error:  # also whatever its YAML reader raises
        raise BadInput(
            f"The context {context.name!r} of {file} cannot be used.",
            evidence=str(error).partition("\n")[0][:300],
            next_step="kubectl config get-contexts",
        ) from error
    if urlsplit(configuration.host).hostname == LOOPBACK:
        configuration.proxy = None
    configuration.connection_pool_maxsize = _CONNECTIONS
    official = client.ApiClient(configuration)
    if configuration.verify_ssl and configuration.ssl_ca_cert:
        files = dict.fromkeys(("ca_certs", "cert_file", "key_file"))
        official.rest_client.pool_manager.connection_pool_kw |= {"ssl_context": _tls(context, configuration), **files}
    return ApiLogin(official, _impersonation(user), renew_at_s)


def _tls(context: Context, configuration: Any) -> ssl.SSLContext:
    """Python 3.13 rejects the CAs of older clusters, which lack key identifiers. They are still verified.

    The files are loaded here, once: urllib3 would for each connection, and OpenSSL crashes when threads do it together.
    """
    tls = create_urllib3_context()
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
    try:
        tls.load_verify_locations(configuration.ssl_ca_cert)
        if configuration.cert_file:
            tls.load_cert_chain(configuration.cert_file, configuration.key_file)
    except OSError as error:
        raise BadInput(
            f"The certificates of the context {context.name!r} cannot be used.",
            evidence=str(error)[:300],
            next_step=f"kubectl --context {context.name} version",
        ) from error
    return tls


def _run_plug_in(context: Context, user: Any, cluster: Any) -> float:
    """Puts its credentials in the plug-in's place, in memory. Returns when it has to run again."""
    from kubernetes.config.exec_provider import ExecProvider  # noqa: PLC0415 - as above

    try:
        status = ExecProvider(user["exec"], Path(user.path).parent, cluster).run()
        if status.get("token"):
            user.value["token"] = status["token"]
        else:
            for status_key, user_key in _FROM_A_PLUG_IN.items():
                user.value[user_key] = base64.b64encode(status[status_key].encode()).decode()
        expires = status.get("expirationTimestamp")
        expires_s = datetime.fromisoformat(expires).timestamp() if expires else math.inf
    except Exception as error:  # whatever the user's program does
        raise BadInput(
            f"The login for the context {context.name!r} has failed: {user['exec'].safe_get('command')} gave none.",
            evidence=f"{type(error).__name__}: {error}".partition("\n")[0][:300],
            next_step=user["exec"].safe_get("installHint") or f"kubectl --context {context.name} auth whoami",
        ) from error
    del user.value["exec"]
    return expires_s - min(_RENEW_EARLY_S, (expires_s - time.time()) / 2)


def _impersonation(user: Any) -> tuple[tuple[str, str], ...]:
    extra = user.get("as-user-extra") or {}
    wanted = {
        "Impersonate-User": [user.get("as")],
        "Impersonate-Uid": [user.get("as-uid")],
        "Impersonate-Group": user.get("as-groups") or (),
        **{f"Impersonate-Extra-{quote(key, safe='')}": values for key, values in extra.items()},
    }
    return tuple((header, str(value)) for header, values in wanted.items() for value in values if value)
