"""Which buildx builds, and what is quoted of a build that has failed."""

from __future__ import annotations

from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.buildkit import failure_in, find_buildx

_FAILED_RUN = """#5 [run 2/3] RUN   make
#5 0.214 cc main.c
#5 ERROR: process "/bin/sh -c make" did not complete successfully: exit code: 2
------
 > [run 2/3] RUN   make:
0.214 cc main.c
#5 0.301 main.c:1: error: no such header
------
Dockerfile:2
--------------------
   1 |     FROM base AS run
   2 | >>> RUN   make
--------------------
ERROR: failed to solve: exit code: 2
"""


def test_a_failure_names_its_step_and_ends_with_that_output():
    failure = failure_in(ImageUnavailableError("BuildKit did not build it", _FAILED_RUN))
    assert failure.reason == "build failed at [run 2/3] RUN make"
    assert failure.evidence == "cc main.c\nmain.c:1: error: no such header\nERROR: failed to solve: exit code: 2"


def test_a_failure_without_a_step_keeps_its_error():
    log = "#1 DONE 0.0s\nERROR: failed to solve: unknown instruction: RUM\n"
    failure = failure_in(ImageUnavailableError("BuildKit did not build it", log))
    assert (failure.reason, failure.evidence) == ("BuildKit did not build it", log.splitlines()[1])


def test_the_plugin_of_the_users_docker_is_preferred(tmp_path, monkeypatch):
    plugin = tmp_path / "cli-plugins" / "docker-buildx"
    plugin.parent.mkdir()
    plugin.touch(mode=0o755)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    assert find_buildx() == plugin
