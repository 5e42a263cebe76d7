"""RabbitMQ in place of a provider's. Every account may do everything in every virtual host."""

from __future__ import annotations

import json

from sim.servers.discovered.managed import (
    ADMINISTRATOR,
    AUTHORITY_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    Account,
    Managed,
    Order,
    Setup,
    TlsPort,
)

_TLS = TlsPort(port=5671, default_port=5671)
_TLS_SETTINGS = f"""\
listeners.ssl.default = {_TLS.port}
ssl_options.cacertfile = {AUTHORITY_FILE}
ssl_options.certfile = {CERTIFICATE_FILE}
ssl_options.keyfile = {KEY_FILE}
ssl_options.verify = verify_none
ssl_options.fail_if_no_peer_cert = false
"""
_DEFINITIONS = "/etc/rabbitmq-definitions.json"


def _setup(order: Order) -> Setup:
    passwords = {ADMINISTRATOR: order.administrators_password}
    for account in order.accounts:
        passwords.setdefault(account.user, account.password)
    vhosts = dict.fromkeys((*(account.database for account in order.accounts), "/"))
    everything = dict.fromkeys(("configure", "write", "read"), ".*")
    definitions = {
        "users": [{"name": user, "password": text, "tags": "administrator"} for user, text in passwords.items()],
        "vhosts": [{"name": vhost} for vhost in vhosts],
        "permissions": [{"user": user, "vhost": vhost, **everything} for user in passwords for vhost in vhosts],
    }
    settings = f"load_definitions = {_DEFINITIONS}\n"
    return Setup(
        files={
            _DEFINITIONS: json.dumps(definitions),
            "/etc/rabbitmq/conf.d/50-supplied.conf": settings,
            "/etc/rabbitmq/conf.d/51-tls.conf": _TLS_SETTINGS,
        }
    )


MANAGED = Managed(
    names="RABBIT(?:MQ)?|RMQ|AMQPS?|CLOUDAMQP",
    roles="BROKER|MQ",
    scheme="amqp",
    tls=_TLS,
    url_variable="AMQP_URL",
    defaults=Account("guest", "guest", "/"),
    image="rabbitmq:{version}-management",
    version="3.12",
    data_path="/var/lib/rabbitmq",
    setup=_setup,
)
