"""Downloads charts with the user's own helm settings, which have the logins. Each version is downloaded once."""

from __future__ import annotations

import re
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

from sim.manifests.read.chart_values import document_of
from sim.manifests.read.repository import CHART_FILE
from sim.support.plain import at
from sim.support.redaction import GATE
from sim.support.settings.remote_chart import OCI, RemoteChart, charts_folder

Helm = Callable[[], str | Path]
NOT_DOWNLOADED_STEP = "check its address and version; a private one needs helm registry login, or helm repo add"
_PULL_S = 60
_SHOWN_ERROR = 300


class NotDownloadedError(Exception):
    """Its text follows the chart's name in a sentence."""


def downloaded(chart: RemoteChart, helm: Helm) -> Path:
    """Returns its folder in the cache. Raises NotDownloadedError."""
    if chart.is_exact and chart.folder.is_dir():
        return chart.folder
    outcome = _pulled_once(chart, str(helm()), charts_folder())
    if isinstance(outcome, str):
        raise NotDownloadedError(outcome)
    return outcome


@cache  # a run reads its sources several times: a range must mean one version, and a failure must cost one wait
def _pulled_once(chart: RemoteChart, helm: str, charts: Path) -> Path | str:
    """Its folder, or why it has none."""
    try:
        charts.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix="pulling-", dir=charts) as scratch:
            return _keep(chart, _pull(chart, helm, Path(scratch)))
    except subprocess.TimeoutExpired:
        return f"was not downloaded within {_PULL_S} s"
    except (OSError, NotDownloadedError) as error:
        return f"was not downloaded: {GATE.safeguard(' '.join(str(error).split()))[:_SHOWN_ERROR]}"


def _pull(chart: RemoteChart, helm: str, scratch: Path) -> Path:
    """Returns the unpacked chart."""
    alias = re.fullmatch(r"(?:@|alias:)(.+)", chart.repository)
    if alias or chart.repository.startswith(OCI):
        source = ["--", f"{alias[1] if alias else chart.repository.rstrip('/')}/{chart.name}"]
    else:
        source = [f"--repo={chart.repository}", "--", chart.name]
    version = [f"--version={chart.version}"] if chart.version else []
    ended = subprocess.run(
        [helm, "pull", "--untar", f"--untardir={scratch}", *version, *source],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        timeout=_PULL_S,
        check=False,
    )
    unpacked = next(scratch.glob(f"*/{CHART_FILE}"), None)
    if ended.returncode or unpacked is None:
        raise NotDownloadedError(ended.stderr.rpartition("Error: ")[2] or "it is no chart")
    return unpacked.parent


def _keep(chart: RemoteChart, unpacked: Path) -> Path:
    """Moves it into the cache in one step, so that no run sees half of it."""
    if not chart.is_exact:
        chart = replace(chart, version=str(at(document_of(unpacked / CHART_FILE).data, "version")))
    chart.folder.parent.mkdir(exist_ok=True)
    try:
        unpacked.rename(chart.folder)
    except OSError:
        if not chart.folder.is_dir():  # else an earlier run, or one beside this, has the same version
            raise
    return chart.folder
