"""Decides the order in which a component's image is looked for. Pure, over two small protocols."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from sim.engine.images.candidate import Candidate
from sim.errors import RigError
from sim.topology.resolved_image import ResolvedImage


@dataclass(frozen=True, slots=True)
class PresentImage:
    """An image in the engine: the name to run, its content id, and the version that the software reported."""

    reference: str
    digest: str
    version: str


class ImageUnavailableError(Exception):
    """This way to get an image failed; the next one is tried. The reason is shown to the user."""

    def __init__(
        self,
        reason: str,
        evidence: str = "",
        *,
        is_reported: bool = False,
        next_step: str = "",
        is_absent: bool = False,
    ) -> None:
        super().__init__(reason)
        self.reason = reason
        self.evidence = evidence
        self.is_reported = is_reported  # the reason was already reported, once for all components
        self.next_step = next_step
        self.is_absent = is_absent  # its registry has answered that it does not exist

    def __str__(self) -> str:
        return f"{self.reason}. Try: {self.next_step}" if self.next_step else self.reason


class Local(Protocol):
    """The images that the engine already has."""

    def present(self, candidate: Candidate) -> PresentImage | None:
        """The image under sim's own name, with a known version."""
        ...

    def pulled_before(self, candidate: Candidate) -> str | None:
        """The content id of the image that ``candidate`` would pull, if it was pulled before."""
        ...


class ImageSource(Protocol):
    """Gets images from registries and recipes. ``obtain`` raises ImageUnavailableError."""

    def obtain(self, candidate: Candidate) -> PresentImage: ...


def eligible_candidates(ways: Sequence[Candidate], from_source: frozenset[str]) -> tuple[Candidate, ...]:
    """The ways to try for this request. The requested builds exclude every way after them."""
    requested = [index for index, way in enumerate(ways) if way.build and way.build.on_request in from_source]
    return tuple(ways[: requested[-1] + 1] if requested else ways)


def find_present(ways: Sequence[Candidate], local: Local, *, as_it_is: bool = False) -> ResolvedImage | None:
    """The best image that is present.

    None also when a better one could be had at once: one that was pulled outside of sim, or a build that has not been
    made. ``as_it_is`` ignores both.
    """
    for way in ways:
        found = local.present(way)
        if found is not None:
            return _resolved(way, found)
        at_once = local.pulled_before(way) if way.build is None else not (way.build.on_request or way.superseded)
        if at_once and not as_it_is:
            return None
    return None


def obtain_best(
    ways: Sequence[Candidate],
    local: Local,
    source: ImageSource,
    from_source: frozenset[str],
    say: Callable[[str], None],
) -> ResolvedImage:
    """Try each way in order. Raises RigError with every way's reason when all fail."""
    refusals: list[str] = []
    next_steps: list[str] = []
    evidence = on_request = ""
    for way in ways:
        if way.build is not None and way.build.on_request is not None and way.build.on_request not in from_source:
            on_request = f", or sim images ensure {way.component} --from-source {way.build.on_request}"
            continue
        if way.superseded and local.present(way) is None:
            continue
        try:
            return _resolved(way, local.present(way) or source.obtain(way))
        except ImageUnavailableError as refusal:
            tried = way.pull or f"recipe {way.build.recipe if way.build else ''}"
            refusals.append(f"{tried}: {refusal.reason}")
            evidence = refusal.evidence or evidence
            next_steps.append(refusal.next_step)
            if not refusal.is_reported:
                say(f"{way.component}: {tried}: {refusal}")
    component = ways[0].component if ways else "?"
    all_refusals = "; ".join(refusals)
    first = next(filter(None, next_steps), "reach a registry or a package mirror")
    again = f"{first}; then sim images ensure {component}"
    raise RigError(
        f"No image for {component}: {all_refusals}.",
        evidence=evidence,
        next_step=f"{again}, or sim images import FILE{on_request}",
    )


def _resolved(way: Candidate, found: PresentImage) -> ResolvedImage:
    return ResolvedImage(
        component=way.component,
        documented=way.documented,
        reference=found.reference,
        digest=found.digest,
        software=way.software,
        version=found.version,
        fidelity=way.fidelity,
        reason="; ".join(filter(None, (way.reason, _untested(way, found.version)))),
    )


def _untested(way: Candidate, version: str) -> str:
    """A tag moves, and a verdict can change with it: the report says when that may be the cause."""
    if way.tested is None or version in way.tested:
        return ""
    others = f", only with {', '.join(way.tested)}" if way.tested else ""
    return f"sim was not tested with {way.software} {version}{others}"
