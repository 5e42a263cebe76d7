"""Charts of a chart repository and of an OCI registry, which the real helm downloads from a server on loopback."""

from __future__ import annotations

import hashlib
import io
import json
import ssl
import subprocess
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
import trustme
import yaml

from sim.errors import BadInput
from sim.support.settings.project import find_project
from sim.verify.sources import Sources
from sim.verify.upgrade.revision import sources_at_revision
from tests.unit.samples.repositories import IN_GIT, URL, app, chart, made, verified, write

_VERSIONS = ("1.0.0", "1.1.0")
_SEEN = made("v1", "ConfigMap", "seen", data={"version": "{{ .Chart.Version }}", "motto": "{{ .Values.motto }}"})
_OCI_MANIFEST = "application/vnd.oci.image.manifest.v1+json"


def _packed(version):
    files = chart("web", app("web", target="TARGET") + _SEEN, "{target: http, motto: none}", version=version)
    files["web/values-large.yaml"] = "motto: large"
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            tar.addfile(member, io.BytesIO(text.encode()))
    return archive.getvalue()


def _published():
    """By path: the files of a chart repository, and the same charts in a registry."""
    entries = [{"apiVersion": "v2", "name": "web", "version": each, "urls": [f"web-{each}.tgz"]} for each in _VERSIONS]
    files = {
        "/index.yaml": yaml.safe_dump({"apiVersion": "v1", "entries": {"web": entries}}).encode(),
        "/v2/team/web/tags/list": json.dumps({"name": "team/web", "tags": _VERSIONS}).encode(),
    }

    def stored(kind, media_type, content):
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        files[f"/v2/team/web/{kind}/{digest}"] = content
        return {"mediaType": media_type, "digest": digest, "size": len(content)}

    for entry in entries:
        packed = files[f"/{entry['urls'][0]}"] = _packed(entry["version"])
        config = stored("blobs", "application/vnd.cncf.helm.config.v1+json", json.dumps(entry).encode())
        layer = stored("blobs", "application/vnd.cncf.helm.chart.content.v1.tar+gzip", packed)
        manifest = json.dumps({"schemaVersion": 2, "config": config, "layers": [layer]}).encode()
        files[f"/v2/team/web/manifests/{entry['version']}"] = manifest
        stored("manifests", _OCI_MANIFEST, manifest)
    return files


class _Handler(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.server.asked.append(self.path)
        content = self.server.files.get(self.path, b"")
        self.send_response(200 if content else 404)
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Content-Type", _OCI_MANIFEST if "/manifests/" in self.path else "application/octet-stream")
        self.send_header("Docker-Content-Digest", f"sha256:{hashlib.sha256(content).hexdigest()}")
        self.end_headers()
        return content

    def do_GET(self):
        self.wfile.write(self.do_HEAD())

    def log_message(self, *_):
        pass


@pytest.fixture
def server(tmp_path, monkeypatch):
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    monkeypatch.setenv("HELM_CACHE_HOME", str(tmp_path / "helm"))
    monkeypatch.setattr("sim.support.settings.remote_chart.cache_folder", lambda: tmp_path / "cache")
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as serving:
        serving.socket = context.wrap_socket(serving.socket, server_side=True)
        serving.files, serving.asked, serving.host = _published(), [], f"127.0.0.1:{serving.server_port}"
        threading.Thread(target=serving.serve_forever, args=(0.01,), daemon=True).start()
        yield serving
        serving.shutdown()


def _settings(server, source, version="1.0.0", more=""):
    source = source.replace("HOST", server.host)
    return {"sim.toml": f'[[deployments.main.releases]]\nname = "web"\n{source}\nversion = "{version}"\n{more}'}


def _sources(*paths, **options):
    return Sources(**options).with_arguments(paths, find_project())


def _seen(sources):
    objects = sources.read()[0].manifests.objects
    return next((data["data"] for known, data in objects.items() if known.name == "seen"), None)


_OF_A_REPOSITORY, _OF_A_REGISTRY = 'chart = "web"\nrepository = "https://HOST"', 'chart = "oci://HOST/team/web"'


@pytest.mark.parametrize("source", [_OF_A_REPOSITORY, _OF_A_REGISTRY])
def test_a_release_gets_its_version_and_later_runs_need_no_server(server, source):
    write(_settings(server, source, more='set_file = {motto = "a,b.txt"}') | {"a,b.txt": "from a file"})
    assert _seen(_sources(may_download=False)) is None
    assert not server.asked

    assert _seen(_sources()) == {"version": "1.0.0", "motto": "from a file"}

    server.files.clear()
    assert _seen(_sources(may_download=False)) == {"version": "1.0.0", "motto": "from a file"}


@pytest.mark.parametrize(("target", "exit_code"), [("http", 0), ("htp", 1)])
def test_a_downloaded_chart_is_judged_with_the_users_values(server, target, exit_code):
    files = _settings(server, _OF_A_REPOSITORY, more='values = ["own.yaml"]') | {"own.yaml": f"target: {target}"}
    assert verified(files, "main").exit_code == exit_code


def test_a_fix_changes_the_users_values_and_never_the_download(server, tmp_path):
    files = _settings(server, _OF_A_REPOSITORY, more='values = ["own.yaml"]') | {"own.yaml": "target: htp\n"}

    verified(IN_GIT | files, "main", "--fix")

    patch = Path("reports/verify/latest/fixes.patch").read_text()
    assert [line for line in patch.splitlines() if line.startswith("+")] == ["+++ b/own.yaml", "+target: http"]
    (defaults,) = tmp_path.glob("cache/charts/*/web/values.yaml")
    assert defaults.read_text() == "{target: http, motto: none}"


@pytest.mark.parametrize("source", [_OF_A_REPOSITORY, _OF_A_REGISTRY])
def test_a_version_that_cannot_be_had_is_unknown(server, source):
    result = verified(_settings(server, source, "9.9.9"), "main")
    assert result.exit_code == 3
    (unread,) = (each for each in result.report["results"] if each["rule"] == "source-unavailable")
    assert unread["file"] == "sim.toml"
    assert "the chart web 9.9.9 was not downloaded: " in unread["message"]


def test_a_revision_has_the_version_that_its_settings_name(server):
    write(_settings(server, _OF_A_REPOSITORY))
    for command in (["init", "-q"], ["add", "."], ["-c", "user.name=t", "-c", "user.email=t@t", "commit", "-qm", "m"]):
        subprocess.run(["git", *command], check=True)
    write(_settings(server, _OF_A_REPOSITORY, "1.1.0"))
    with sources_at_revision(_sources(), "HEAD") as old:
        assert [_seen(side)["version"] for side in (old, _sources())] == ["1.0.0", "1.1.0"]


@pytest.mark.parametrize(
    ("release", "message"),
    [
        ('chart = "oci://example.org/web"', "has no version"),
        ('chart = "oci://example.org/web"\nversion = "^1.0"', "version cannot be"),
        ('chart = "web"\nversion = "1.0.0"', "is for a chart that is downloaded"),
        ('chart = "team/web"\nrepository = "https://example.org"\nversion = "1.0.0"', "is not the name of a chart"),
        ('chart = "oci://example.org/web"\nversion = "1.0.0"\nset_file = {a = 1}', "set_file has the wrong type"),
        ('chart = "oci://example.org/web"\nversion = "1.0.0"\nset_file = {a = "gone"}', "gone, which does not exist"),
    ],
)
def test_a_release_that_is_not_clear_is_refused(release, message, monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    write({"sim.toml": f'[[deployments.main.releases]]\nname = "web"\n{release}\n'})
    with pytest.raises(BadInput, match=message):
        _sources()


def _application(url, revision, **helm):
    sources = [
        {"repoURL": url, "chart": "web", "targetRevision": revision, "helm": helm},
        {"repoURL": URL, "ref": "own"},
    ]
    spec = {"sources": sources, "destination": {"name": "in-cluster", "namespace": "shop"}}
    return made("argoproj.io/v1alpha1", "Application", "web", "argocd", spec=spec)


def _flux(kind, source, release):
    repository = made("source.toolkit.fluxcd.io/v1", kind, "team", "shop", spec=source)
    return repository + made("helm.toolkit.fluxcd.io/v2", "HelmRelease", "web", "shop", spec=release)


_IN_A_RANGE = {"chart": "web", "version": "1.x", "sourceRef": {"kind": "HelmRepository", "name": "team"}}
_BY_REFERENCE = {"chartRef": {"kind": "OCIRepository", "name": "team"}, "values": {"motto": "inline"}}


@pytest.mark.parametrize(
    ("objects", "seen"),
    [
        (_application("https://HOST", "1.0.0", valueFiles=["$own/own.yaml"]), ("1.0.0", "own")),
        (_application("HOST/team", "1.*", valueFiles=["values-large.yaml"]), ("1.1.0", "large")),
        (_flux("HelmRepository", {"url": "https://HOST"}, {"chart": {"spec": _IN_A_RANGE}}), ("1.1.0", "none")),
        (
            _flux("OCIRepository", {"url": "oci://HOST/team/web", "ref": {"tag": "1.0.0"}}, _BY_REFERENCE),
            ("1.0.0", "inline"),
        ),
    ],
)
def test_a_gitops_objects_chart_is_downloaded_only_with_pull(server, objects, seen):
    files = IN_GIT | {"apps/web.yaml": objects.replace("HOST", server.host), "own.yaml": "motto: own"}
    assert verified(files, "apps").exit_code == 3
    assert not server.asked

    pulled = verified(files, "apps", "--pull")

    assert pulled.exit_code == 0, pulled.undecided
    assert _seen(_sources("apps", pull=True)) == dict(zip(("version", "motto"), seen, strict=True))
    assert [unit.name for unit in _sources("apps", pull=True).read()] == ["apps"]


def test_a_downloaded_chart_reads_no_file_beside_it(server, tmp_path):
    (tmp_path / "private.yaml").write_text("motto: private")
    objects = _application(f"https://{server.host}", "1.0.0", valueFiles=["../../../../private.yaml"])
    write(IN_GIT | {"apps/web.yaml": objects})
    assert _seen(_sources("apps", pull=True)) is None


def test_a_dependency_is_downloaded_once(server):
    dependency = {"name": "web", "version": "1.0.0", "repository": f"https://{server.host}"}
    write(chart("shop", app("shop"), "web: {motto: parent}", dependencies=[dependency]))
    assert _seen(_sources("shop", pull=True)) == {"version": "1.0.0", "motto": "parent"}
    assert _seen(_sources("shop", pull=True))
    assert server.asked.count("/web-1.0.0.tgz") == 1
