"""Runs Helm on releases, and watches their pods meanwhile: Helm would only say that its time is up."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace

from sim.cluster.resources import Object, uid_of
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.manifests.read.updates import helm_events, helm_runs, is_helm_hook
from sim.support.object_id import ObjectId
from sim.support.settings.helm_flags import TIMEOUT
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.rollout import is_rolled_out
from sim.verify.deployment.helm.merging import Rendered, as_yaml
from sim.verify.deployment.helm.process import HelmProcess, running_helm
from sim.verify.deployment.helm.releases import ChartRelease
from sim.verify.events.start import HelmEnded

_POLL_S = 0.05
_IDLE_TIMEOUT_S = 45.0
"""For how long Helm may work, or wait for something other than a pod."""
_ON_A_STACK = ("--server-side=false", "--take-ownership", "--reset-values")
"""Given no value at all, Helm would keep those that the user has just removed."""


@dataclass(kw_only=True)
class HelmCommand:
    """``install``, ``upgrade`` or ``rollback`` of one release. ``post_render`` is not called for the last."""

    release: ChartRelease
    command: str
    platform: Deployed
    post_render: Callable[[str], Sequence[Rendered]] = lambda _text: ()
    updates_a_stack: bool = False
    """sim may have changed its objects since Helm has, and server-side apply would then not remove a field."""
    objects: list[ObjectId] = field(default_factory=list)
    """Those that Helm applies, once it has rendered them."""
    ended: HelmEnded | None = None
    _process: HelmProcess | None = None
    _has_rendered: bool = False
    _earlier_uids: set[str] = field(default_factory=set)
    _last_awaited: Workload | None = None
    _resources: ExitStack = field(default_factory=ExitStack)

    @property
    def is_started(self) -> bool:
        return self._process is not None or self.ended is not None

    @property
    def is_running(self) -> bool:
        return self._process is not None and self.ended is None

    def start(self, resources: ExitStack) -> None:
        """Helm ends with ``resources`` at the latest. Raises SimError."""
        installation, view = self.release.installation, self.platform.view
        hooks = [each for each in self.platform.inventory.workloads if self._is_hook(each)]
        own = (hook.id for hook in hooks if hook.id in self.release.manifests)
        view.done_jobs -= {hook for hook in own if self._runs(self.platform.inventory.objects[hook])}
        self._earlier_uids = {
            uid_of(live) for hook in hooks for live in (view.controller(hook), *view.pods(hook)) if live
        }
        context = self.platform.cluster.api.context
        helm = running_helm(installation, self.command, self._flags(), context, keeps_record=self.release.has_own_name)
        self._process = resources.enter_context(self._resources).enter_context(helm)

    def _flags(self) -> list[str]:
        """Notes where they are not the pipeline's."""
        use, name = self.release.installation.use, self.release.name
        if TIMEOUT in use.flags:
            self.platform.note(f"helm ran without the {TIMEOUT} of {name}: times here are not those of your cluster")
        if not self.updates_a_stack:
            return use.flags_for(self.command)
        self.platform.note(f"helm upgrade {name} also got {' '.join(_ON_A_STACK)}, as on any cluster that stays")
        return replace(use, flags=(*use.flags, *_ON_A_STACK)).flags_for(self.command)

    def advance(self) -> None:
        """Answers Helm if it has rendered the chart, and notes when it has ended."""
        if self._process is None or self.ended:
            return
        if not self._has_rendered and (text := self._process.rendering()) is not None:
            answers = self.post_render(text)
            self._has_rendered = True
            self.objects = [each.id for each in answers if not is_helm_hook(each.body) or self._runs(each.body)]
            self._process.answer(as_yaml((each.body, each.template) for each in answers))
        if (code := self._process.exit_code) is None:
            return
        if code == 0:
            hooks = (each.id for each in self._workloads() if self._is_hook(each) and each.runs_to_completion)
            self.platform.view.done_jobs.update(hooks)  # Helm may have deleted them
            self._end(Outcome.OK)
        elif self._last_awaited and self._last_awaited.name in self._process.error:
            self._end(Outcome.FAILED, self._process.error, awaited=self._last_awaited)
        else:
            self._end(Outcome.FAILED, self._process.error)

    def unfinished(self) -> list[Workload]:
        """The workloads that Helm has created, and that are not up or have not completed."""
        unfinished = [workload for workload in self._workloads() if not self.has_arrived(workload)]
        awaited = next(filter(self.is_awaited, unfinished), None)
        last = self._last_awaited
        if awaited and last and awaited.id != last.id and last.runs_to_completion and self._is_hook(last):
            self.platform.view.done_jobs.add(last.id)  # Helm runs one after the other, and may delete it
        self._last_awaited = awaited or self._last_awaited
        return unfinished

    def has_arrived(self, workload: Workload) -> bool:
        """Also true of one that is not there: Helm creates it later, or has deleted it."""
        view = self.platform.view
        live = view.controller(workload) or next(iter(view.pods(workload)), {})
        return not live or uid_of(live) in self._earlier_uids or is_rolled_out(view, workload)

    def is_awaited(self, workload: Workload) -> bool:
        """Whether Helm goes on only once it has arrived."""
        use = self.release.installation.use
        if self._is_hook(workload):
            return workload.runs_to_completion or use.waits
        return use.waits and (not workload.runs_to_completion or "--wait-for-jobs" in use.flags)

    def give_up(self, workload: Workload, cause: NotReadyCause) -> None:
        self._end(Outcome.FAILED, awaited=workload, cause=cause)

    def give_up_idle(self) -> None:
        self._end(Outcome.INDETERMINATE, f"it had not ended {_IDLE_TIMEOUT_S:.0f} s after its pods had started")

    def _runs(self, hook: Object) -> bool:
        return self.release.installation.use.runs_hooks and helm_runs(hook, self.command)

    def _workloads(self) -> list[Workload]:
        own = set(self.objects)
        return [workload for workload in self.platform.inventory.workloads if workload.id in own]

    def _is_hook(self, workload: Workload) -> bool:
        return is_helm_hook(self.platform.inventory.objects[workload.id])

    def _end(
        self,
        outcome: Outcome,
        message: str = "",
        *,
        awaited: Workload | None = None,
        cause: NotReadyCause | None = None,
    ) -> None:
        self._resources.close()
        objects = self.objects or list(self.release.manifests)
        subject = next((each for each in self.platform.inventory.workloads if each.id in objects), None)
        ended = HelmEnded(
            target=str(subject.id if subject else objects[0]),
            outcome=outcome,
            release=self.release.name,
            command=self.command,
            message=message,
            has_rendered=self._has_rendered,
            objects=tuple(map(str, objects)),
        )
        if awaited:
            events = helm_events(self.platform.inventory.objects[awaited.id])
            ended = replace(
                ended,
                target=str(awaited.id),
                awaited=True,
                hook=max((event for event in events if event.endswith(self.command)), default=""),
                restarts_in_place=awaited.spec.get("restartPolicy") == "OnFailure",
                cause=self.platform.describe_failure(awaited, cause) if cause else None,
            )
        self.ended = ended


def supervise(
    commands: Iterable[HelmCommand],
    *,
    until: Callable[[], bool] = lambda: False,
    check: Callable[[], None] = lambda: None,
) -> None:
    """Waits until they have ended, or ``until`` holds. Ends one that waits for a workload in vain. Raises SimError.

    ``check`` is called in every round.
    """
    running = [command for command in commands if command.is_running]
    if running:
        _Supervisor(running, until, check).wait()


@dataclass(slots=True)
class _Supervisor:
    commands: Sequence[HelmCommand]
    until: Callable[[], bool]
    check: Callable[[], None]

    @property
    def _running(self) -> list[HelmCommand]:
        return [command for command in self.commands if command.is_running]

    def wait(self) -> None:
        platform = self.commands[0].platform
        clock = platform.recorder.clock
        doing = f"helm {self.commands[0].command} {listed(command.release.name for command in self.commands)}"
        platform.say(doing)
        idle_s = 0.0
        while self._running and not self.until():
            platform.cluster.raise_if_stopped()
            if any(command.is_awaited(each) for command in self._running for each in command.unfinished()):
                self._wait_for_pods(platform, doing)
                idle_s = 0.0
            elif idle_s > _IDLE_TIMEOUT_S * platform.patience():
                for command in self._running:
                    command.give_up_idle()
            clock.sleep_s(_POLL_S)
            idle_s += _POLL_S
            self._advance()

    def _advance(self) -> None:
        for command in self._running:
            command.advance()
            command.unfinished()
        self.check()

    def _wait_for_pods(self, platform: Deployed, doing: str) -> None:
        """Also for those that Helm does not wait for: a hook may fail only until its server is up."""
        waiting = {workload.id: (workload, command) for command in self._running for workload in command.unfinished()}

        def has_arrived(workload: Workload) -> bool:
            _, command = waiting[workload.id]
            awaited = [each for each in command.unfinished() if command.is_awaited(each)]
            has_gone_on = not command.is_running or all(each.id not in waiting for each in awaited)
            return has_gone_on or command.has_arrived(workload) or self.until()

        workloads = [workload for workload, _ in waiting.values()]
        for workload_id, cause in platform.wait_for(workloads, has_arrived, doing, self._advance).items():
            workload, command = waiting[workload_id]
            if command.is_running and command.is_awaited(workload):
                command.give_up(workload, cause)
