"""``--keep`` and ``--keep-on-failure`` of ``sim run``: flags, as in ``sim verify`` and ``sim up``."""

from __future__ import annotations

import click

from sim.cli.grouped_help import GroupedHelp
from sim.cli.options import Command

_POLICIES = ("never", "on-failure", "always")


class KeepsStacks(GroupedHelp):
    """A command whose ``--keep`` is a flag, and also takes the policy that release 0.7.0 required after it."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        # Click's own optional values would take a PATTERN after the flag for its value.
        words = []
        for word, following in zip(args, [*args[1:], ""], strict=False):
            words.append("--keep=always" if word == "--keep" and following not in _POLICIES else word)
        return super().parse_args(ctx, words)


class _ShownAsFlag(click.Option):
    def get_help_record(self, ctx: click.Context) -> tuple[str, str]:  # noqa: ARG002 - click's signature
        return self.opts[0], self.help or ""


def keep_options(command: Command) -> Command:
    always = click.option(
        "--keep",
        cls=_ShownAsFlag,
        type=click.Choice(_POLICIES),
        default="never",
        help="Leave this run's stack running.",
    )
    on_failure = click.option("--keep-on-failure", is_flag=True, help="Leave it running unless the run passes.")
    return always(on_failure(command))


def keep_policy(keep: str, *, on_failure: bool) -> str:
    return "on-failure" if on_failure and keep == "never" else keep
