"""How applications name Kafka's brokers, their protocol, their account and their topics."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.servers.discovered.conventions import ClientConfiguration, Conventions, Needs
from sim.servers.discovered.managed import Account
from sim.servers.kafka.listeners import PORT

ADVERTISED_PORTS = {"PLAINTEXT": 19092, "SSL": 19093, "SASL_PLAINTEXT": 19094, "SASL_SSL": 19095}
"""By protocol. They are unusual, since one provider has SASL_SSL on the port on which another has PLAINTEXT."""
OWN_PORTS = ADVERTISED_PORTS | {"PLAINTEXT": PORT}
_PROVIDERS_TLS_PORTS = frozenset({9093, 9094, 9096, 9098})
_KAFKA = r"(?:^|_)(?:KAFKA|MSK|REDPANDA|CONFLUENT)_(?:\w+_)?"
_ADDRESS = re.compile(
    r"(?:^|_)BOOTSTRAP_?SERVERS?$|(?:^|_)BROKER_?LIST$"
    rf"|{_KAFKA}(?:BROKERS?|BOOTSTRAP|SEEDS|SERVERS?|HOSTS?|HOSTNAME|ADDRS?|ADDRESS(?:ES)?|ENDPOINTS?|UR[LI]S?)$"
)
_BESIDE_KAFKA = re.compile(
    r"(?:^|_)(?:SCHEMA|REGISTRY|CONNECT|REST|PROXY|ZOOKEEPER|ZK|KSQL|OAUTH|OAUTHBEARER|TOKEN|UI|METRICS|EXPORTER|ADVERTISED)_"
)
_OF_A_LOGIN = rf"(?:{_KAFKA}|(?:^|_)SASL_(?:\w+_)?)"
_USER = rf"{_OF_A_LOGIN}(?:USER(?:_?NAME)?|API_KEY)$"
_PASSWORD = rf"{_OF_A_LOGIN}(?<!STORE_)(?<!KEY_)(?:PASS(?:WORD)?|API_SECRET)$"
_JAAS = r"JAAS(?:_CONFIG)?$"
_PROTOCOL = rf"SECURITY_?PROTOCOL$|{_KAFKA}PROTOCOL$"
_MECHANISM = rf"{_OF_A_LOGIN}MECHANISMS?$"
_TLS = rf"{_KAFKA}(?:SSL|TLS)(?:_ENABLED?)?$"
_TLS_FILE = rf"{_KAFKA}(?:CA|CA_?CERT|TRUSTED_CERT|TRUSTSTORE)(?:_\w+)?$"
_TOPIC = r"(?:^|_)TOPICS?(?:_|$)"
_NO_TOPIC = re.compile(
    r"(?:^|_)(?:SNS|MQTT|PUBSUB|NTFY)_|_(?:PREFIX|SUFFIX|PATTERN|REGEX|POLICY|STRATEGY|GROUP|ID|ARN)$"
)
_TOPIC_NAME = re.compile(r"(?!(?:true|false|\d+)$)[A-Za-z0-9][\w.-]{0,248}", re.ASCII)


def _logins(client: ClientConfiguration) -> Iterator[Account]:
    if client.account.user and client.account.password:
        yield Account(client.account.user, client.account.password)
    for name in client.names(_USER):
        passwords = [each for each in client.names(_PASSWORD, near=name) if not _BESIDE_KAFKA.search(each)]
        if passwords and not _BESIDE_KAFKA.search(name):
            yield Account(client.variables[name], client.variables[passwords[0]])
    for text in client.texts(_JAAS):
        login = {name: value for name, _, value in re.findall(r"""\b(username|password)\s*=\s*(["'])(.*?)\2""", text)}
        if login.keys() == {"username", "password"}:
            yield Account(login["username"], login["password"])


def _topics(client: ClientConfiguration) -> Iterator[str]:
    lists = (client.variables[name] for name in client.names(_TOPIC) if not _NO_TOPIC.search(name))
    named = (topic.strip() for text in (*lists, client.account.database) for topic in text.split(","))
    return filter(_TOPIC_NAME.fullmatch, named)


def _protocol(client: ClientConfiguration, *, has_login: bool) -> str:
    """As the client states it. Else a login means TLS too, as it does with every provider."""
    written = (re.sub("SASL[-_]?", "SASL_", text.upper()) for text in (*client.texts(_PROTOCOL), client.scheme))
    stated = next((text for text in written if text in OWN_PORTS), "")
    uses_sasl = stated.startswith("SASL") if stated else has_login and client.flag(r"SASL(?:_ENABLED?)?$") is not False
    signs = (client.tls, stated.endswith("SSL") if stated else None, client.flag(_TLS))
    has_tls_url = "+ssl://" in client.variables.get(client.variable, "")
    is_likely = uses_sasl or has_tls_url or client.port in _PROVIDERS_TLS_PORTS or bool(client.names(_TLS_FILE))
    uses_tls = next((sign for sign in signs if sign is not None), is_likely)
    return ("SASL_" if uses_sasl else "") + ("SSL" if uses_tls else "PLAINTEXT")


def _needs(client: ClientConfiguration) -> Needs:
    logins = list(_logins(client))
    protocol = _protocol(client, has_login=bool(logins))
    return Needs(
        ports={client.port or PORT: OWN_PORTS[protocol]},
        chosen_port=ADVERTISED_PORTS[protocol],
        accounts=[*logins, *(Account(database=topic) for topic in _topics(client))],
        may_use_tls=protocol.endswith("SSL"),
    )


def _address_text(client: ClientConfiguration) -> str:
    has_port_beside = re.search("HOST(?:NAME)?$", client.variable) and client.names(rf"{_KAFKA}PORT$")
    return client.host if has_port_beside else f"{client.host}:{client.port}"


CONVENTIONS = Conventions(
    is_address=lambda client: bool(_ADDRESS.search(client.variable)) and not _BESIDE_KAFKA.search(client.variable),
    schemes="|kafka|tcp|plaintext|ssl|sasl_(?:plaintext|ssl)",
    own_schemes=("kafka",),
    own_ports=(PORT,),
    is_unused=lambda client: client.is_switched_off("KAFKA", client.variable),
    about=rf"{_OF_A_LOGIN}|{_PROTOCOL}|{_JAAS}",
    usual_values={
        _PROTOCOL: "PLAINTEXT",
        _MECHANISM: "PLAIN",
        _TLS: "false",
        _JAAS: 'org.apache.kafka.common.security.plain.PlainLoginModule required username="app" password="{password}";',
    },
    address_text=_address_text,
    needs=_needs,
    ports={ADVERTISED_PORTS[protocol]: port for protocol, port in OWN_PORTS.items()},
)
