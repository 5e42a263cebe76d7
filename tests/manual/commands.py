"""The manual's page of all commands, made from their own help."""

from __future__ import annotations

from collections.abc import Iterator

import click

from sim.cli.commands import GROUPS

_WIDTH = 100


def command_reference(program: click.Group) -> str:
    root = click.Context(
        program, info_name="sim", terminal_width=_WIDTH, max_content_width=_WIDTH, help_option_names=[]
    )
    lines = ["# Commands", "", "Generated from `sim COMMAND --help` by `nox -s docs`.", ""]
    for title, group in GROUPS.items():
        lines += [f"| {title} | |", "| --- | --- |"]
        lines += [f"| [`sim {name}`](#sim-{name}) | {text} |" for name, (_, _, text) in group.items()]
        lines.append("")
    return "\n".join([*lines, *_sections(program, root, "##")])


def _sections(group: click.Group, parent: click.Context, heading: str) -> Iterator[str]:
    for name in group.list_commands(parent):
        command = group.get_command(parent, name)
        if command is None or command.hidden:
            continue
        context = click.Context(command, parent, info_name=name)
        yield f"{heading} {context.command_path}\n```text\n{command.get_help(context)}\n```\n"
        if isinstance(command, click.Group):
            yield from _sections(command, context, f"{heading}#")
