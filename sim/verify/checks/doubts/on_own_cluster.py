"""Why a workload that fails on sim's own cluster may work on the user's."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from sim.manifests.discover.connections.dependencies import reachable
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import HostReference, Workload
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.placeholders import MADE_UP
from sim.servers.discovered.container import parse_image
from sim.servers.discovered.mirrors import official_image_behind_mirror
from sim.support.log_excerpts import NETWORK_ERROR, error_lines
from sim.support.redaction import MARK
from sim.support.settings.toml_text import toml_key
from sim.support.wording import listed
from sim.verify.checks.doubts.failure import (
    FROM_A_SERVER,
    NAME_NOT_FOUND,
    NO_FILE,
    NO_SCHEMA,
    NOT_PERMITTED,
    NOT_PULLED,
    TLS_ERROR,
    UNTRUSTED_CERTIFICATE,
    Failure,
)
from sim.verify.checks.outcome import FOR_A_STAND_IN
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.events.start import Guess, Start
from sim.verify.events.symptoms import OOM_KILLED, Symptom, SymptomKind

_OF_THE_NODES = ("this node", "node affinity", "anti-affinity", "Insufficient")
_MAKE_SECRETS = ("ExternalSecret", "SealedSecret", "Certificate")
_MADE_UP_VALUE = re.compile(rf"{re.escape(MARK)}|{MADE_UP.pattern}")
_CHOOSES_CODE_OR_PATHS = re.compile(r"(?:ENV|ENVIRONMENT|PROFILES?|PATH|PREFIX|ROOT|BASE_URL|PORT)$", re.IGNORECASE)
_NOT_ANSWERED = re.compile(r"\b501\b|not implemented|sim\.toml has no answer", re.IGNORECASE)
_MAX_KEYS = 3
_GUESSED = "it ran with values or servers that sim has guessed"
_ON_YOUR_CLUSTER = "Verify it on a cluster that has all this, with --context."


@dataclass(frozen=True, slots=True)
class Doubt:
    """``why`` follows a "but", and ``fix`` would settle it."""

    why: str
    fix: str = _ON_YOUR_CLUSTER

    def __str__(self) -> str:
        return self.why


def failed_on_guesses(starts: Iterable[Start], inventory: Inventory) -> set[str]:
    """Returns the workloads that did not start for something that sim may have guessed, and those that need these."""
    by_subject = {start.target: start for start in starts}
    failures = [Failure.of_start(start.target, start.cause) for start in by_subject.values() if start.cause]
    failures = [failure for failure in failures if failure.is_of_the_program]
    if not any(by_subject[each.subject].guesses or by_subject[each.subject].missed_hosts for each in failures):
        return set()
    subjects = Subjects(inventory)
    cases = {failure.subject: _Case(failure, by_subject, subjects) for failure in failures}
    guessed = {subject for subject, case in cases.items() if any(case.of_guesses())}
    needs = {
        subject: {str(target.id) for host in case.hosts for target in host.targets}
        for subject, case in cases.items()
        if not case.is_own_mistake
    }
    return guessed | {subject for subject in needs if not guessed.isdisjoint(reachable(subject, needs))}


@dataclass(frozen=True, slots=True)
class Doubts:
    """``needs``: what each workload needs, also through others. The user's cluster, ``is_shared``, lacks nothing."""

    starts: Mapping[str, Start]
    subjects: Subjects
    is_shared: bool
    needs: Mapping[str, Collection[str]] = field(default_factory=dict)

    def about(self, failure: Failure) -> Doubt | None:
        """Returns the first doubt that bears on the failure."""
        if self.is_shared or failure.subject not in self.starts:
            return None
        return next(_Case(failure, self.starts, self.subjects).doubts(), None)

    def about_guesses(self, failure: Failure) -> Doubt | None:
        """Returns the first of those that the settings under ``supply`` would settle."""
        return next(_Case(failure, self.starts, self.subjects).of_guesses(), None)

    def about_symptom(self, shown: Symptom) -> Doubt | None:
        subject = shown.target
        is_pending = shown.kind is SymptomKind.NOT_STARTED
        doubts = {
            shown.doubt: bool(shown.doubt),
            "that image may be available in your cluster": shown.reason in NOT_PULLED,
            "it may fit on other nodes": shown.reason == "Unschedulable" and "not found" not in shown.message,
            "its node ran short": shown.reason == "Evicted" and "node" in shown.message,
            "sim's own requests may have used up its rate limit": "statuscode: 429" in shown.message,
            "it was there before this run": is_pending and shown.is_old,
            "it may only need more time": is_pending and not shown.is_definite,
        }
        if doubt := next(filter(doubts.get, doubts), ""):
            return Doubt(doubt)
        if shown.kind is SymptomKind.REQUEST:
            return self.about_answer(subject, shown.log, is_client_error=False)
        if shown.reason in {OOM_KILLED, "Evicted"} or (is_pending and shown.reason != "CrashLoopBackOff"):
            return self.about(Failure(subject=subject, reason=shown.reason, message=shown.message))
        is_specific = not shown.probe or bool(error_lines(shown.log))
        return self.about(Failure(subject=subject, log=shown.log, is_specific=is_specific, container=shown.container))

    def about_answer(self, subject: str, log: str, *, is_client_error: bool) -> Doubt | None:
        """For a wrong answer, or none. It may have been passed on from another application."""
        is_specific = is_client_error or bool(error_lines(log))
        callees = (needed for needed in sorted(self.needs.get(subject, ())) if needed in self.starts)
        if doubt := self.about(Failure(subject=subject, log=log, is_specific=is_specific)):
            return doubt
        for callee in (needed for needed in callees if self.starts[needed].is_application):
            if doubt := self.about(Failure(subject=callee, log=log, is_specific=is_specific)):
                return replace(doubt, why=f"it needs {self.subjects.name(callee)}, and {doubt}")
        return None


def doubt_about_login(client: str, server: str, starts: Mapping[str, Start], subjects: Subjects) -> str:
    """Says why a server that sim has deployed may reject a login which the user's would accept; else empty."""
    if is_supplied(server):
        return "sim has supplied that server, with only the accounts that it found; add others under supply.servers"
    pair = [starts[subject] for subject in (client, server) if subject in starts]
    if any(start.has_made_up_values or any(guess.holder for guess in start.guesses) for start in pair):
        return "it or its server ran with values that sim generated or does not know"
    if server in starts and (fields := starts[server].ignored_fields):
        return _ignoring(fields).why
    for start in starts.values():
        workload = subjects.workloads[start.target]
        is_its_job = workload.runs_to_completion and server in start.needs
        if start.stand_ins and (start in pair or is_its_job):
            return f"a stand-in ran in {workload.id}, which may set its account up"
    return ""


@dataclass(frozen=True, slots=True)
class _Case:
    """One failure, against all that sim has done to its workload."""

    failure: Failure
    starts: Mapping[str, Start]
    subjects: Subjects

    @property
    def start(self) -> Start:
        return self.starts[self.failure.subject]

    @property
    def workload(self) -> Workload:
        return self.subjects.workloads[self.failure.subject]

    @property
    def hosts(self) -> list[HostReference]:
        return [host for host in self.subjects.inventory.hosts if host.workload.id == self.workload.id]

    @property
    def is_own_mistake(self) -> bool:
        """Whether it names a cause within its own spec, which nothing around its pod can explain."""
        failure = self.failure
        ports = [port for container in self.workload.containers for port in container.ports]
        has_wrong_probe = failure.probes_unknown_path or failure.probes_another_port(ports)
        return failure.has_broken_command or failure.lacks_a_variable or has_wrong_probe or self._misses_a_service()

    def _misses_a_service(self) -> bool:
        """Some clients do not say which name they could not resolve."""
        if not NAME_NOT_FOUND.search(self.failure.last_error):
            return False
        unresolved = [host for host in self.hosts if host.service is None]
        named = [host for host in unresolved if host.host and host.host in self.failure.last_error] or unresolved
        names = {service.id.name for service in self.subjects.inventory.services}
        return bool(named) and all(
            (host.in_cluster or _nearly_names(host, names)) and host.variable not in self.start.operators_hosts
            for host in named
        )

    def doubts(self) -> Iterator[Doubt]:
        failure = self.failure
        if not failure.is_of_the_program and any(words in failure.message for words in _OF_THE_NODES):
            yield Doubt("your nodes may differ from sim's")
        yield from self._of_the_machine()
        yield from self._of_operators_secrets()
        may_lack_content = failure.is_of_the_program or "key" in failure.message
        if self.start.ignored_fields and may_lack_content and not self.is_own_mistake:
            yield _ignoring(self.start.ignored_fields)
        if failure.is_of_the_program or not failure.is_definite:
            yield from self._of_its_pod()
            if not self.is_own_mistake:
                yield from self._of_its_hosts()
            yield from self._of_its_image()
            yield from self.of_guesses()
            if not self.is_own_mistake:
                yield from self._of_its_needs()

    def _of_the_machine(self) -> Iterator[Doubt]:
        """What it lacks: memory, and the drivers of inline volumes. The want of a secret shows in any way."""
        failure = self.failure
        if self.start.may_lack_memory and failure.reason == OOM_KILLED:
            yield Doubt("the pods request more memory than this machine had", "Verify a part of it, with --part.")
        for path, driver in self.start.emptied_mounts.items() if failure.is_of_the_program else ():
            may_miss_a_file = not self.is_own_mistake and ("secrets-store" in driver or failure.may_mean(NO_FILE))
            if may_miss_a_file or re.search(rf"{re.escape(path.rstrip('/'))}(?![\w.-])", failure.last_error):
                fix = "Mount a Secret or ConfigMap with its files there, in an overlay. Or verify it with --context."
                yield Doubt(f"{path} was an empty directory, since {driver} is not installed here", fix)

    def _of_operators_secrets(self) -> Iterator[Doubt]:
        for object_id, manifest in self.subjects.inventory.of(*_MAKE_SECRETS):
            secret = at(manifest, "spec", "target", "name") or at(manifest, "spec", "secretName") or object_id.name
            is_named = re.search(rf'["/]{re.escape(str(secret))}(?![\w.-])', self.failure.message)
            if is_named and object_id.created_in == self.workload.namespace:
                why = f"that Secret comes from {object_id}, whose operator is not installed here"
                yield Doubt(why, f"Give its keys under [supply.values.{toml_key(str(secret))}] in sim.toml.")

    def _of_its_pod(self) -> Iterator[Doubt]:
        failure, start = self.failure, self.start
        is_privileged = any(at(each.spec, "securityContext", "privileged") for each in self.workload.containers)
        if is_privileged and (not self.is_own_mistake or failure.says(NOT_PERMITTED)):
            yield Doubt("it ran without the privileges that it asks for")
        if start.has_made_up_values and (not self.is_own_mistake or _MADE_UP_VALUE.search(failure.last_error)):
            fix = "Give the values under [supply] in sim.toml, and those of a chart with --values or --set."
            yield Doubt("it ran with values that sim generated or does not know", fix)
        # A stand-in for an init container writes none of the files that the real one would.
        if start.stand_ins and (failure.container in start.stand_ins or failure.may_mean(NETWORK_ERROR, NO_FILE)):
            yield Doubt("its pod has a stand-in for an image", FOR_A_STAND_IN)
        if start.skipped_jobs and self._may_lack_tables():
            why = f"a stand-in ran for the Job {listed(start.skipped_jobs)}, which may set its database up"
            yield Doubt(why, FOR_A_STAND_IN)

    def _of_its_hosts(self) -> Iterator[Doubt]:
        failure = self.failure
        for host in self.hosts:
            may_miss_it = failure.may_mean(NETWORK_ERROR) or host.host in failure.log
            fix = "Say what stands for it under [supply.servers] in sim.toml: sim docs outside"
            if may_miss_it and host.variable in self.start.operators_hosts:
                why = "refers to an object that an operator would create, and that operator is not installed here"
                yield Doubt(f"{host.variable} {why}", fix)
            if may_miss_it and not host.in_cluster and host.service is None:
                yield Doubt(f"{host.variable} is a host outside the cluster, which pods cannot reach here", fix)
            if self._has_a_stand_in(host.targets):
                yield Doubt(f"{host.variable} points to a stand-in", FOR_A_STAND_IN)
        words_in_log = set(re.findall(r"[a-z0-9-]+", failure.log.lower()))
        mentioned = words_in_log.intersection(self.start.left_out_hosts)
        if self.start.left_out_hosts and (mentioned or failure.says(NETWORK_ERROR)):
            why = f"it may need {listed(mentioned or self.start.left_out_hosts)}, which the part has left out"
            yield Doubt(why, "Name that workload too.")
        for service in self.subjects.inventory.services:
            if service.id.name in words_in_log and self._has_a_stand_in(service.workloads):
                yield Doubt(f"its log mentions {service.id.name}, which is served by a stand-in", FOR_A_STAND_IN)

    def _of_its_image(self) -> Iterator[Doubt]:
        container = container_named(self.workload, self.failure.container)
        supplied = self.start.versions.get(self.failure.container)
        if container is None or not supplied:
            return
        wanted = parse_image(container.image).line
        if wanted and not f"{supplied}.".startswith(f"{wanted}."):
            yield Doubt(f"it ran as version {supplied}, not {wanted}", FOR_A_STAND_IN)
        if official := official_image_behind_mirror(container.image):
            yield Doubt(f"sim has taken its image for a copy of {official}", FOR_A_STAND_IN)

    def of_guesses(self) -> Iterator[Doubt]:
        yield from self._of_missed_hosts()
        for guess in self.start.guesses:
            if doubt := self._of_server(guess) if guess.server else self._of_values(guess):
                yield doubt

    def _of_missed_hosts(self) -> Iterator[Doubt]:
        """Many programs report to somebody at their start, so a failure with another cause stays what it is."""
        failure = self.failure
        for host in self.start.missed_hosts:
            may_be_the_cause = failure.may_mean(NETWORK_ERROR, _NOT_ANSWERED) or host in failure.log
            if may_be_the_cause and not self.is_own_mistake:
                fix = f"Say what stands for it under [supply.servers.{toml_key(host)}] in sim.toml."
                yield Doubt(f"it was seen to ask {host} for something that it did not get here", fix)

    def _of_server(self, guess: Guess) -> Doubt | None:
        failure = self.failure
        table = f"[supply.servers.{toml_key(guess.server)}]"
        lacks_a_driver = failure.has_broken_command and FROM_A_SERVER.search(failure.last_error)
        if self.is_own_mistake and not lacks_a_driver:
            return None
        if guess.lacks:
            fix = "Verify it with a plain URL, from an overlay or from [supply.values] in sim.toml."
            return Doubt(f"it is set up for {guess.lacks}, which sim's server lacks", fix)
        if failure.says(UNTRUSTED_CERTIFICATE):
            fix = f'Name the file with that authority in sim.toml: ca_file = "/PATH/IN/POD" under {table}.'
            return Doubt("it may trust only its provider's authority, and not that of sim's server", fix)
        if TLS_ERROR.search(failure.last_error):
            return Doubt(
                "sim's server may speak TLS otherwise than yours", f"Set tls or ca_file under {table} in sim.toml."
            )
        is_unclear = not error_lines(failure.log)
        if not guess.is_configured and (is_unclear or failure.may_mean(NETWORK_ERROR, NO_SCHEMA, FROM_A_SERVER)):
            return Doubt(_GUESSED, f"Set its kind, version and load under {table} in sim.toml.")
        return None

    def _of_values(self, guess: Guess) -> Doubt | None:
        """A value can break a program in any way, so it counts unless the failure names another cause."""
        failure = self.failure
        if self.is_own_mistake and not self._can_mislead(guess):
            return None
        likely_first = sorted(guess.keys, key=lambda key: key.lower() not in failure.log.lower())
        keys = ", ".join(likely_first[:_MAX_KEYS]) or "its keys"
        return Doubt(_GUESSED, f"Set {keys} under [supply.values.{toml_key(guess.holder)}] in sim.toml.")

    def _can_mislead(self, guess: Guess) -> bool:
        """Whether those values can bring about what looks like a mistake in the spec."""
        failure = self.failure
        if _MADE_UP_VALUE.search(failure.last_error) or any(name in failure.last_error for name in guess.readers):
            return True
        if not guess.has_all_keys and not failure.has_broken_command and not self._misses_a_service():
            return True
        own_settings = (name for name in guess.readers if not FROM_A_SERVER.search(name.replace("_", " ")))
        return any(map(_CHOOSES_CODE_OR_PATHS.search, own_settings))

    def _of_its_needs(self) -> Iterator[Doubt]:
        start, failure = self.start, self.failure
        if start.may_miss_api_server:
            yield Doubt("the egress block keeps it from reaching the API server", "Verify it without --deploy.")
        if self._may_lack_tables() and any(map(is_supplied, start.needs)):
            fix = 'Add load = "schema.sql" to that server under [supply.servers] in sim.toml.'
            yield Doubt("sim has supplied its server, without your tables and data", fix)
        for needed in (self.starts[subject] for subject in start.needs if subject in self.starts):
            may_miss_it = failure.may_mean(NETWORK_ERROR, FROM_A_SERVER)
            is_lasting = not self.subjects.workloads[needed.target].runs_to_completion
            if not needed.own_program and is_lasting and (may_miss_it or start.is_ok):
                yield Doubt(f"a stand-in runs for {self.subjects.name(needed.target)}", FOR_A_STAND_IN)
            if needed.ignored_fields and may_miss_it:
                yield _ignoring(needed.ignored_fields)

    def _may_lack_tables(self) -> bool:
        """One that runs often keeps its errors out of its log."""
        return self.failure.may_mean(NO_SCHEMA) if self.start.is_ok else self.failure.says(NO_SCHEMA)

    def _has_a_stand_in(self, workloads: Iterable[Workload]) -> bool:
        starts = (self.starts.get(str(workload.id)) for workload in workloads)
        return any(start and start.stand_ins for start in starts)


def _nearly_names(host: HostReference, services: Collection[str]) -> bool:
    """Whether it is one of these Services, or a pod of one, with another namespace."""
    name, _, namespace = re.sub(r"^[a-z0-9-]+-\d+\.", "", host.host).partition(".")
    return name in services and "." not in namespace


def _ignoring(fields: Iterable[str]) -> Doubt:
    return Doubt(f"sim's stand-in for an operator ignores {listed(fields)}")
