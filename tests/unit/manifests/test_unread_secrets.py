"""In a file that could not be read, secrets are found by their place, and names are not taken for secrets."""

from __future__ import annotations

import pytest

from sim.manifests.discover.secrets import learn_objects
from sim.manifests.discover.unread_secrets import secrets_in_text
from sim.support.object_id import ObjectId


@pytest.mark.parametrize(
    "text",
    [
        "spec:\n  tolerations:\n  - key: word\n    operator: Exists",
        "tolerations:\n  {{- if .Values.spot }}\n  # spot nodes\n  - operator: Exists\n    key: 'word'",
        "tolerations:\n- {key: word }",
        "# tolerations:\n#   - key: word",
        "matchExpressions:\n  - key: word",
        "secretKeyRef:\n  name: db\n  key: word",
        "configMapKeyRef:\n  key: word",
        "secret:\n  secretName: word\n  items:\n  - key: word",
        "spec:\n  data:\n  - secretKey: word\n    remoteRef:\n      key: word",
        "spec:\n  endpoints:\n  - bearerTokenSecret:\n      key: word\n    bearerTokenFile: word",
        "topologyKey: word\nsecretNamespace: word\nsecretProviderClass: word\nimagePullSecret: word",
        "auth:\n  existingSecret: word\n  existingSecretPasswordKey: word\n  # existingSecret: word",
        "annotations:\n  nginx.ingress.kubernetes.io/auth-secret: word",
        "labels:\n  example.org/token: word",
        "kind: Secret\n---\ndata:\n  ROLE: word\nkind: ConfigMap",
    ],
)
def test_a_name_is_no_secret(text: str) -> None:
    assert "word" not in set(secrets_in_text(text))


@pytest.mark.parametrize(
    "text",
    [
        "api:\n  key: sesame",
        "tolerations:\n- key: a\napi:\n  key: sesame",
        "tolerations:\n- key: a\nkey: sesame",
        "minio:\n  secretKey: sesame",
        "secret:\n  key: sesame",
        "spec:\n  values:\n    jwtSecret:\n      key: sesame",
        "secretRef:\n  password: sesame",
        "secretName: a\n# password: sesame",
        "secretName: a\nDB_PASSWORD=sesame",
        "kind: Secret\nstringData:\n  key: sesame",
        "kind: Secret\nstringData:\n# old\n  secretName: sesame",
        "kind: Secret\nstringData:\n  file: |\n    tolerations:\n    - key: sesame",
        "kind: Secret\nstringData:\n  file: |\n    A=sesame",
        "data:\n\tanything: sesame",
        "kind: ConfigMap\ndata:\n  a: b\nkind: Secret\ndata:\n  anything: sesame",
        "kind: ConfigMap\n---\nkind: Secret\ndata:\n  anything: sesame",
        "kind: ConfigMap\ndata:\n  DB_PASSWORD: sesame",
        "kind: ConfigMap\ndata:\n  apiKey: sesame",
        "kind: ConfigMap\ndata:\n  options: user=a password=sesame",
    ],
)
def test_a_secret_is_still_found(text: str) -> None:
    assert "sesame" in set(secrets_in_text(text))


def test_the_same_holds_for_the_values_in_a_config_map() -> None:
    values = "tolerations:\n- key: word\naffinity:\n  topologyKey: zone\napi:\n  key: sesame\n"
    config_map = {ObjectId("shop", "ConfigMap", "values"): {"data": {"values.yaml": values}}}
    assert learn_objects(config_map) == {"sesame"}
