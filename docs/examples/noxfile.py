"""Copy beside your sim.toml, and set SIM_SOURCE to where pip finds sim, such as git+https://git.example.com/sim@COMMIT.

    nox -s verify
    nox -s verify -- --against origin/main
    nox -s verify -- --steps 1,2 --no-server

In CI, have the job cache the folder .sim-cache, also when it fails.
"""

import os

import nox

CACHE = ".sim-cache"


@nox.session
def verify(session: nox.Session) -> None:
    """Verifies the default deployment. What follows -- goes to sim verify."""
    session.install(os.environ.get("SIM_SOURCE") or session.error("Set SIM_SOURCE to where pip finds sim."))
    in_ci = bool(os.environ.get("CI"))  # your own machine keeps its images anyway
    if in_ci:
        session.run("sim", "images", "restore-cache", CACHE)
    try:
        session.run("sim", "verify", *session.posargs)
    finally:
        if in_ci:
            session.run("sim", "images", "save-cache", CACHE)
