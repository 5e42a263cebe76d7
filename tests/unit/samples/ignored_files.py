"""A build context, and what BuildKit keeps of it with each ``.dockerignore``. A long test asks BuildKit itself."""

FILES = frozenset(
    {
        "LICENSE",
        "license/a.py",
        "main.py",
        "a1.md",
        "b+.md",
        "logs/x",
        "src/Logs/x",
        "src/logs/x",
        "src/a/b.py",
        "src/c.log",
    }
)
_PYTHON = {"license/a.py", "main.py", "src/a/b.py"}
_SOURCES = {file for file in FILES if file.startswith("src/")}
KEPT = {
    "**/logs\nLICENSE": FILES - {"LICENSE", "logs/x", "src/logs/x"},
    "*\n!**/*.py": _PYTHON,
    "*\n!src\nsrc/a": _SOURCES - {"src/a/b.py"},
    "src\n! src/a/b.py": FILES - _SOURCES | {"src/a/b.py"},
    "!main.py\n*.py": FILES - {"main.py"},
    "\ufeff/logs/\r\n\r\n#main.py\r\n  ./src/../LICENSE  \r\n": FILES - {"logs/x", "LICENSE"},
    "src/**": FILES - _SOURCES,
    "src/**/x\n**.py": FILES - _PYTHON - {"src/Logs/x", "src/logs/x"},
    "*/*/?": FILES - {"src/Logs/x", "src/logs/x"},
    "[a-c][^0-9].md\nmain\\.py": FILES - {"b+.md", "main.py"},
    "b+.md\n.": FILES - {"b+.md"},
    "**/*.log\n!src": FILES - {"src/c.log"},
}
