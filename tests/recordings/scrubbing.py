"""Takes the machine's paths and name out of a run's files, and finds what must not be committed."""

from __future__ import annotations

import os
import platform
import re
import tempfile
from pathlib import Path

_USUAL_FOLDERS = ("/tmp", "/var/tmp", "/root", "/home", "/Users")  # noqa: S108 - only searched for
_SHORTEST_NAME = 6
"""A shorter host name, such as ``db``, may be a word of the run."""
_SECRETS = {
    "a test's password": r"opens-nothing-\w+",
    "a private key": r"-----BEGIN [A-Z ]*PRIVATE KEY-----",
    "a JSON Web Token": r"\beyJ[\w-]{10,}\.eyJ[\w-]{10,}\.[\w-]{10,}",
    "a URL with a password": r"://[\w.-]*:\w{8,}@",
}


def scrubbed(text: str) -> str:
    """A path on this machine becomes ``/scrubbed/`` and its last name."""
    clone = Path.cwd()
    beside_the_clone = clone.parent if len(clone.parents) > 1 else clone
    own = (tempfile.gettempdir(), Path.home(), beside_the_clone, os.environ.get("XDG_STATE_HOME", "/"))
    text = _paths_below(*_USUAL_FOLDERS, *(str(folder) for folder in own if str(folder) != "/")).sub("/scrubbed/", text)
    if len(host := platform.node()) >= _SHORTEST_NAME and host != "localhost":
        text = re.sub(rf"\b{re.escape(host)}\b", "scrubbed-host", text)
    return text


def leaks_in(text: str) -> list[str]:
    """The kinds of secret that the text has, and the first path of a user's or a temporary folder."""
    leaks = [kind for kind, pattern in _SECRETS.items() if re.search(pattern, text)]
    if path := _paths_below(*_USUAL_FOLDERS).search(text):
        leaks.append(f"the path {path[0]}")
    return leaks


def _paths_below(*folders: str) -> re.Pattern[str]:
    """Matches such a path up to its last slash, also as a relative path or after an escaped newline."""
    starts = "|".join(re.escape(folder.rstrip("/")) for folder in folders)
    return re.compile(rf"(?=[./])(?:(?<![\w./-])|(?<=\\n))(?:\.\.(?:/\.\.)*)?(?:{starts})/(?:[\w.@+-]+/)*")
