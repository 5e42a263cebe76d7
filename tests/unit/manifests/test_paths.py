"""Several paths are read as one deployment: nothing unread is dropped in silence, and every field has its line."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.manifest_set import Location, ManifestSet, UnreadCause
from sim.manifests.read.paths import read_paths

_WEB = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 1
  template:
    spec:
      containers:
        - name: proxy
          image: proxy:1
        - name: web
          image: web:1
"""
_PATCH = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    spec:
      containers:
        - name: web
          image: web:2
"""
_CHART = {
    "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
    "values.yaml": "tag: '1'\n",
    "templates/web.yaml": "{{- if true }}\n" + _WEB.replace("web:1", "web:{{ .Values.tag }}") + "{{- end }}\n",
}
_CONTAINERS = ("spec", "template", "spec", "containers")


def _settings(name: str, rest: str = "") -> str:
    return f"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n{rest}"


def _write(folder: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def _line(location: Location) -> str:
    return f"{location.file.name}: {location.file.read_text().splitlines()[location.line - 1].strip()}"


def _names(found: ManifestSet) -> list[str]:
    return [known.name for known in found.objects]


def test_broken_document_hides_neither_its_neighbours_nor_other_files(tmp_path: Path) -> None:
    text = "---\n".join([_settings("a"), _settings("b", "data: [\n"), _settings("c")])
    found = read_paths([_write(tmp_path, {"one.yaml": text, "two.yaml": _settings("d")})])
    (unread,) = found.unread
    assert (_names(found), unread.cause, unread.location.line) == (["a", "c", "d"], UnreadCause.INVALID, 11)
    assert found.read[1].locate().line == 13


def test_unquoted_words_are_read_as_kubectl_reads_them(tmp_path: Path) -> None:
    text = _settings("a", "one: &one {mode: 0644, text: '0644', answer: y, bell: \"\\a\"}\ntwo: {<<: *one}\n")
    (manifest,) = read_paths([_write(tmp_path, {"a.yaml": text})]).read
    assert manifest.data["two"] == {"mode": 420, "text": "0644", "answer": True, "bell": "\a"}


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (
            _settings("a", "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(30))),
            "once aliases are expanded",
        ),
        ("kind: ConfigMap\nmetadata: {name: a}\n", "apiVersion: required"),
        (_settings("{{ .Release.Name }}"), "a Helm template, which must be rendered first"),
        (_settings("a") + "---\n" + _settings("a", "data: {b: c}\n"), "a second ConfigMap a"),
    ],
    ids=["aliases", "version", "template", "duplicate"],
)
def test_what_is_not_read_names_its_cause(tmp_path: Path, text: str, cause: str) -> None:
    (unread,) = read_paths([_write(tmp_path, {"a.yaml": text})]).unread
    assert cause in unread.message


def test_built_field_is_located_in_the_file_or_the_patch_that_sets_it(tmp_path: Path) -> None:
    overlay = "resources: [../base]\nnamePrefix: eu-\npatches: [{path: tag.yaml}]\n"
    files = {
        "base/kustomization.yaml": "resources: [web.yaml]\n",
        "base/web.yaml": _WEB,
        "eu/kustomization.yaml": overlay + "configMapGenerator:\n- name: settings\n",
        "eu/tag.yaml": _PATCH,
    }
    by_kind = {each.id.kind: each for each in read_paths([_write(tmp_path, files)]).read}
    web = by_kind["Deployment"]
    assert web.data["metadata"] == {"name": "eu-web"}
    assert {_line(web.locate(*_CONTAINERS, index, "image")) for index in (0, 1)} == {
        "tag.yaml: image: web:2",
        "web.yaml: image: proxy:1",
    }
    assert _line(by_kind["ConfigMap"].locate()) == "kustomization.yaml: - name: settings"


@pytest.mark.parametrize(
    ("files", "line"),
    [
        ({"kustomization.yaml": "resources:\n- absent.yaml\n"}, "kustomization.yaml: - absent.yaml"),
        ({"kustomization.yaml": "resources: [a.yaml]\n", "a.yaml": _settings("a", " b: c\n")}, "a.yaml: b: c"),
        (
            {
                "kustomization.yaml": "resources: [a.yaml]\npatches:\n- path: b.yaml\n",
                "a.yaml": _settings("a"),
                "b.yaml": _PATCH,
            },
            "kustomization.yaml: - path: b.yaml",
        ),
    ],
)
def test_kustomization_that_does_not_build_hides_no_other(tmp_path: Path, files: dict[str, str], line: str) -> None:
    _write(tmp_path / "broken", files)
    found = read_paths(
        [_write(tmp_path, {"good/kustomization.yaml": "resources: [web.yaml]\n", "good/web.yaml": _WEB})]
    )
    (unread,) = found.unread
    assert (_names(found), unread.cause, _line(unread.location)) == (["web"], UnreadCause.NOT_BUILT, line)


def test_chart_is_rendered_with_values_and_located_in_its_template(tmp_path: Path) -> None:
    _write(tmp_path, {"a,b.yaml": "tag: '7'\n"})
    options = ChartOptions([tmp_path / "a,b.yaml"])
    (web,) = read_paths([_write(tmp_path / "chart", _CHART)], options, namespace="shop").read
    assert (str(web.id), "web:7" in str(web.data)) == ("Deployment shop/web", True)
    assert _line(web.locate(*_CONTAINERS, 1, "image")) == "web.yaml: image: web:{{ .Values.tag }}"


def test_chart_that_does_not_render_is_located_in_its_template(tmp_path: Path) -> None:
    (unread,) = read_paths([_write(tmp_path, _CHART | {"templates/bad.yaml": "\n{{ .Values.no.such }}\n"})]).unread
    assert _line(unread.location) == "bad.yaml: {{ .Values.no.such }}"


def test_values_that_no_template_reads_are_listed(tmp_path: Path) -> None:
    own = "tag: '1'\nexample: {enabled: false, a.ingress: b}\ningress: {enabled: true}\n"
    _write(tmp_path, {"given.yaml": "tag: '2'\ntga: '3'\ntag: '4'\n"})
    found = read_paths(
        [_write(tmp_path / "chart", _CHART | {"values.yaml": own})], ChartOptions([tmp_path / "given.yaml"])
    )
    lines = {_line(each.location) for each in found.ignored}
    assert lines == {"values.yaml: ingress: {enabled: true}", "given.yaml: tga: '3'", "given.yaml: tag: '4'"}


def test_chart_without_helm_is_not_read_and_says_so(tmp_path: Path) -> None:
    (unread,) = read_paths([_write(tmp_path, _CHART)], ChartOptions(helm=lambda: tmp_path / "absent")).unread
    assert (unread.location.file.name, "must be rendered first" in unread.message) == ("Chart.yaml", True)


def test_wrong_arguments_are_bad_input(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="no such file or folder"):
        read_paths([tmp_path / "absent"])
    with pytest.raises(BadInput, match="no Helm chart"):
        read_paths([_write(tmp_path, {"a.yaml": _WEB})], ChartOptions([tmp_path / "a.yaml"]))
