"""Manifests that another program has rendered, from standard input or another pipe."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.documents import Parsed, Prepare, parse_objects
from sim.manifests.read.files import MAX_FILE_BYTES
from sim.manifests.read.manifest_set import FieldPath, Location, Manifest, ManifestSet, PipedSource
from sim.manifests.read.paths import failure_of
from sim.manifests.read.repository import Repository
from sim.manifests.read.templates import SOURCE, Templates
from sim.support.decoding import UndecodableError, decode_text
from sim.support.plain import at, labels

_RELEASE_LABELS = ("app.kubernetes.io/instance", "release")
STANDARD_INPUT = "<stdin>"


def is_pipe(argument: str) -> bool:
    path = Path(argument)
    return argument in {"-", "/dev/stdin"} or argument.startswith("/dev/fd/") or path.is_fifo() or path.is_char_device()


def read_pipe(argument: str) -> tuple[str, str]:
    """Returns its name for reports, and its text. Raises BadInput."""
    is_standard_input = argument in {"-", "/dev/stdin"}
    name = STANDARD_INPUT if is_standard_input else argument
    try:
        # The file behind descriptor 0 may be a socket, which cannot be opened by its name.
        with open(0 if is_standard_input else argument, "rb", closefd=not is_standard_input) as pipe:
            content = b"" if pipe.isatty() else pipe.read(MAX_FILE_BYTES + 1)
        if len(content) > MAX_FILE_BYTES:
            raise BadInput(f"{name}: larger than {MAX_FILE_BYTES // 2**20} MiB.", next_step="render fewer releases")
        return name, decode_text(content)
    except OSError as error:
        raise BadInput(f"{name} cannot be read: {error.strerror}.") from error
    except UndecodableError as error:
        raise BadInput(f"{name}:{error.line}: {error.message}.", next_step="pipe YAML or JSON into sim") from error


def _is_only_a_test(document: Parsed) -> bool:
    hooks = str(at(document.data, "metadata", "annotations", "helm.sh/hook")).split(",")
    return all(hook.strip().startswith("test") for hook in hooks)


def read_stream(name: str, text: str, repository: Repository, base: Path, prepare: Prepare) -> ManifestSet:
    """Reads its objects, without the tests that ``helm template`` prints and ``helm install`` does not create.

    Raises BadInput if it has none.
    """
    stream = base / name
    parsed = parse_objects(text, prepare).within_limit(name)
    if not parsed.objects and not parsed.errors:
        what = "has no Kubernetes objects" if text.strip() else "is empty"
        raise BadInput(f"{name} {what}.", next_step="run the renderer alone, and read its error")
    templates: dict[Path, Templates] = {}

    def locate(document: Parsed, path: FieldPath) -> Location:
        """Helm names the template in a comment. Its line is known only if the repository has that chart."""
        if not (source := SOURCE.search(document.text)):
            return Location(stream, document.line(path))
        charts = repository.charts.get(source["chart"], ())
        if len(charts) != 1 or not (charts[0] / source["template"]).is_file():
            return Location(base / source["chart"] / source["template"], 0)
        if charts[0] not in templates:
            templates[charts[0]] = Templates(charts[0], text, {})
        return templates[charts[0]].locate(document, path)

    manifests = [
        Manifest(
            id=document.id,
            data=document.data,
            part=stream,
            top=document.top,
            origin=partial(locate, document),
            is_piped=True,
            piped_source=source,
        )
        for document, source in zip(parsed.objects, sources_in(name, parsed.objects), strict=True)
        if not _is_only_a_test(document)
    ]
    return ManifestSet([stream], manifests, [failure_of(stream, error, is_named=True) for error in parsed.errors])


def sources_in(pipe: str, documents: Sequence[Parsed]) -> Iterator[PipedSource | None]:
    """Yields the source of each document; None where Helm has named none.

    Helm prints a release's objects of one template and kind together, and its hooks after them. So another release
    begins with another chart, or where such a group comes again.
    """
    number = 0
    chart = ""
    groups: list[tuple[str, str, bool]] = []
    for document in documents:
        source = SOURCE.search(document.text)
        if source is None:
            yield None
            continue
        is_hook = bool(at(document.data, "metadata", "annotations", "helm.sh/hook"))
        group = source["template"], document.id.kind, is_hook
        if source["chart"] != chart or (group in groups and group != groups[-1]):
            number += 1
            chart = source["chart"]
            groups = []
        groups.append(group)
        own_labels = labels(at(document.data, "metadata", "labels"))
        release = next((own_labels[key] for key in _RELEASE_LABELS if key in own_labels), "")
        yield PipedSource(rendering=(pipe, number), chart=chart, template=source["template"], release=release)
