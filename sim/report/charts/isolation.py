"""Reads the results of isolation scenarios for the report: each question with its documented and observed answer.

``documented`` gives, for an actor and a server, a ``table`` of [action, resource, ``let in`` or ``refused``] and which
response codes mean access or refusal. ``attempt`` is one question with its ``action``, ``resource`` and the answer's
``code``. ``login`` is a separate kind of question: ``user``, ``owner`` (the document allows the login), ``database``
and ``code``. ``edges`` are all probes from one pod to another: ``found`` maps outcomes to ports, ``rules`` maps the
deciding rule (which begins with ``allowed`` or ``denied``) to ports. ``counters`` are a pod's packet counts, by the
rule that accepted or dropped them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from sim.checks.operations import ATTEMPT, COUNTERS, DOCUMENTED, EDGES, LOGIN
from sim.history import Observation

OPS = frozenset({DOCUMENTED, ATTEMPT, LOGIN, EDGES, COUNTERS})

_LET_IN = "let in"
# MySQL's codes for refusing an account, host or schema, and for accepting a login; any other code is inconclusive.
_LOGIN_REFUSED = frozenset({"1044", "1045", "1130", "1142", "1227", "1698"})
_LOGIN_LET_IN = frozenset({"0", "1049"})
# A closed port's refusal also proves that the packet arrived. Only a dropped packet was blocked.
_ARRIVED, _KEPT_OUT = frozenset({"connected", "refused", "silent"}), frozenset({"dropped"})
_ALLOWED = "allowed"


class State(StrEnum):
    """In ascending order of severity."""

    REFUSED = "refused, as documented"
    OPEN = "allowed, as documented"
    INCONCLUSIVE = "inconclusive"
    BLOCKED = "refused, documented as allowed"
    BREACH = "allowed, documented as refused"


DIFFERENCES = frozenset({State.BLOCKED, State.BREACH})
_WORSE = {state: place for place, state in enumerate(State)}


@dataclass(frozen=True, slots=True)
class AccessResult:
    """One question: ``source`` to ``target`` (in ``group``), and ``what`` exactly: a port, an action or a schema.

    ``basis`` is the word for what the answer is held against.
    """

    source: str
    target: str
    group: str
    what: str
    state: State
    code: str
    note: str = ""
    basis: str = "documented"

    def __str__(self) -> str:
        where = self.target if self.group in {"", self.target} else f"{self.target} on {self.group}"
        return f"{self.source} → {where}{f', {self.request}' if self.what else ''}: {self.answer}"

    @property
    def request(self) -> str:
        return self.what or "access"

    @property
    def answer(self) -> str:
        return f"{worded(self.state, self.basis)}{f' ({self.code})' if self.code not in {'', '0'} else ''}"


def worded(text: str, basis: str) -> str:
    """``text`` is a state, or another of our own phrases."""
    return (
        text if basis == "documented" else text.replace("documented as", f"{basis} to be").replace("documented", basis)
    )


def worst(states: Iterable[State]) -> State:
    return max(states, key=_WORSE.__getitem__)


def access_results(observations: Iterable[Observation]) -> tuple[AccessResult, ...]:
    """Every question of one scenario, in the document's order. Of two answers to one question, the worse counts."""
    by_op: dict[str, list[Observation]] = defaultdict(list)
    for observation in observations:
        by_op[observation.op].append(observation)
    tables = _Tables(by_op[DOCUMENTED])
    counted = {(o.target, str(rule)): int(n) for o in by_op[COUNTERS] for rule, n in o.detail["packets"].items()}
    found: dict[tuple[str, str, str], AccessResult] = {}
    for question in tables.untested():
        _keep(found, question)
    answered: dict[tuple[str, str, str], AccessResult] = {}
    for observation in by_op[LOGIN]:
        if {"user", "owner"} <= observation.detail.keys():
            _keep(answered, _login(observation))
    for observation in by_op[ATTEMPT]:
        for question in tables.answered(observation):
            _keep(answered, question)
    for observation in by_op[EDGES]:
        for question in _probed(observation, counted):
            _keep(answered, question)
    return tuple({**found, **answered}.values())


def _keep(table: dict[tuple[str, str, str], AccessResult], question: AccessResult) -> None:
    key = (question.source, f"{question.group}\0{question.target}", question.what)
    known = table.get(key)
    if known is None or _WORSE[question.state] > _WORSE[known.state]:
        table[key] = question


def _login(observation: Observation) -> AccessResult:
    detail = observation.detail
    code = str(detail.get("code", "")).strip()
    let_in = True if code in _LOGIN_LET_IN else False if code in _LOGIN_REFUSED else None
    schema = str(detail.get("database") or "")
    return AccessResult(
        str(detail["user"]),
        observation.target,
        "",
        f"naming {schema}" if schema else "",
        state_of(documented=bool(detail["owner"]), let_in=let_in),
        code,
    )


class _Tables:
    """The documented side: (source, server, action, resource) → whether access is allowed, and what the codes mean."""

    def __init__(self, documented: Iterable[Observation]) -> None:
        self._expected: dict[tuple[str, str, str, str], bool] = {}
        self._let_in: set[str] = set()
        self._refused: set[str] = set()
        for observation in documented:
            detail = observation.detail
            self._let_in |= set(map(str, detail.get("let_in", ())))
            self._refused |= set(map(str, detail.get("refused", ())))
            for action, resource, access in detail.get("table", ()):
                self._expected[observation.actor, observation.target, str(action), str(resource)] = access == _LET_IN

    def untested(self) -> Iterator[AccessResult]:
        """Every question of the table, marked as not tried."""
        for key, let_in in self._expected.items():
            yield _asked(key, State.INCONCLUSIVE, "", f"documented as {'allowed' if let_in else 'refused'}, not tested")

    def answered(self, observation: Observation) -> Iterator[AccessResult]:
        """The answered question; nothing for questions that the document does not cover, which the verdict lists."""
        detail: Mapping[str, object] = observation.detail
        action, resource = str(detail.get("action", "")), str(detail.get("resource", ""))
        key = (observation.actor, observation.target, action, resource)
        if key in self._expected:
            code = str(detail.get("code", ""))
            let_in = True if code in self._let_in else False if code in self._refused else None
            yield _asked(key, state_of(documented=self._expected[key], let_in=let_in), code, "")


def _asked(key: tuple[str, str, str, str], state: State, code: str, note: str) -> AccessResult:
    source, server, action, resource = key
    return AccessResult(source, resource or server, server if resource else "", action, state, code, note)


def _probed(observation: Observation, counted: Mapping[tuple[str, str], int]) -> Iterator[AccessResult]:
    """Every port of one pair of pods, with the deciding rules and their packet counts."""
    decided = {place: rule for rule, places in observation.detail.get("rules", {}).items() for place in places}
    for outcome, places in observation.detail.get("found", {}).items():
        let_in = True if outcome in _ARRIVED else False if outcome in _KEPT_OUT else None
        for place in places:
            rule = decided.get(place)
            if rule is not None:
                state = state_of(documented=rule.startswith(_ALLOWED), let_in=let_in)
                note = _counted(rule, (observation.actor, observation.target), counted)
                yield AccessResult(observation.actor, observation.target, "", place, state, outcome, note)


def _counted(rule: str, pair: tuple[str, str], counted: Mapping[tuple[str, str], int]) -> str:
    """Adds packet counts to ``allowed: a egress[0]; b ingress[0]``: the source's egress and the target's ingress."""
    verdict, _, parts = rule.partition(": ")
    counts = []
    for part in filter(None, parts.split("; ")):
        pod = pair[0] if part.rpartition(" ")[2].startswith("egress") else pair[1]
        packets = counted.get((pod, part))
        counts.append(part if packets is None else f"{part} (counted {packets})")
    return f"{verdict}: {'; '.join(counts)}" if counts else verdict


def state_of(*, documented: bool, let_in: bool | None) -> State:
    if let_in is None:
        return State.INCONCLUSIVE
    if let_in:
        return State.OPEN if documented else State.BREACH
    return State.BLOCKED if documented else State.REFUSED


def summary(questions: Iterable[AccessResult]) -> str:
    """The whole table in one or two sentences."""
    every = tuple(questions)
    differing = [question for question in every if question.state in DIFFERENCES]
    inconclusive = sum(question.state is State.INCONCLUSIVE for question in every)
    said = f"{len(every) - len(differing) - inconclusive} of {len(every)} checks answered as "
    said += every[0].basis if every else "documented"
    said += f", {inconclusive} without a clear answer" if inconclusive else ""
    return f"{said}; {len(differing)} differ." if differing else f"{said}."
