"""Values that the API server decodes from base64 are checked without one, and never quoted."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.samples.repositories import app, chart, made, verified

_FIELDS = [("Secret", "data"), ("ConfigMap", "binaryData")]


def _verified(kind, field, value, version="v1"):
    return verified({"web.yaml": app("web") + made(version, kind, "login", **{field: {"entry": value}})}, "web.yaml")


@pytest.mark.parametrize(("kind", "field"), _FIELDS)
@pytest.mark.parametrize(
    "value",
    ["Kq7-never-shown!", "S3E3bmV2ZXI", "S3E3 bmV2ZXI=", "S3E3bmV2Z-_=", "S3E3bg==ZXI=", "Kq7$WORD9x", 73194468],
)
def test_a_value_that_is_not_base64_is_an_error_at_its_line(kind, field, value):
    done = _verified(kind, field, value)
    (error,) = done.of("FAIL", "error")
    assert (done.exit_code, error["rule"]) == (1, "manifest-refused")
    assert Path("web.yaml").read_text().splitlines()[error["line"] - 1].startswith("  entry:")
    written = [file.read_text() for file in Path("reports/verify/latest").iterdir() if file.is_file()]
    assert not any(str(value) in text for text in (*written, done.said))


@pytest.mark.parametrize(("kind", "field"), _FIELDS)
@pytest.mark.parametrize(
    "value",
    ["S3E3bmV2ZXI=", "S3E3\r\nbmV2\nZXI=\n", "QR==", "", None, "${PASSWORD}", "ENC[AES256_GCM,data:a,type:str]"],
)
def test_what_the_api_server_decodes_or_never_gets_is_no_finding(kind, field, value):
    done = _verified(kind, field, value)
    assert (done.exit_code, "manifest-refused" in done.warnings) == (0, False)


@pytest.mark.parametrize("value", ["$PASSWORD", "<path:secret/data/web#password>", "ref+vault://a/b#c", "__LOGIN__"])
def test_a_placeholder_is_a_warning(value):
    done = _verified("Secret", "data", value)
    assert (done.exit_code, "manifest-refused" in done.warnings) == (0, True)


@pytest.mark.parametrize(
    ("kind", "field", "version"),
    [("Secret", "stringData", "v1"), ("ConfigMap", "data", "v1"), ("Secret", "data", "x.org/v1")],
)
def test_other_fields_may_have_any_text(kind, field, version):
    assert _verified(kind, field, "any text!", version).errors == []


def test_a_value_that_sim_has_made_up_for_a_chart_is_no_error():
    secret = (
        '---\napiVersion: v1\nkind: Secret\nmetadata: {name: login}\ndata:\n  key: {{ required "key" .Values.key }}\n'
    )
    assert verified(chart("web", app("web") + secret), "web").errors == []
    assert verified({}, "web", "--set", "key=plain!").errors == [("manifest-refused", "web/templates/all.yaml")]
