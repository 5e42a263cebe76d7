"""A container as its manifest describes it, and how a server reads settings from its variables, command and files."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath

from sim.support import plain
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

FieldPath = tuple[str | int, ...]
"""Keys and indexes that lead from an object to one of its fields."""

_VERSION = re.compile(r"v?(\d+(?:\.\d+)?)")
_SHELLS = frozenset({"sh", "bash", "ash", "dash"})
_SHELL_VARIABLE = re.compile(r"\$\{?(\w+)\}?")
_CONFIGURATION = re.compile(r"(?:^|[\s=\"'])(/[\w./-]+\.(?:conf|cnf|sh|ya?ml))\b")


@dataclass(frozen=True, slots=True)
class Image:
    """``name`` is the last part of ``repository``. ``tag`` is empty if the reference has none."""

    repository: str
    name: str
    tag: str
    digest: str

    @property
    def line(self) -> str:
        """Major and minor version as far as the tag has them: ``8.0`` of ``8.0.36-debian``; empty for ``latest``."""
        version = _VERSION.match(self.tag)
        return version[1] if version else ""


def parse_image(reference: str) -> Image:
    named, _, digest = reference.partition("@")
    folder, slash, last = named.rpartition("/")
    name, _, tag = last.partition(":")
    return Image(f"{folder}{slash}{name}", name, tag, digest)


@dataclass(frozen=True, slots=True)
class Value:
    """A variable, a word of a command or a mounted file.

    ``text`` is None if it is only known in a cluster. ``source`` is the Secret or ConfigMap that it comes from, with
    its ``key``; None if it is written in the workload itself.
    """

    text: str | None = field(repr=False)
    source: ObjectId | None = None
    key: str = ""

    @property
    def from_secret(self) -> bool:
        return self.source is not None and self.source.kind == "Secret"


def text_of(value: Value | None) -> str:
    return (value.text or "") if value else ""


@dataclass(frozen=True, slots=True)
class Mount:
    """``kind`` is the volume's field in the pod (``emptyDir``); a claim template is a ``persistentVolumeClaim``."""

    path: str
    volume: str
    kind: str
    claim: str = ""
    size_bytes: int | None = None
    sub_path: str = ""

    @property
    def persistent(self) -> bool:
        return self.kind not in {"emptyDir", "ephemeral", "configMap", "secret", "projected", "downwardAPI", ""}


@dataclass(frozen=True, slots=True)
class Container:
    """``words`` are command and arguments, with ``$(NAME)`` expanded. ``ports`` maps numbers to their names."""

    name: str
    image: str
    ports: Mapping[int, str] = field(default_factory=dict)
    variables: Mapping[str, Value] = field(default_factory=dict)
    words: tuple[Value, ...] = ()
    files: Mapping[str, Value] = field(default_factory=dict)
    mounts: tuple[Mount, ...] = ()
    spec: Mapping[str, Plain] = field(default_factory=dict, repr=False)
    path: FieldPath = ()
    init: bool = False
    has_unread_variables: bool = False
    """It takes all keys of a Secret or ConfigMap that only a cluster knows."""

    @property
    def command_line(self) -> str:
        return " ".join(word.text or '""' for word in self.words)

    @property
    def is_bitnami(self) -> bool:
        """A running container of a mirrored image shows it in a variable."""
        return "bitnami" in parse_image(self.image).repository or "BITNAMI_APP_NAME" in self.variables

    @property
    def starts_through_a_shell(self) -> bool:
        """Whether a script decides on its program's arguments, so that they may differ from what sim reads."""
        programs = [PurePosixPath(text_of(word)).name for word in self.words]
        return any(program in _SHELLS or program.endswith(".sh") for program in programs)

    @property
    def has_unread_settings(self) -> bool:
        """It has a file that only a cluster knows, or its command names one that is not in the manifests."""
        named = (path for path in _CONFIGURATION.findall(self.command_line) if "entrypoint" not in path)
        return any(path not in self.files for path in named) or any(file.text is None for file in self.files.values())

    @property
    def files_in_use(self) -> Mapping[str, Value]:
        """Without the scripts and settings of other roles: its command names a like one beside them instead."""
        text, named = self.command_line, set[PurePosixPath]()
        paths = {PurePosixPath(each) for each in self.files if each.endswith((".conf", ".cnf", ".sh"))}
        while more := {p for p in paths - named if re.search(rf"(?<![\w.-]){re.escape(p.name)}(?![\w.-])", text)}:
            named |= more
            text += "".join(f"\n{text_of(self.files.get(str(each)))}" for each in more)
        chosen = {
            (each.parent, each.suffix)
            for each in named
            if each.parent.suffix != ".d" and not re.search(rf"{re.escape(str(each.parent))}/\S*[*$]", text)
        }
        unused = {str(each) for each in paths - named if (each.parent, each.suffix) in chosen}
        return {path: file for path, file in self.files.items() if path not in unused}

    def is_read_only(self, mount: Mount) -> bool:
        return bool(plain.at(plain.entries(self.spec.get("volumeMounts"))[self.mounts.index(mount)], "readOnly"))

    def variable(self, *names: str, default: str | None = None) -> Value | None:
        """The first that is set, itself or as ``NAME_FILE``. An unread variable may override the default."""
        for name in names:
            if name in self.variables and self.variables[name].text != "":
                return self.variables[name]
            if (path := self.variables.get(f"{name}_FILE")) is not None:
                file = self.files.get(path.text or "", Value(None))
                return replace(file, text=file.text and file.text.rstrip("\n"))
        if default is None:
            return None
        return Value(None if self.has_unread_variables else default)

    def option(self, name: str) -> Value | None:
        """The value of the last ``--name value`` or ``--name=value``, also inside a shell's command line."""
        for at, word in reversed(list(enumerate(self.words))):
            if word.text == f"--{name}" and at + 1 < len(self.words):
                return self.words[at + 1]
            if values := re.findall(rf"""(?:^|\s)--{name}[= ]+("[^"]*"|'[^']*'|\S+)""", word.text or ""):
                text = values[-1].strip("\"'")
                named = _SHELL_VARIABLE.fullmatch(text)
                return self.variables.get(named[1], Value(None)) if named else replace(word, text=text)
        return None

    def setting(self, name: str) -> Value | None:
        """The value of ``name value`` or ``name = value`` in a configuration file."""
        line = rf"^[ \t]*{re.escape(name)}(?:[ \t]*=[ \t]*|[ \t]+)(\S[^\n]*)"
        for path, file in self.files_in_use.items():
            if path.endswith((".conf", ".cnf")) and (found := re.findall(line, file.text or "", re.MULTILINE)):
                return replace(file, text=re.sub(r"\s+#.*", "", found[-1]).strip().strip("\"'"))
        return None

    def configured(self, name: str) -> Value | None:
        """An option, or else the setting of the same name."""
        return self.option(name) or self.setting(name)

    def mount_over(self, path: str) -> Mount | None:
        """The volume that a path is on."""
        holding = [each for each in self.mounts if PurePosixPath(path).is_relative_to(each.path)]
        return max(holding, key=lambda each: len(each.path), default=None)
