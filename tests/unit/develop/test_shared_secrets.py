"""A snapshot has the values that workloads read, no login to a registry, and no key of a certificate."""

import base64
import json
import ssl

import pytest
import trustme
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

from sim.develop.shared_secrets import SharedSecrets, with_new_tls_keys

_REGISTRY_LOGIN = json.dumps({"auths": {"example.org": {"password": "fake-registry-login"}}})


def _secret(name, kind="Opaque", **values):
    data = {key.replace("_", "."): base64.b64encode(_bytes(value)).decode() for key, value in values.items()}
    return {"kind": "Secret", "metadata": {"namespace": "shop", "name": name}, "type": kind, "data": data}


def _bytes(value):
    return value.encode() if isinstance(value, str) else value


def _pod(**spec):
    return {"kind": "Pod", "metadata": {"namespace": "shop", "name": "web"}, "spec": spec}


def _mounting(*names):
    return _pod(volumes=[{"name": name, "secret": {"secretName": name}} for name in names])


def _values(secret):
    return {key: base64.b64decode(text) for key, text in secret["data"].items()}


def _saved(pod, *secrets, readers=()):
    """All values in the file, of both of its parts."""
    shared = SharedSecrets.find([pod], readers, secrets)
    parts = [*filter(None, map(shared.manifest, secrets)), *shared.logins(secrets)]
    return b" ".join(value for part in parts for value in _values(part).values())


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (_pod(containers=[{"env": [{"valueFrom": {"secretKeyRef": {"name": "logins", "key": "db"}}}]}]), {b"first"}),
        (_pod(containers=[{"envFrom": [{"secretRef": {"name": "logins"}}]}]), {b"first", b"second"}),
        (_pod(volumes=[{"secret": {"secretName": "logins", "items": [{"key": "ci"}]}}]), {b"second"}),
        (_pod(volumes=[{"projected": {"sources": [{"secret": {"name": "logins"}}]}}]), {b"first", b"second"}),
        (_pod(imagePullSecrets=[{"name": "logins"}]), set()),
        (_mounting("other"), set()),
    ],
)
def test_only_the_keys_that_are_read_are_saved(pod, expected):
    assert set(_saved(pod, _secret("logins", db="first", ci="second")).split()) == expected


def test_an_operator_reads_what_its_resource_names_or_owns():
    resource = {"kind": "Cluster", "metadata": {"namespace": "shop", "name": "db"}, "spec": {"login": "named"}}
    owned = _secret("owned", password="second")
    owned["metadata"]["ownerReferences"] = [{"kind": "Cluster", "name": "db"}]
    secrets = _secret("named", password="first"), owned, _secret("db", password="third")
    assert set(_saved(_pod(), *secrets, readers=[resource]).split()) == {b"first", b"second"}


def test_a_registry_login_is_left_out_even_if_a_pod_mounts_it():
    secret = _secret("pull", "kubernetes.io/dockerconfigjson", _dockerconfigjson=_REGISTRY_LOGIN)
    assert _saved(_mounting("pull"), secret) == b"{}"


def test_an_export_does_not_carry_its_values_in_an_annotation():
    secret = _secret("logins", db="first")
    secret["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "unread", "team": "a"}
    manifest = SharedSecrets.find([_mounting("logins")], (), [secret]).manifest(secret)
    assert manifest["metadata"]["annotations"] == {"team": "a"}


def test_a_key_without_a_certificate_stays_since_the_data_may_be_signed_with_it():
    key = ed25519.Ed25519PrivateKey.generate().private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    assert key in _saved(_mounting("tokens"), _secret("tokens", key=key))


@pytest.mark.parametrize("layout", ["one Secret", "two Secrets", "one file"])
def test_a_new_stack_gets_new_tls_keys_that_its_clients_trust(layout, tmp_path):
    authority = trustme.CA()
    issued = authority.issue_cert("db.shop.svc")
    key, certificate = issued.private_key_pem.bytes(), issued.cert_chain_pems[0].bytes()
    secrets = {
        "one Secret": [_secret("tls", "kubernetes.io/tls", tls_crt=certificate, tls_key=key)],
        "two Secrets": [_secret("tls", tls_crt=certificate), _secret("key", tls_key=key)],
        "one file": [_secret("tls", pem=key + certificate)],
    }[layout]
    trusted = {"kind": "ConfigMap", "metadata": {"name": "ca"}, "data": {"ca": authority.cert_pem.bytes().decode()}}
    assert b"PRIVATE KEY" not in _saved(_mounting("tls", "key"), *secrets)

    shared = SharedSecrets.find([_mounting("tls", "key")], (), [*secrets, trusted])
    *renewed, trusted = with_new_tls_keys([*map(shared.manifest, secrets), trusted])
    (tmp_path / "pem").write_bytes(b"\n".join(value for secret in renewed for value in _values(secret).values()))
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(tmp_path / "pem")
    assert _shakes_hands(ssl.create_default_context(cadata=trusted["data"]["ca"]), server)


def _shakes_hands(client, server):
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [
        client.wrap_bio(to_client, to_server, server_hostname="db.shop.svc"),
        server.wrap_bio(to_server, to_client, server_side=True),
    ]
    done = 0
    for end in ends * 2:
        try:
            end.do_handshake()
            done += 1
        except ssl.SSLWantReadError:
            continue
    return done == 2


def test_objects_without_a_withheld_key_stay_as_they_are():
    objects = [_secret("logins", db="first"), _pod()]
    assert with_new_tls_keys(objects) == objects
