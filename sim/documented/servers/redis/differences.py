"""How the planned Redis differs from one that is started with the documented command."""

from __future__ import annotations

from sim.documented.servers.redis.arguments import PASSWORD, Arguments
from sim.documented.topology.plan.access import cache_users
from sim.documented.topology.plan.draft import PlanDraft
from sim.topology.model import Cache


def adds_append_only_file(cache: Cache) -> bool:
    return Arguments.of(cache.args).value("appendonly") is None


def declare_differences(draft: PlanDraft, cache: Cache) -> None:
    declare = draft.differences_of(cache.name, cache.section)
    arguments = Arguments.of(cache.args)
    if adds_append_only_file(cache):
        declare.correction(
            "C36",
            "it keeps an append-only file, synced every second",
            "without one, a crash loses every write since the last snapshot",
            "appendonly=yes",
            "appendfsync=everysec",
        )
    if arguments.value(PASSWORD) is None:
        declare.departure(
            "it asks for a password, though its args set none", "each service has a user of its own there", PASSWORD
        )
    else:
        declare.correction(
            "C19",
            "the password is read from a file instead of --requirepass on the command line",
            "an argument shows in every process list of the node",
        )
    if users := cache_users(draft.topology):
        declare.departure(
            "each service has an ACL user that is limited to its own keys",
            "with the one documented password, every service can read and delete the keys of all others",
            *(f"user {user.name}" for user in users),
        )
    for ignored in arguments.ignored:
        declare.departure(f"{ignored} of its args is not passed", "no file or program of its own")
    declare.plumbing("it listens on IPv4 only, without protected mode", "bind=0.0.0.0", "protected-mode=no")
