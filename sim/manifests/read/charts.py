"""Renders a Helm chart with ``helm template``."""

from __future__ import annotations

import json
import os
import re
import subprocess
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from sim.errors import BadInput
from sim.manifests.discover.chart_secrets import (
    learn_named_values,
    learn_values_in_secrets,
    values_of_file,
    values_of_setting,
)
from sim.manifests.discover.unread_secrets import secrets_in_text
from sim.manifests.read.capabilities import Capabilities, is_added
from sim.manifests.read.chart_dependencies import Chart, with_dependencies
from sim.manifests.read.chart_options import ChartOptions, as_one_setting
from sim.manifests.read.chart_values import document_of, ignored_values, line_at, require_shallow_values, text_of
from sim.manifests.read.documents import parse_objects
from sim.manifests.read.manifest_set import (
    Beyond,
    ChartOnTrial,
    HelmInstallation,
    Location,
    Manifest,
    ManifestSet,
    Release,
    Unread,
    UnreadCause,
)
from sim.manifests.read.pipelines import given_by_pipeline, is_misspelt_value, left_empty
from sim.manifests.read.placeholders import made_up
from sim.manifests.read.preconditions import (
    BUILT_IN_KINDS,
    apis_asked_for,
    apis_in_templates,
    has_remote_schema,
    value_asked_for,
)
from sim.manifests.read.renderings import Renderings
from sim.manifests.read.repository import CHART_FILE as CHART_FILE  # noqa: PLC0414 - exported
from sim.manifests.read.templates import Templates
from sim.manifests.read.value_trials import prepare_copy
from sim.manifests.read.values import mapping
from sim.nesting import TooDeepError
from sim.not_checked import NotChecked
from sim.support.marked_yaml import Plain
from sim.support.redaction import GATE
from sim.support.wording import some

TIMEOUT_S = 120
_SHOWN_ERROR = 700
_LIBRARY = re.compile(r"^type:\s*[\"']?library", re.MULTILINE)
_TEMPLATE_PLACE = re.compile(r"[\w.-]+/((?:charts|templates)/[^\s:\"')]+)(?::(\d+))?")
_YAML_LINE = re.compile(r"\bline (\d+)")
_OUTPUT_LINE = re.compile(r": already given at line \d+")
_DEMANDED = re.compile(r"execution error at|values don't meet the spec.*(?:required|missing propert|minLength)")
_ABOUT_A_VALUE = re.compile(
    r"nil pointer|untyped nil|invalid value|wrong type for value|can't evaluate field|can't iterate|meet the spec"
    r"|types? for comparison|unset-"
)
_OF_A_DEPENDENCY = re.compile(rf'no template|template "[^"]*" not defined|{_ABOUT_A_VALUE.pattern}')
"""The errors that a missing dependency can cause, because it brings named templates and default values."""
_REQUIRED_VALUE = re.compile(r"\brequired\b.*?\.Values\.([\w.]+)|\.Values\.([\w.]+)\s*\|\s*required\b")
_SCAFFOLD = re.compile(r"^(?:name|version): *(?:%%\w+%%|\{\{|<\w+>|\$\{)", re.MULTILINE)
_VERSION_TO_COME = re.compile(r"""^version: *(?:''|""|["']?[A-Z_$@]+["']?)?[ \r]*$""", re.MULTILINE)
"""A pipeline fills it in when it packs the chart."""
_SYNTAX_ERROR = re.compile(r"parse error at|cannot load|validation: chart|failed to parse")
_BEYOND_HELM = "exceeded max depth"
_FOR_ANOTHER_VERSION = "requires kubeVersion"
_MOST_MADE_UP = 20
_ADVICE = re.compile(r"\s*Use --debug flag.*")


def read_chart(folder: Path, options: ChartOptions, namespace: str) -> ManifestSet:
    own = Location(folder / CHART_FILE)
    for sign, what in ((_LIBRARY, "a library chart"), (_SCAFFOLD, "a scaffold for new charts")):
        if sign.search(text_of(own.file)):
            if options.is_complete or options.is_named:
                unread = Unread(
                    UnreadCause.UNAVAILABLE, own, f"{folder.name} is {what}, and cannot be installed as it is"
                )
                return ManifestSet([folder], (), [unread], entries=frozenset({own.file}))
            note = f"skipped, because it is {what}: {folder.name}"
            return ManifestSet([folder], (), notes=[note], entries=frozenset({own.file}))
    require_shallow_values(folder, options.values)
    values = _values_of(folder, options)
    learn_named_values(values)
    try:
        with _complete_chart(folder, options) as chart:
            for dependency in chart.local.values():
                require_shallow_values(dependency, ())
            asked = apis_in_templates(chart.folder)
            options = replace(options, capability_flags=_capability_flags(chart.folder, options.capabilities(), asked))
            rendered, demanded = _render_chart(folder, chart.folder, options, namespace)
    except TooDeepError:
        raise
    except BadInput as error:
        message = f"a Helm chart, which must be rendered first: {error.what}"
        failure = Unread(UnreadCause.NOT_BUILT, own, message, error.next_step)
        return ManifestSet([folder], (), [failure], entries=frozenset({own.file}))
    entries = frozenset(path / CHART_FILE for path in (folder, *chart.local.values()))
    if rendered.returncode:
        failure = _failure_of_helm(folder, options, rendered.stderr.replace(str(chart.folder), str(folder)))
        failure = _explain_failure(failure, chart, options, has_made_up=bool(demanded))
        return ManifestSet([folder], (), [failure], entries=entries)
    settings = " ".join((*options.settings, *(text for flag, text in options.inline if flag == "--set-json")))
    installation = None if options.application else _installation(folder, options, namespace, demanded)
    files = tuple(file.resolve() for file in options.values)
    trials = partial(_value_trials, folder, _as_rendered(options, rendered.args, demanded), namespace)
    release = Release(options.release, files, options.has_settings, settings, installation, trials)
    parsed = parse_objects(rendered.stdout)
    learn_values_in_secrets(values, {document.id: document.data for document in parsed.objects})
    templates = Templates(folder, rendered.stdout, chart.local)
    if parsed.too_deep_line:
        raise TooDeepError(f"What {templates.file(parsed.too_deep_line - 1)} renders")
    renderings = _renderings(folder, options, namespace, rendered.stdout)
    manifests = [
        Manifest(
            id=document.id,
            data=document.data,
            part=folder,
            top=document.top,
            origin=partial(templates.locate, document),
            changing_fields=partial(renderings.changing_fields, document.id),
            random_fields=partial(renderings.random_fields, document.id),
            application=options.application,
            release=release,
        )
        for document in parsed.objects
    ]
    errors = [  # of a repeated key helm takes the later value, and many charts depend on that
        Unread(
            UnreadCause.IGNORED if error.repeated_key else UnreadCause.INVALID,
            Location(templates.file(error.offset)),
            f"in what helm renders: {_OUTPUT_LINE.sub('', error.message)}",
            doubtful=error.is_about_a_tag,
        )
        for error in parsed.errors
    ]
    failures = [*(error for error in errors if error.cause is UnreadCause.INVALID), *chart.absent]
    ignored = [
        *(error for error in errors if error.cause is UnreadCause.IGNORED),
        *ignored_values(folder, options.values),
        *demanded,
    ]
    if has_remote_schema(folder):
        message = f"the values of the chart {folder.name} were not validated: helm would download parts of their schema"
        ignored.append(Unread(UnreadCause.UNAVAILABLE, own, message, "helm lint", not_checked=NotChecked.OUTSIDE))
    around = Beyond(charts=frozenset(name for missing in chart.absent for name in missing.names or ()))
    given = ", ".join(value.name for value in options.values) or (
        "its release's values" if options.inline else "its default values"
    )
    note = f"Helm chart {folder.name}: templates rendered with {given}"
    notes = [note, *_note_on_lacking_apis(folder, options.capabilities(), asked, manifests)]
    used = frozenset(file.resolve() for file in options.value_files.values())
    return ManifestSet([folder], manifests, failures, notes, ignored=ignored, entries=entries, around=around, used=used)


def _installation(folder: Path, options: ChartOptions, namespace: str, demanded: Sequence[Unread]) -> HelmInstallation:
    options = _with_made_up_values(options, [unread.lacking_value for unread in demanded])

    @contextmanager
    def arguments(scratch: Path) -> Iterator[list[str]]:
        with _complete_chart(folder, options) as chart:
            yield _chart_arguments(chart.folder, options, namespace, scratch)

    return HelmInstallation(
        name=options.release,
        namespace=namespace or "default",
        chart=folder,
        use=options.helm_use,
        helm=options.helm,
        arguments=arguments,
    )


def _as_rendered(options: ChartOptions, command: Sequence[str], demanded: Sequence[Unread]) -> ChartOptions:
    """The options with the APIs and the made-up values of the ``command`` that has rendered the chart."""
    flags = [word for word in command if word.startswith(("--kube-version=", "--api-versions="))]
    return _with_made_up_values(replace(options, capability_flags=flags), [each.lacking_value for each in demanded])


@contextmanager
def _value_trials(folder: Path, options: ChartOptions, namespace: str) -> Iterator[ChartOnTrial]:
    settings = [*options.inline, *(("--set", setting) for setting in options.settings)]
    # A setting would override the changed value. Only that one has removed a default is not in the merged values.
    kept = [(flag, text) for flag, text in settings if not flag or text.endswith("=null")]
    flags = [*options.capability_flags, "--skip-schema-validation"]
    without_settings = replace(options, settings=(), value_files={}, capability_flags=flags)
    with _complete_chart(folder, options, always_copies=True) as chart:
        prepare_copy(chart.folder)

        def render(values: Mapping[str, Any]) -> str:
            inline = [*kept, ("", json.dumps(values, ensure_ascii=False))]
            rendered = run_helm(chart.folder, replace(without_settings, inline=inline), namespace)
            return "" if rendered.returncode else rendered.stdout

        given = " ".join((*(text for _, text in settings), *options.value_files))
        yield ChartOnTrial(run_helm(chart.folder, options, namespace).stdout, render, given)


def _with_made_up_values(options: ChartOptions, names: Iterable[str]) -> ChartOptions:
    return replace(options, inline=[*options.inline, *(("--set-string", f"{name}={made_up(name)}") for name in names)])


def _capability_flags(folder: Path, cluster: Capabilities, asked: Collection[str]) -> list[str]:
    """Without them, helm takes the version of Kubernetes that it was compiled with."""
    required = mapping(document_of(folder / CHART_FILE).data).get("kubeVersion")
    apis = (f"--api-versions={api}" for api in cluster.served_among(asked))
    return [f"--kube-version={cluster.version_for(str(required or ''))}", *apis]


def _note_on_lacking_apis(
    folder: Path, cluster: Capabilities, asked: Collection[str], rendered: Sequence[Manifest]
) -> list[str]:
    """Without a target, nobody knows whether the cluster has what a template looks for."""
    used_groups = {manifest.id.group for manifest in rendered}
    lacking = sorted(api for api in asked if is_added(api) and api.partition("/")[0] not in used_groups)
    if cluster.api_versions or not lacking:
        return []
    return [f"Helm chart {folder.name}: rendered for a cluster without {some(lacking)}. For yours: sim docs target"]


def _failure_of_helm(folder: Path, options: ChartOptions, error: str) -> Unread:
    """Raises TooDeepError."""
    for file in (folder / "values.yaml", *options.values):  # it may be no YAML
        GATE.learn(secrets_in_text(text_of(file)))
    failure = _failure(folder, options, error)
    if _BEYOND_HELM in error:
        raise TooDeepError(f"What {failure.location.file} renders")
    return failure


def _values_of(folder: Path, options: ChartOptions) -> list[Plain]:
    """All that the chart is rendered with: its defaults, the files and the settings."""
    values = [values_of_file(text_of(file)) for file in (folder / "values.yaml", *options.values)]
    for flag, text in (*options.inline, *(("--set", setting) for setting in options.settings)):
        values.append(values_of_setting(flag, text) if flag else values_of_file(text))
    for name, file in options.value_files.items():
        values.append(values_of_setting("--set-json", f"{name}={json.dumps(text_of(file))}"))
    return values


def _explain_failure(failure: Unread, chart: Chart, options: ChartOptions, *, has_made_up: bool) -> Unread:
    """The failure as "not checked", if the chart only lacks something that it has when it is deployed."""
    if chart.absent and _OF_A_DEPENDENCY.search(failure.message):
        return replace(chart.absent[0], message=f"{chart.absent[0].message}, and the chart needs it", names=None)
    if _FOR_ANOTHER_VERSION in failure.message and not options.capabilities().kube_version:
        return replace(failure, cause=UnreadCause.UNAVAILABLE, next_step="name your cluster: sim docs target")
    lacks_a_value = _DEMANDED.search(failure.message) or (has_made_up and _ABOUT_A_VALUE.search(failure.message))
    if lacks_a_value and not options.is_complete:
        return replace(failure, cause=UnreadCause.UNAVAILABLE, next_step="give the value with --set or --values")
    return failure


@contextmanager
def _complete_chart(folder: Path, options: ChartOptions, *, always_copies: bool = False) -> Iterator[Chart]:
    helm = options.helm if options.pull else None
    is_unversioned = bool(_VERSION_TO_COME.search(text_of(folder / CHART_FILE)))
    needs_a_copy = always_copies or is_unversioned or not options.has_defaults
    with with_dependencies(folder, options.values, helm, always_copies=needs_a_copy) as chart:
        if is_unversioned:
            file = chart.folder / CHART_FILE
            head = {**mapping(document_of(file).data), "version": "0.0.0"}
            file.unlink()  # it may be a link to the user's
            file.write_text(json.dumps(head), encoding="utf-8")
        if not options.has_defaults:
            (chart.folder / "values.yaml").unlink(missing_ok=True)
        yield chart


def _renderings(source: Path, options: ChartOptions, namespace: str, first: str) -> Renderings:
    def render(folder: Path, *, is_upgrade: bool) -> str:
        rendered, _ = _render_chart(source, folder, replace(options, is_upgrade=is_upgrade), namespace)
        return "" if rendered.returncode else rendered.stdout

    return Renderings(
        first=first,
        supplied=partial(_complete_chart, source, options),
        render=render,
        values=[*map(text_of, options.values), *(text for _, text in options.inline), *options.settings],
        can_look_up=options.application is None,
    )


def _render_chart(
    folder: Path, copy: Path, options: ChartOptions, namespace: str
) -> tuple[subprocess.CompletedProcess[str], list[Unread]]:
    """Renders the chart with the APIs that it insists on, and a made-up text for each value that it requires."""
    demanded: dict[str, Unread] = {}
    apis: set[str] = set()
    refusal = None  # once a value is guessed from a message, any later failure may be the guess's
    first_error = ""
    while True:
        flags = [*options.capability_flags, *(f"--api-versions={api}" for api in sorted(apis))]
        rendered = run_helm(copy, _with_made_up_values(replace(options, capability_flags=flags), demanded), namespace)
        if not rendered.returncode:
            return rendered, list(demanded.values())
        first_error = first_error or rendered.stderr
        is_refused = "execution error at" in rendered.stderr
        if is_refused and (asked := set(apis_asked_for(_failure(folder, options, rendered.stderr).location)) - apis):
            apis |= asked
            continue
        if options.is_complete or len(demanded) >= _MOST_MADE_UP:
            return refusal or rendered, []
        names, place = _missing_values(folder, options, rendered.stderr)
        if is_refused and not names:
            refusal = refusal or rendered
            names = _named_by_refusal(folder, options, rendered.stderr)
        if demanded.keys() >= set(names):
            return refusal or rendered, [] if rendered.stderr == first_error else list(demanded.values())
        for name in names:
            message = f"the value {name} is given when the chart is installed; what depends on it is not checked"
            demanded[name] = Unread(UnreadCause.UNAVAILABLE, place, message, f"--set {name}=VALUE", lacking_value=name)


def _missing_values(folder: Path, options: ChartOptions, stderr: str) -> tuple[list[str], Location]:
    """The values for lack of which helm has failed, and the line that reads the first."""
    place = _failure(folder, options, stderr).location
    is_required = "nil pointer" in stderr and _REQUIRED_VALUE.search(line_at(place))
    if not _DEMANDED.search(stderr) and (not is_required or is_misspelt_value(folder, stderr)):
        return given_by_pipeline(folder, options.values, stderr) or left_empty(folder, options.values, place), place
    name, place = _find_required_value(folder, stderr, place)
    return [name] if name else [], place


def _named_by_refusal(folder: Path, options: ChartOptions, stderr: str) -> list[str]:
    name = value_asked_for(folder, options.values, stderr.partition("): ")[2])
    is_set = any(f"{name}=" in setting for setting in options.settings)
    return [name] if name and not is_set and not options.inline else []


def _find_required_value(folder: Path, stderr: str, named: Location) -> tuple[str, Location]:
    """Returns the name and the place of a required value.

    For a value that a helper requires, helm names the line that includes the helper. Its message finds the other.
    """
    said = stderr.partition("): ")[2].partition("\n")[0]
    for file in (named.file, *sorted(filter(Path.is_file, folder.glob("templates/**/*")))):
        for number, line in enumerate(text_of(file).split("\n"), 1):
            is_meant = Location(file, number) == named or (bool(said) and f'"{said}"' in line)
            if is_meant and (found := _REQUIRED_VALUE.search(line)):
                return found[1] or found[2], Location(file, number)
    return "", named


def run_helm(folder: Path, options: ChartOptions, namespace: str) -> subprocess.CompletedProcess[str]:
    """Runs helm without the user's cluster, plug-ins and repositories: the result depends on the files alone."""
    command = [
        str(options.helm()),
        "template",
        "--include-crds",
        "--skip-tests",
        *(f"--api-versions={kind}" for kind in BUILT_IN_KINDS),
        *options.capability_flags,
    ]
    if options.is_upgrade:
        command.append("--is-upgrade")
    with tempfile.TemporaryDirectory(prefix="sim-helm-") as home:
        try:
            return subprocess.run(
                [*command, *_chart_arguments(folder, options, namespace, Path(home))],
                env={"HOME": home, "KUBECONFIG": os.devnull, "PATH": os.defpath},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise BadInput(f"helm did not finish within {TIMEOUT_S} s.") from error
        except OSError as error:
            raise BadInput(f"{command[0]} cannot be run: {error.strerror}.") from error


def _chart_arguments(folder: Path, options: ChartOptions, namespace: str, scratch: Path) -> list[str]:
    """The end of a command line of helm. Values that are given as YAML are written to files in ``scratch``."""
    arguments = [f"--namespace={namespace or 'default'}"]
    if has_remote_schema(folder):
        arguments.append("--skip-schema-validation")
    # helm reads the names as one line of CSV.
    arguments += ['--values="{}"'.format(str(value.resolve()).replace('"', '""')) for value in options.values]
    for name, file in options.value_files.items():
        arguments.append(f"--set-file={name}={as_one_setting(str(file.resolve()))}")
    for number, (flag, text) in enumerate((*options.inline, *(("--set", setting) for setting in options.settings))):
        if not flag:
            (scratch / f"{number}.yaml").write_text(text, encoding="utf-8", errors="replace")
        arguments.append(f"{flag}={text}" if flag else f"--values={scratch}/{number}.yaml")
    return [*arguments, "--", options.release, str(folder)]


def _failure(folder: Path, options: ChartOptions, stderr: str) -> Unread:
    reason = _ADVICE.sub("", " ".join(stderr.split()).partition("Error: ")[2] or " ".join(stderr.split()))
    location = Location(folder / CHART_FILE)
    next_step = ""
    places = [match for match in _TEMPLATE_PLACE.finditer(reason) if (folder / match[1]).is_file()]
    places = [place for place in places if place[2]] or places
    line = _YAML_LINE.search(reason)
    if places:  # the last is the innermost; a YAML error counts the lines of the output, which is as near as we get
        file = folder / places[-1][1]
        number = int(places[-1][2] or (line[1] if line else 1))
        location = Location(file, max(1, min(number, len(text_of(file).splitlines()))))
    elif "dependenc" in reason or "missing in charts" in reason:
        next_step = f"helm dependency build {folder}"
        lines = enumerate(text_of(location.file).split("\n"), 1)
        location = Location(location.file, next((at for at, text in lines if text.startswith("dependencies")), 1))
    else:
        files = (*(value.resolve() for value in options.values), folder / "values.yaml", folder / CHART_FILE)
        named = next((file for file in files if file.name in reason and file.is_file()), location.file)
        location = Location(named, int(line[1]) if line else 1)
    message = f"helm: {GATE.safeguard(reason)[:_SHOWN_ERROR] or 'no reason given'}"
    return Unread(
        UnreadCause.NOT_BUILT, location, message, next_step, is_syntax_error=bool(_SYNTAX_ERROR.match(reason))
    )
