"""Step 5: whether a connection that kept receiving data returns after it was cut or went silent."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Severity
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, last_error_line
from sim.verify.checks.survives.clients.reconnects import NO_RECONNECT, SET_A_READ_TIMEOUT
from sim.verify.events.connections import ConnectionCut, Severance

_OPEN_AGAIN = "Open the watch, stream or subscription again whenever it ends, or exit so that the kubelet restarts it."
_KEEP_TRYING = "Keep trying to open the watch while the connection is refused, or exit so that the kubelet restarts it."
_WORDING = {
    Severance.RESET: ("connection", "was cut", _OPEN_AGAIN),
    Severance.SILENT: ("silent connection", "went silent", SET_A_READ_TIMEOUT),
    Severance.REFUSED: ("refused connection", "was refused for some seconds", _KEEP_TRYING),
}


def judge_cuts(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    cuts = ConnectionCut.all_in(observations)
    not_even_after_a_reset = {(cut.target, cut.peer) for cut in cuts if not cut.is_ok and cut.how is Severance.RESET}
    for cut in cuts:
        if cut.how is Severance.RESET or (cut.target, cut.peer) not in not_even_after_a_reset:
            yield _judge_cut(cut, subjects)


def _judge_cut(cut: ConnectionCut, subjects: Subjects) -> Result:
    peer = subjects.name(cut.peer)
    kind, fate, fix = _WORDING[cut.how]
    details: Details = {
        "aspect": f"{kind} to {peer}",
        "place": subjects.place(cut.target),
        "origin": Origin.IMAGES,
        "facts": Facts(drills=(cut.part,)),
    }
    if cut.is_ok:
        return NO_RECONNECT.passed(cut.target, f"Its connection to {peer} returned after it {fate}.", **details)
    what = f"Its connection to {peer} kept receiving data, and had not returned {cut.waited_s:.0f} s after it {fate}."
    if cut.outcome is Outcome.INDETERMINATE and not cut.message:
        why = "no restart brought it back either, so it may not be needed"
        return NO_RECONNECT.unknown(cut.target, what, why, **details | not_checked(NotChecked.NO_BASELINE))
    effect = f"{cut.message} until sim restarted its pods" if cut.message else "it returned when sim restarted its pods"
    details["fix"] = fix
    details["severity"] = Severity.ERROR if cut.message else Severity.WARNING
    return NO_RECONNECT.failed(cut.target, what, effect, *last_error_line(cut.log), **details)
