"""Values of Secrets and ConfigMaps that cannot become variables."""

from __future__ import annotations

import pytest

from tests.unit.samples.audit_mistakes import manifest, workload
from tests.unit.samples.auditing import audit_manifests

_RANDOM, _WITH_NUL, _TEXT = "n/5BwyiAevE=", "YQBi", "Z3LDvMOfZQ=="
_WHOLE = "envFrom: [{secretRef: {name: a}}]"
_ONE_KEY = "env: [{name: B, valueFrom: {secretKeyRef: {name: a, key: KEY}}}]"
_OF_CONFIG_MAP = "env: [{name: B, valueFrom: {configMapKeyRef: {name: a, key: KEY%s}}}]"
_BINARY_DATA = manifest("ConfigMap", "a", f"binaryData: {{KEY: {_TEXT}, logo.png: {_RANDOM}}}")


def _secret(value, more="", namespace="shop"):
    return manifest("Secret", "a", f"data: {{KEY: {value}}}\n{more}", namespace)


def _found(folder, text):
    (folder / "app.yaml").write_text(text)
    return [finding for finding in audit_manifests(folder, folder).findings if finding.rule.name == "variable-not-text"]


@pytest.mark.parametrize(
    ("source", "container", "severity", "words"),
    [
        (_secret(_RANDOM), _WHOLE, "error", "key KEY of Secret a is not valid UTF-8"),
        (_secret(_RANDOM), _ONE_KEY, "error", "container main cannot start"),
        (_secret(_WITH_NUL), _WHOLE, "error", "has a NUL byte"),
        (_secret(_TEXT, 'stringData: {KEY: "a\\0b"}'), _ONE_KEY, "error", "has a NUL byte"),
        (_secret("REDACTED"), _WHOLE, "warning", "not valid UTF-8"),
        (_BINARY_DATA, _OF_CONFIG_MAP % "", "error", "is in binaryData, so container main cannot start"),
        (_BINARY_DATA, _OF_CONFIG_MAP % ", optional: true", "warning", "B is not set"),
        (_BINARY_DATA, "envFrom: [{configMapRef: {name: a}, prefix: X_}]", "warning", "X_KEY is not set"),
    ],
)
def test_the_finding_names_the_key_and_never_the_value(tmp_path, source, container, severity, words):
    (finding,) = _found(tmp_path, source + workload("web", container))
    assert (finding.severity, words in finding.message) == (severity, True), finding.message
    assert not any(value in repr(finding) for value in (_RANDOM, _WITH_NUL, _TEXT))


@pytest.mark.parametrize(
    ("source", "container"),
    [
        (_secret(_TEXT), _WHOLE),
        (_secret(_RANDOM), "volumeMounts: []"),
        (_secret(_RANDOM, "stringData: {KEY: text}"), _WHOLE),
        (_secret(_RANDOM), f"{_WHOLE}, env: [{{name: KEY, value: text}}]"),
        (_secret(f"{_TEXT}, OTHER: {_RANDOM}"), _ONE_KEY),
        (_secret(_RANDOM, namespace="other"), _WHOLE),
        (_secret("'ENC[AES256_GCM,data:a]'"), _WHOLE),
        ("", _WHOLE),
    ],
)
def test_text_and_what_no_variable_gets_are_left_alone(tmp_path, source, container):
    assert _found(tmp_path, source + workload("web", container)) == []
