"""Runs a journey: sends each step's request, records its result, and keeps values that later steps need."""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.journey import ANONYMOUS, JourneyStep, differences, filled, found
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply

from .shoppers import ADMIN, LOGIN, REGISTER, address, administrator, new_login

_POLL_S = 0.1
_RECORDED_BODY_BYTES = 160


def sign_in_steps(*actors: str) -> tuple[JourneyStep, ...]:
    """The steps with which each actor registers and signs in; they are part of the journey."""
    steps: list[JourneyStep] = []
    for actor in actors:
        login = {"email": f"{{{actor}_email}}", "password": f"{{{actor}_password}}"}
        if actor != ADMIN:
            steps.append(
                JourneyStep(
                    f"register {actor}",
                    "POST",
                    REGISTER,
                    201,
                    body={**login, "name": "Sim Shopper"},
                    keeps={f"{actor}_id": "user_id"},
                )
            )
        steps.append(
            JourneyStep(f"sign {actor} in", "POST", LOGIN, 200, body=login, hides={f"{actor}_token": "access_token"})
        )
    return tuple(steps)


@dataclass(slots=True)
class JourneyRunner:
    """``memory`` holds the kept values, including secrets; ``addresses`` has each actor's client address."""

    context: ScenarioContext
    memory: dict[str, Any] = field(default_factory=dict)
    addresses: dict[str, str] = field(default_factory=dict)

    def create_logins(self, *actors: str) -> None:
        """Create login data for the actors."""
        for actor in actors:
            login = administrator(self.context) if actor == ADMIN else new_login(self.context)
            self.memory[f"{actor}_password"] = login.password
            self.name(**{f"{actor}_email": login.email})

    def name(self, **names: Any) -> None:
        """Keep values that are not secret, and record them."""
        self.memory |= names
        self.context.record(ops.NAMES, self.context.servers.gateway().name, Outcome.OK, **names)

    def run(self, steps: Sequence[JourneyStep]) -> None:
        """Run all steps in order. A step is skipped if it needs a value that an earlier step did not provide."""
        gateway = self.context.servers.gateway().name
        self.context.record(ops.INTENT, gateway, Outcome.OK, tries=[step.name for step in steps])
        for step in steps:
            try:
                self._take(step)
            except KeyError:
                continue

    def _take(self, step: JourneyStep) -> None:
        ends_s = self.context.clock.now_s() + step.within_s
        while True:
            reply = self.ask(step, uuid.uuid4().hex)
            document = reply.document()
            seen = {place: found(document, place) for place in step.shows}
            known = {**self.memory, **{name: found(document, place) for name, place in step.keeps.items()}}
            good = reply.status == step.status and not differences(step, seen, known)
            if good or self.context.clock.now_s() >= ends_s:
                break
            self.context.clock.sleep_s(_POLL_S)
        self._write(step, reply, seen)

    def _write(self, step: JourneyStep, reply: HttpReply, seen: Mapping[str, Any]) -> None:
        document = reply.document()
        kept = {name: found(document, place) for name, place in step.keeps.items()}
        hidden = {name: found(document, place) for name, place in step.hides.items()}
        self.memory |= {name: value for name, value in {**kept, **hidden}.items() if value is not None}
        # The response text is recorded only for an unexpected status; otherwise only the values that the step checks.
        said = reply.body[:_RECORDED_BODY_BYTES].decode("utf-8", "replace") if reply.status != step.status else ""
        self.context.record(
            ops.STEP,
            self.context.servers.gateway().name,
            reply.outcome if reply.answered else Outcome.INDETERMINATE,
            actor=step.who or "stranger",
            name=step.name,
            status=reply.status,
            content_type=reply.content_type,
            seen=seen,
            kept=kept,
            said=said if not step.hides else "",
            message=reply.message,
            latency_s=round(reply.latency_s, 4),
        )

    def ask(self, step: JourneyStep, key: str = "") -> HttpReply:
        """Send a step's request. Raises KeyError when it needs a value that was not kept."""
        gateway = self.context.servers.gateway()
        path = str(filled(step.path, self.memory))
        if step.follows:
            return gateway.follow(step.method, path, body=step.content, content_type=step.content_type)
        token = step.token or (f"{{{step.who}_token}}" if step.who != ANONYMOUS else "")
        return gateway.request(
            step.method,
            path,
            json=None if step.body is None else filled(step.body, self.memory),
            body=step.content,
            token=str(filled(token, self.memory)),
            headers={
                "X-Forwarded-For": self._address(step.who),
                **({"Idempotency-Key": key} if key else {}),
                **filled(step.headers, self.memory),
            },
        )

    def _address(self, who: str) -> str:
        if who not in self.addresses:
            self.addresses[who] = address(self.context)
        return self.addresses[who]
