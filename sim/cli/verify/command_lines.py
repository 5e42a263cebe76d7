"""The commands that a report suggests, made from the one that the user has typed."""

from __future__ import annotations

import shlex

import click

from sim.cli.options import split_names
from sim.cli.verify.options import VerifyOptions
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.sources import Sources

_DEPLOYING = (
    *("settings", "pull", "build", "images", "no_topology", "environment", "context_name", "deploy"),
    *("storage_class", "disposable", "probe_image", "probe_user", "topology_path"),
)
"""The parameters that decide what runs, and where."""
_PRINTABLE = {
    *("paths", "values", "release", "namespace", "units", "part"),
    *("steps", "skip", "drills", "no_topology", "server"),
}
"""The parameters that the terminal repeats. Another may hold a secret."""


def next_command(sources: Sources, options: VerifyOptions) -> str:
    """The command that repeats this verification, or words that stand for it; empty where --fix has no use."""
    if sources.named.streams:
        return ""
    if any(parameter.name not in _PRINTABLE for parameter in _typed_parameters()):
        return "" if options.context_name and not options.deploy else "the same command with"
    words = [sources.command()]
    for flag, values in (("--steps", options.steps), ("--skip", options.skip), ("--drills", options.drills)):
        if values:
            words.append(f"{flag} {','.join(split_names(*values))}")
    if options.no_topology:
        words.append("--no-topology")
    if options.server is not None:
        words.append("--server" if options.server else "--no-server")
    return " ".join(words)


def deploying_command(sources: Sources, options: VerifyOptions) -> RepeatCommand:
    """The command that deploys the same, for the report's Repeat commands. The report redacts it."""
    return RepeatCommand(
        text=" ".join([sources.command(), *map(shlex.quote, _typed_words(*_DEPLOYING))]),
        url=shlex.join(_typed_words("url")),
        load=shlex.join(_typed_words("locustfile", "workers")),
        old_side=shlex.join(_typed_words("against")),
        keeps=not options.context_name,
    )


def command_for_another_cluster(sources: Sources) -> str:
    """The command that verifies the same manifests, without the options that only sim's own cluster has."""
    kept = (name for name in _DEPLOYING if name not in {"build", "pull"})
    return " ".join([sources.command(), *map(shlex.quote, _typed_words(*kept))])


def _typed_parameters() -> list[click.Parameter]:
    context = click.get_current_context()
    return [
        parameter
        for parameter in context.command.params
        if context.get_parameter_source(parameter.name or "") is click.core.ParameterSource.COMMANDLINE
    ]


def _typed_words(*names: str) -> list[str]:
    """The words with which the user has given these parameters."""
    values = click.get_current_context().params
    words = []
    for parameter in _typed_parameters():
        if parameter.name in names:
            words += _as_words(parameter, values[parameter.name])
    return words


def _as_words(option: click.Parameter, value: object) -> list[str]:
    if isinstance(value, bool):
        return [option.opts[0] if value else option.secondary_opts[0]]
    values = value if isinstance(value, tuple) else (value,)
    return [word for item in values for word in (option.opts[0], str(item))]
