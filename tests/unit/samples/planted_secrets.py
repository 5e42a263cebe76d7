"""A project with a marked secret in each place where users keep one. Its one pod logs them all, and fails."""

from __future__ import annotations

import base64
import json
import random
import re
import string
from collections.abc import Iterable
from pathlib import Path

import yaml

from tests.unit.samples.repositories import chart, deployment, kustomization, made, service

READABLE = ("partner-api-key", "books-db.example.org", "release-2031")
"""A key's name, a host and a tag. They stand beside the secrets, or have one as a part."""

_MARKED = re.compile(r"zq[a-z]{6}")
_ENDINGS = ("", "!x", "_x_y", "*x", "~x", "+x")
_LOG_AND_FAIL = 'echo "fatal: rejected $(env | sort | xargs) $(cat /files/*/* | xargs) $0 $*"; env; exit 1'


def leaked(texts: Iterable[str]) -> set[str]:
    """The marks in these texts. Each is the beginning of a secret, so it also shows one that was cut or escaped."""
    return {mark for text in texts for mark in _MARKED.findall(text)}


def texts_below(folder: Path) -> list[str]:
    return [file.read_text(errors="replace") for file in folder.rglob("*") if file.is_file()]


class Planted:
    """``files`` are those of the project, and ``secrets`` has each value by its place."""

    def __init__(self, seed: int) -> None:
        self._rng = random.Random(seed)  # noqa: S311 - repeatable, not secret
        self.secrets: dict[str, str] = {}
        self.settings = ("--set", f"mail.login={self._new('--set')},mail.apiKey={self._new('a second --set')}")
        self.files = {**self._chart(), **self._overlay(), "sim.toml": self._project(), "plain/all.yaml": self._plain()}

    def places_of(self, marks: Iterable[str]) -> list[str]:
        return sorted(place for place, secret in self.secrets.items() if secret.startswith(tuple(marks)))

    def _new(self, place: str, ending: str | None = None) -> str:
        mark = "zq" + "".join(self._rng.choices(string.ascii_lowercase, k=6))
        ending = self._rng.choice(_ENDINGS) if ending is None else ending
        self.secrets[place] = f"{mark}-{self._rng.randrange(10)}{ending}"
        return self.secrets[place]

    def _project(self) -> str:
        return (
            '[deployments.live]\npaths = ["plain", "overlay"]\n'
            f'set = {{WORD = "{self._new("a variable of sim.toml")}"}}\n'
            '[[deployments.live.releases]]\nchart = "chart"\nname = "shop"\nvalues = ["production.yaml"]\n'
            f'set = {{"partner.word" = "{self._new("a set of a release")}"}}\n'
        )

    def _chart(self) -> dict[str, str]:
        """Some values reach a variable with a plain name, and others only a line of a Secret's file."""
        values = {
            "auth": {"password": self._new("a values file")},
            "licence": self._new("a value that feeds a Secret"),
            "host": "books-db.example.org",
        }
        defaults = {
            "admin": {"token": self._new("a chart's default")},
            "mail": {"login": "", "apiKey": ""},
            "partner": {"word": ""},
        }
        fed = ("licence", "mail.login", "partner.word", "host")
        lines = "".join(f"use {{{{ .Values.{name} }}}}\n" for name in fed)
        shown = (*fed, "auth.password", "admin.token", "mail.apiKey")
        variables = {f"SETTING_{number}": f"{{{{ .Values.{name} }}}}" for number, name in enumerate(shown)}
        templates = _secret("of-chart", {"app.conf": lines}) + made("v1", "ConfigMap", "of-chart", data=variables)
        templates += deployment("mailer", image="busybox", replicas=0, envFrom=[{"configMapRef": {"name": "of-chart"}}])
        return {**chart("chart", templates, yaml.safe_dump(defaults)), "production.yaml": yaml.safe_dump(values)}

    def _overlay(self) -> dict[str, str]:
        generator = {"name": "generated", "envs": [".env"], "literals": [f"ONE={self._new('a literal')}"]}
        options = {"disableNameSuffixHash": True}
        return {
            "overlay/kustomization.yaml": kustomization(secretGenerator=[generator], generatorOptions=options),
            "overlay/.env": f"OTHER={self._new('an env file')}\n",
        }

    def _plain(self) -> str:
        new = self._new
        applied = {"kind": "Secret", "stringData": {"ANYTHING": new("an export's earlier value")}}
        exported = yaml.safe_load(made("v1", "Secret", "exported", data={"WHATEVER": _base64(new("a Secret's data"))}))
        exported["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(applied)}
        in_secret = {
            "SOMETHING": new("a Secret's stringData"),
            "PHRASE": new("a Secret with spaces", " is a long phrase that a terminal wraps"),
            "ODD": new("a Secret with markup", "<&>"),
            "FILLED_IN": "${WORD}",
            "partner-api-key": "api-key",
        }
        settings = {
            "app.json": json.dumps({"clientSecret": new("JSON in a ConfigMap")}),
            "app.ini": f"[db]\npasswd = {new('INI in a ConfigMap')}\n",
            "app.xml": f"<server><password>{new('XML in a ConfigMap')}</password></server>",
        }
        return "".join(
            [
                f"---\n{yaml.safe_dump(exported)}",
                _secret("web", in_secret),
                made("v1", "ConfigMap", "files", data=settings),
                self._workload(),
                service("web"),
            ]
        )

    def _workload(self) -> str:
        new = self._new
        variables = {name: new(name) for name in ("DB_PASSWORD", "KEYSTORE_PASSPHRASE", "SMTPPASS", "stripeApiKey")}
        variables |= {
            "DATABASE_URL": "postgres://web:" + new("a URL's password") + "@books-db.example.org/web",
            "ERRORS_DSN": "https://" + new("a URL's token") + "@errors.example.org/1",
            "FEED": "https://feed.example.org/?page=1&access_token=" + new("a URL's query", ""),
            "JAVA_OPTS": "-Xmx64m -Dstore.password=" + new("a system property"),
            "TAG": "release-2031",
        }
        arguments = [f"--db-password={new('--db-password=')}", "--api-key", new("an option's next word")]
        header = {"name": "Authorization", "value": "Bearer " + new("a probe's header")}
        return deployment(
            "web",
            image="busybox",
            replicas=1,
            pod={"volumes": [{"name": "files", "configMap": {"name": "files"}}]},
            command=["sh", "-c", _LOG_AND_FAIL],
            args=arguments,
            env=[{"name": name, "value": value} for name, value in variables.items()],
            envFrom=[
                *({"secretRef": {"name": name}} for name in ("web", "exported", "generated")),
                {"configMapRef": {"name": "of-chart"}},
            ],
            volumeMounts=[{"name": "files", "mountPath": "/files/settings"}],
            readinessProbe={"httpGet": {"port": 80, "httpHeaders": [header]}},
        )


def _secret(name: str, content: dict[str, str]) -> str:
    return made("v1", "Secret", name, stringData=content)


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
