"""The record of one run: host, images and their fidelity, claims and verdicts.

``record.json`` is a contract: fields may be added, but renaming one needs a new ``SCHEMA``. The same record always
gives the same bytes.
"""

from __future__ import annotations

import dataclasses
import functools
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn, Self

from pydantic import TypeAdapter, ValidationError

from sim.engine.host_facts import Host
from sim.errors import BadInput
from sim.nesting import parse_stored_json
from sim.not_checked import NotChecked
from sim.rate_results import RateResult
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.support.stored_files import read_text
from sim.topology.model import Contradiction, Damage
from sim.topology.plan.model import Departure
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Entry, Fidelity, Status, Subject

SCHEMA = 1
RECORD_FILE = "record.json"
KUBERNETES = "kubernetes"
"""The ``runtime`` of a run on a cluster, and the component of its control plane among the images."""

AS_WRITTEN = "as-written"
"""The group of scenarios that run a part of the document both as it is written and with its correction."""

_RUN_AGAIN = "run the scenarios again; do not edit the record by hand"


@dataclass(frozen=True, slots=True)
class ImageRow:
    """One image: the documented one, the one in use (``used`` is its reference), and how close they are."""

    component: str
    documented: str
    used: str
    digest: str
    fidelity: Fidelity
    software: str = ""
    version: str = ""
    reason: str = ""

    @classmethod
    def of(cls, image: ResolvedImage) -> Self:
        return cls(
            component=image.component,
            documented=image.documented,
            used=image.reference,
            digest=image.digest,
            fidelity=image.fidelity,
            software=image.software,
            version=image.version,
            reason=image.reason,
        )

    def resolved(self) -> ResolvedImage:
        """The image in the form that judges receive."""
        return ResolvedImage(
            component=self.component,
            documented=self.documented,
            reference=self.used,
            digest=self.digest,
            software=self.software,
            version=self.version,
            fidelity=self.fidelity,
            reason=self.reason,
        )


@dataclass(frozen=True, slots=True)
class ContradictionRow:
    """A contradiction within the documentation or with today's software, the value that sim uses, and the evidence.

    ``change``: what must change before the document is deployed; empty if nothing must, with this topology.
    """

    id: str
    what: str
    default: str
    section: str
    evidence: tuple[str, ...] = ()
    damage: Damage = "unclear"
    change: str = ""
    rendered: bool = True

    @classmethod
    def of(cls, contradiction: Contradiction, *evidence: str, must_change: bool = False) -> Self:
        return cls(
            id=contradiction.id,
            what=contradiction.what,
            default=contradiction.default,
            section=contradiction.section,
            evidence=evidence,
            damage=contradiction.damage,
            change=(contradiction.change or contradiction.default) if must_change else "",
            rendered=contradiction.rendered,
        )


@dataclass(frozen=True, slots=True)
class ScenarioResult:
    """One judged claim.

    ``began_s`` and ``ended_s`` are the times of the first and last observation since the run began. ``stack`` is set
    only when a run had several. ``contradiction`` names the known contradiction in the documentation that fully
    explains a FAIL. ``about`` is None in records of earlier releases. ``cause`` is what kept the scenario from its
    claim, if something did: a server that is not running (FAIL), or a fault of the rig (UNKNOWN).
    """

    name: str
    claim: str
    section: str
    verdict: Status
    fidelity: Fidelity
    reason: str
    numbers: Mapping[str, float] = field(default_factory=dict)
    evidence: tuple[str, ...] = ()
    beyond_fidelity: bool = False
    contradiction: str = ""
    product_claim: bool = False
    needs: tuple[str, ...] = ()
    source: str = ""
    observations: int = 0
    began_s: float = 0.0
    ended_s: float = 0.0
    stack: str = ""
    runtime: str = ""
    environment: str = ""
    """Like ``runtime``, set only where the scenario's batch had another than the run."""
    about: Subject | None = None
    cause: str = ""
    shard_missing: bool = False
    """In a merged report: its shard's folder was not given, so nothing is known of it."""
    attempts: int = 1
    """More than one where other work on the machine had left it undecided."""
    corrections: tuple[str, ...] = ()
    """The contradictions on whose correction the result depends."""
    probe_delay_s: float = 0.0
    """The initial delay of the documented readiness probe of a server that it restarted. ``rto_ms`` is without it."""
    accepted: str = ""
    """Of an UNKNOWN: the reason for which ``sim-accepted.yaml`` accepts it."""
    rates: tuple[RateResult, ...] = ()
    """Of a load test at a rising rate: one for each server or journey that it measured."""

    @property
    def group(self) -> str:
        return self.name.split("/", 1)[0]

    @property
    def shows_corrected_damage(self) -> bool:
        """Whether it saw a contradiction's damage beside the stack, and none with the correction."""
        return bool(self.contradiction) and self.group == AS_WRITTEN


@dataclass(frozen=True, slots=True)
class LeftOut:
    """A requested scenario that did not run. Without ``not_checked``, or if it was ``named``, no run passes with it.

    ``remedy``: what would let it run. ``is_promised``: it lacks a part of the document that the topology has given up.
    """

    name: str
    claim: str
    section: str
    reason: str
    not_checked: NotChecked | None = None
    remedy: str = ""
    named: bool = False
    is_promised: bool = False


@dataclass(frozen=True, slots=True)
class BrokenPromise:
    """A promise of the document that the topology gives up at ``key``: a FAIL, unless it is ``accepted`` for a reason.

    ``scenarios`` are the selected ones that test it.
    """

    key: str
    message: str
    section: str
    scenarios: tuple[str, ...] = ()
    accepted: str = ""


@dataclass(frozen=True, slots=True)
class ShardRun:
    """What a merged report keeps of one shard's run, because it differs from machine to machine."""

    run_id: str
    seed: int
    host: Host
    images: tuple[ImageRow, ...]
    durations: Mapping[str, float]


@dataclass(frozen=True, slots=True)
class Shard:
    """One part of a split run. ``run`` is set in a merged report, unless the shard is missing."""

    number: int
    scenarios: tuple[str, ...]
    run: ShardRun | None = None


@dataclass(frozen=True, slots=True)
class Record:
    """One run. ``durations`` are seconds by phase (``images_s``, ``up_s``, ``scenarios_s``, ``down_s``).

    ``stack`` is the stack that it used. With several, it is the first, and ``stacks`` lists all; ``up_s`` is the sum of
    their starts, and overlaps ``scenarios_s`` when a scenario began before the last was up. ``options``: the words of
    the command line that a repetition needs beside scenario, environment and seed. ``minutes``: by scenario, for those
    with an adjustable duration. ``drill_arguments``: those of a ``sim drill`` that chose a server or a length.

    ``shards`` is the whole split of ``--shard``, and ``shard`` the number of the one that ran; 0 in a merged report,
    whose ``durations`` are the sums of all shards.

    ``entries``: every scenario that the run was asked about, whether it ran or not. Earlier releases have none.
    """

    run_id: str
    started_at: str
    environment: str
    seed: int
    runtime: str
    host: Host
    images: tuple[ImageRow, ...]
    scenarios: tuple[ScenarioResult, ...]
    verdict: Status
    strict: bool = False
    stack: str = ""
    stacks: tuple[str, ...] = ()
    platform: str = ""
    version: str = ""
    servers: tuple[ServerRow, ...] = ()
    timeline: tuple[StartupSpan, ...] = ()
    departures: tuple[Departure, ...] = ()
    contradictions: tuple[ContradictionRow, ...] = ()
    failed_logs: tuple[str, ...] = ()
    durations: Mapping[str, float] = field(default_factory=dict)
    left_out: tuple[LeftOut, ...] = ()
    interrupted: bool = False
    options: tuple[str, ...] = ()
    drill_arguments: tuple[str, ...] = ()
    minutes: Mapping[str, float] = field(default_factory=dict)
    server_versions: str = ""
    shard: int = 0
    shards: tuple[Shard, ...] = ()
    entries: tuple[Entry, ...] = ()
    broken_promises: tuple[BrokenPromise, ...] = ()

    @property
    def missing_shards(self) -> tuple[Shard, ...]:
        return () if self.shard else tuple(shard for shard in self.shards if shard.run is None)

    def shard_run_of(self, scenario: str) -> ShardRun | None:
        """In a merged report, the run in which the scenario ran."""
        return next((shard.run for shard in self.shards if scenario in shard.scenarios), None)

    def to_json(self) -> str:
        """The JSON document: sorted keys, two spaces of indentation, a newline at the end."""
        document = {"schema": SCHEMA, **plain(self)}
        return json.dumps(document, sort_keys=True, indent=2, ensure_ascii=False, allow_nan=False) + "\n"


def plain(value: Any) -> Any:
    """A record, or any part of one, as JSON values."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {f.name: plain(getattr(value, f.name)) for f in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    return value


def parse_record(text: str, source: str) -> Record:
    """Read a record. Raises BadInput naming ``source`` and the problem."""
    try:
        raw = parse_stored_json(text, source, parse_constant=_refuse_constant)
    except ValueError as error:
        raise BadInput(f"{source}: not a JSON document ({error}).", next_step=_RUN_AGAIN) from error
    if not isinstance(raw, dict) or "schema" not in raw:
        raise BadInput(f'{source}: not a record of a run (no "schema").', next_step=_RUN_AGAIN)
    schema = raw["schema"]
    if schema != SCHEMA:
        newer = isinstance(schema, int) and schema > SCHEMA
        raise BadInput(
            f"{source}: its schema is {schema!r}; this sim reads schema {SCHEMA}.",
            next_step="read it with the newer sim that wrote it" if newer else _RUN_AGAIN,
        )
    try:
        return _adapter().validate_json(text, strict=True)
    except ValidationError as error:
        raise BadInput(f"{source}: not a record of a run ({_first_problem(error)}).", next_step=_RUN_AGAIN) from error


def read_record(path: Path) -> Record:
    """Read a record file. Raises BadInput naming the file when it is missing, unreadable or not a record."""
    return parse_record(read_text(path), str(path))


@functools.cache
def _adapter() -> TypeAdapter[Record]:
    return TypeAdapter(Record)


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a JSON number")


def _first_problem(error: ValidationError) -> str:
    problems = error.errors(include_url=False, include_context=False, include_input=False)
    where = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in problems[0]["loc"]).lstrip(".")
    more = f", and {len(problems) - 1} more" if len(problems) > 1 else ""
    return f"{where}: {problems[0]['msg']}{more}"
