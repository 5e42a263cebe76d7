"""Whether the project's URLs, the public routes and the paths that sim has guessed work before any fault."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from http import HTTPStatus

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity
from sim.support.contention import Contention
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.starts.running import Running
from sim.verify.checks.subjects import end_of_log, last_error_line
from sim.verify.checks.survives.requests import how_it_failed
from sim.verify.checks.symptoms.rules import NOT_SERVED, PODS_DIFFER, REQUESTS_FAIL, ROUTE_FAILS, URL_FAILS
from sim.verify.events.common import RATE_LIMITS, TURNED_AWAY
from sim.verify.events.routes import Reply, RouteChecked, RouteSource

_RULES = {RouteSource.URL: URL_FAILS, RouteSource.INGRESS: ROUTE_FAILS, RouteSource.GUESS: REQUESTS_FAIL}
_OF_A_WRONG_HOST = frozenset({HTTPStatus.BAD_REQUEST, HTTPStatus.MISDIRECTED_REQUEST})
_STALLING_SHARE = 0.5
"""With less contention, a request that times out would be very slow on a quiet machine too."""


def judge_routes(observations: Sequence[Observation], running: Running) -> Iterator[Result]:
    routes = {(route.target, route.source, route.name): route for route in RouteChecked.all_in(observations)}
    for route in routes.values():
        if result := _judge_route(route, running):
            yield result


def _judge_route(route: RouteChecked, running: Running) -> Result | None:
    rule = _RULES[route.source]
    subject = route.target
    details: Details = {"aspect": route.name, "place": running.subjects.place(route.ingress or subject, *route.field)}
    if not route.replies:
        return _not_requested(route, details)
    if wrong := [reply for reply in route.replies if _is_wrong(route, reply)]:
        return _judge_failure(route, wrong, running, details)
    if route.source is RouteSource.GUESS:
        return None
    reply = route.replies[0]
    if reply.status in {HTTPStatus.NOT_FOUND, HTTPStatus.BAD_REQUEST} and not route.has_path_below:
        message = f"Nothing below the {route.kind} path {route.name} answered: GET {reply.path} gets {reply.status}."
        return NOT_SERVED.failed(subject, message, *_differences(route, route.replies), **details)
    message = f"GET {reply.path} with Host: {reply.host} answers {reply.status}"
    if reply.status == HTTPStatus.NOT_FOUND:
        message += ", and a path below it is served"
    return rule.passed(subject, f"{message}.", **details)


def _not_requested(route: RouteChecked, details: Details) -> Result:
    rule = _RULES[route.source]
    subject = route.target
    if route.fix:
        return rule.failed(subject, f"{route.name} leads nowhere: {route.message}.", **details | {"fix": route.fix})
    message = f"{route.name} was not requested: {route.message.rstrip('.') or 'its Service has no endpoint'}."
    if route.not_checked:
        return rule.unknown(subject, message, **details | not_checked(route.not_checked))
    return rule.unknown(subject, message, **details | {"fix": "Correct the Service, or the URL in sim.toml."})


def _is_good(reply: Reply) -> bool:
    """An answer that has begun well may be a stream."""
    return 0 < reply.status < HTTPStatus.BAD_REQUEST and reply.failure in {"", "timeout"}


def _is_client_error(reply: Reply) -> bool:
    return HTTPStatus.BAD_REQUEST <= reply.status < HTTPStatus.INTERNAL_SERVER_ERROR


def _is_wrong(route: RouteChecked, reply: Reply) -> bool:
    if _is_good(reply) or reply.status in TURNED_AWAY:
        return False
    if route.source is RouteSource.URL or any(map(_is_good, route.replies)):
        return True
    if not _is_client_error(reply):
        return reply.status != HTTPStatus.NOT_IMPLEMENTED  # it may take other methods
    if route.source is RouteSource.GUESS:
        return False
    if reply.status == HTTPStatus.NOT_FOUND:
        return not route.is_prefix and not route.has_path_below
    return _rejects_its_host(route, reply)


def _rejects_its_host(route: RouteChecked, reply: Reply) -> bool:
    return reply.status in _OF_A_WRONG_HOST and any(
        other.status not in {0, reply.status, *RATE_LIMITS} for other in route.other_hosts
    )


def _judge_failure(route: RouteChecked, wrong: Sequence[Reply], running: Running, details: Details) -> Result:
    rule = _RULES[route.source]
    subject = route.target
    first = wrong[0]
    what = f"GET {route.name} fails ({how_it_failed(first)})"
    evidence = [*_differences(route, wrong), *last_error_line(route.log)]
    details["facts"] = Facts(quotes=end_of_log(route.log), referenced=route.service)
    if not route.speaks_http and route.source is RouteSource.INGRESS and first.failure in {"cut", "not HTTP"}:
        return rule.unknown(subject, f"{what}, but its port may not speak plain HTTP.", *evidence, **details)
    if not _is_client_error(first) and (absent := running.not_started_for(subject)):
        message = f"{what}, but {running.subjects.names(absent)} did not start."
        return rule.unknown(subject, message, *evidence, **details | not_checked(NotChecked.REPORTED_ELSEWHERE))
    if doubt := running.doubts.about_answer(subject, route.log, is_client_error=_is_client_error(first)):
        return rule.unknown(subject, f"{what} here, but {doubt}.", *evidence, **details | {"fix": doubt.fix})
    if all(reply.failure == "timeout" for reply in wrong):
        if route.source is RouteSource.GUESS:  # it may be a long poll
            details["severity"] = Severity.WARNING
        elif Contention.from_rows(route.contention or ()).mean().lost_share >= _STALLING_SHARE:
            return rule.unknown(subject, f"{what}, but {shortage_in(route)}.", *evidence, **details)
    if _rejects_its_host(route, first):
        details["fix"] = f"Add {first.host} to the hosts that the application allows, or correct that name."
    elif any(reply.pod and _is_good(reply) for reply in route.replies):
        details["fix"] = PODS_DIFFER
    elif first.status == HTTPStatus.NOT_FOUND:
        details["fix"] = f"Have the application serve {first.path}, for example by its base path, or correct the path."
    return rule.failed(subject, f"{what} before any fault.", *evidence, **details)


def _differences(route: RouteChecked, wrong: Sequence[Reply]) -> Iterator[str]:
    """Says what the experiments have shown."""
    first = wrong[0]
    pods = [reply for reply in route.replies if reply.pod]
    sent = f"GET {first.path} with Host: {first.host}"
    if any(reply not in wrong for reply in pods):
        yield f"{sent}, to each pod alone: {', '.join(f'{reply.pod} {how_it_failed(reply)}' for reply in pods)}"
    elif pods:
        yield f"{sent}: the same on {'each pod' if len(pods) > 1 else 'its pod'} alone"
    for other in route.other_hosts:
        if other.status not in {first.status, *RATE_LIMITS}:
            yield f"with Host: {other.host}: {how_it_failed(other)}"
