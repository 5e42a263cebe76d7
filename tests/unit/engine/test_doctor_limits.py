"""The host's limits and AppArmor profiles, as ``sim doctor`` and the start of a cluster report them."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from sim.engine.doctor import host_limits
from sim.engine.doctor.apparmor import Conflict, conflicts
from sim.engine.doctor.doctor_checks import Level
from sim.engine.doctor.limit_checks import HostLimits, judge_limits

ROOMY = HostLimits(
    cgroup_v2=True, inotify_instances=1024, inotify_watches=61_000, engine_open_files=524_288, own_open_files=524_288
)
MYSQL = Conflict("/usr/sbin/mysqld", "/usr/sbin/mysqld", Path("/etc/apparmor.d/usr.sbin.mysqld"))


@pytest.mark.parametrize(
    "change",
    [
        {},
        {"cgroup_v2": False, "inotify_instances": 128},
        {"inotify_instances": None, "inotify_watches": None, "engine_open_files": None},
    ],
)
def test_limits_that_suffice_or_cannot_be_read_get_no_advice(change: dict[str, Any]) -> None:
    assert {(check.level, check.advice) for check in judge_limits(replace(ROOMY, **change))} == {(Level.OK, "")}


@pytest.mark.parametrize(
    ("change", "name", "command"),
    [
        ({"inotify_instances": 128}, "inotify instances", "sudo sysctl -w fs.inotify.max_user_instances=1024"),
        ({"inotify_instances": 32, "cgroup_v2": False}, "inotify instances", "max_user_instances=1024"),
        ({"inotify_watches": 8192}, "inotify watches", "sudo sysctl -w fs.inotify.max_user_watches=524288"),
        ({"engine_open_files": 4096}, "open files (engine)", "LimitNOFILE=524288"),
        ({"own_open_files": 4096}, "open files (sim)", "sudo prlimit --pid $$"),
        ({"apparmor": (MYSQL,)}, "AppArmor", "sudo apparmor_parser -R /etc/apparmor.d/usr.sbin.mysqld"),
    ],
)
def test_a_limit_that_will_bite_is_named_with_its_command_also_before_a_cluster_starts(
    change: dict[str, Any], name: str, command: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    limits = replace(ROOMY, **change)
    (check,) = (check for check in judge_limits(limits) if check.level is not Level.OK)
    assert (check.name, check.level) == (name, Level.WARNING)
    assert command in check.advice
    said: list[str] = []
    monkeypatch.setattr(host_limits, "read_limits", lambda _: limits)
    host_limits.warn_of_limits(None, said.append)
    assert said == [f"warning: {name}: {check.found}. Fix: {check.advice}"]


def _conflicts(folder: Path, name: str, mode: str, text: str) -> list[str]:
    loaded = folder / "loaded" / "one.1"
    loaded.mkdir(parents=True)
    (loaded / "name").write_text(f"{name}\n")
    (loaded / "mode").write_text(f"{mode}\n")
    (folder / "one").write_text(f"include <tunables/global>\n{text}\n  capability,\n}}\n")
    return [one.program for one in conflicts(loaded.parent, folder)]


@pytest.mark.parametrize(
    ("name", "text", "program"),
    [
        ("/usr/sbin/mysqld", "/usr/sbin/mysqld {", "/usr/sbin/mysqld"),
        ("/usr/sbin/mysqld", "profile /usr/sbin/mysqld flags=(attach_disconnected) {", "/usr/sbin/mysqld"),
        ("syslog-ng", "profile syslog-ng /{usr/,}{bin,sbin}/syslog-ng {", "/usr/sbin/syslog-ng"),
        ("php-fpm", "profile php-fpm /usr/{bin,sbin}/php-fpm* flags=(attach_disconnected) {", "/usr/sbin/php-fpm"),
        ("cache", "@{exec_path} = @{bin}/redis-server /opt/x\nprofile cache @{exec_path} {", "/usr/sbin/redis-server"),
    ],
)
def test_an_enforced_profile_with_a_servers_path_conflicts(tmp_path: Path, name: str, text: str, program: str) -> None:
    assert _conflicts(tmp_path, name, "enforce", text) == [program]


@pytest.mark.parametrize(
    ("name", "mode", "text"),
    [
        ("crun", "unconfined", "profile crun /usr/bin/crun flags=(unconfined) {"),
        ("/usr/sbin/mysqld", "complain", "/usr/sbin/mysqld {"),
        ("another", "enforce", "/usr/sbin/mysqld {"),
        ("cups", "enforce", "profile cups /usr/sbin/cupsd {\n  /usr/sbin/mysqld {\n  }"),
        ("mysqld", "enforce", "profile mysqld {"),
        ("broken", "enforce", "profile broken /usr/{sbin/mysqld {"),
    ],
)
def test_other_profiles_do_not(tmp_path: Path, name: str, mode: str, text: str) -> None:
    assert _conflicts(tmp_path, name, mode, text) == []


def test_a_host_without_apparmor_has_no_conflict(tmp_path: Path) -> None:
    assert conflicts(tmp_path / "absent", tmp_path / "absent") == ()
