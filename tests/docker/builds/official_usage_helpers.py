"""Asks a server in a container what its clients do with it."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from sim.errors import Refused
from sim.servers.discovered.container import Value
from sim.servers.discovered.usage import IdSearch
from sim.servers.discovered.usage_access import LogLine, PodAccess
from sim.servers.stores import STORES
from tests.docker.builds.official_persistence_helpers import published

SEARCH = IdSearch(prefix="simab")


def id_of(number):
    return f"simab{number:05}"


def usage_of(software):
    return STORES[software].ledger.access.usage


def pod_access(container, login):
    def command(argv):
        code, output = container.exec_run(list(argv))
        return code, output.decode()

    def log():
        lines = (line.partition(" ") for line in container.logs(timestamps=True).decode().splitlines())
        return [LogLine(stamp, 0.0, text) for stamp, _, text in lines]

    return PodAccess(login=login, endpoint_at=lambda port: published(container, port), command=command, log=log)


def places_found(software, login, **changes):
    """By location and role, the number of each id, as often as it is there."""
    result = usage_of(software).search(login, replace(SEARCH, **changes))
    assert result.is_complete
    return {
        (str(location), location.role): sorted(int(entry[-5:]) for entry in counts.elements())
        for location, counts in result.counts.items()
    }


def fail_to_log_in(software, login):
    """Returns the error, which a client would log."""
    wrong = replace(login.account, password=Value("wrong"), root_password=Value("wrong"))
    with pytest.raises(Refused) as refusal:
        STORES[software].ledger.access.open(replace(login, account=wrong), "test").clear()
    return str(refusal.value.__cause__ or refusal.value.evidence)


def is_recognised(software, error):
    return bool(re.search(usage_of(software).rejection_text, error))
