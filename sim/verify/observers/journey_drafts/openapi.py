"""Drafts a journey from an OpenAPI 3 or Swagger 2 document. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any
from urllib.parse import urlencode

from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, mapping
from sim.verify.events.journey_drafts import TO_FILL_IN, DraftRequest, JourneyDraft
from sim.verify.observers.journey_drafts import words
from sim.verify.observers.journey_drafts.schemas import Schema, Schemas, is_file

_MAX_OPERATIONS = 300
_ORIGIN = re.compile(r"^(?:\w+:)?//[^/]*")
_ONE_PARAMETER = re.compile(r"/\{([^{}/]+)\}/?")
_TOKEN = re.compile(r"(?:access_?)?token|access|jwt", re.IGNORECASE)
_FOR_ADMINISTRATORS = re.compile(r"admin|internal|hook|oauth|config|setting|key", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class _Operation:
    """A POST. ``body`` is the schema of its JSON, or of its form. ``answer`` is that of its success."""

    path: str
    spec: Schema
    parameters: tuple[Schema, ...]
    body: Schema
    is_form: bool
    answer: Schema


def is_openapi(document: Plain) -> bool:
    return bool((at(document, "openapi") or at(document, "swagger")) and mapping(at(document, "paths")))


def draft_from_openapi(document: Schema, origin: str, page: str) -> JourneyDraft | None:
    """A journey for its most likely write; None if no POST accepts an id. ``origin`` is the Service's URL."""
    return _Api(Schemas(document), origin).draft(page)


@dataclass(frozen=True, slots=True)
class _Api:
    schemas: Schemas
    origin: str

    @property
    def _paths(self) -> Mapping[str, Plain]:
        return mapping(self.schemas.document.get("paths"))

    def draft(self, page: str) -> JourneyDraft | None:
        operations = list(self._posts())
        login = min(filter(self._is_login, operations), key=lambda operation: len(operation.path), default=None)
        for operation in sorted(filter(_may_store, operations), key=self._rank, reverse=True):
            if write := self._write(operation):
                setup, headers = self._authentication(operation, login)
                read_url = self._read_url(operation, write)
                return JourneyDraft(
                    name=words.name_after(operation.path),
                    page=page,
                    setup=setup,
                    write=(replace(write, headers={**write.headers, **headers}),),
                    read=DraftRequest(url=read_url, headers=headers) if read_url else None,
                )
        return None

    def _posts(self) -> Iterator[_Operation]:
        """Those without a parameter in their path, which would name something that has to exist."""
        paths = [path for path, item in self._paths.items() if at(item, "post") and "{" not in path]
        for path in paths[:_MAX_OPERATIONS]:
            spec = mapping(at(self._paths[path], "post"))
            given = (*entries(at(self._paths[path], "parameters")), *entries(spec.get("parameters")))
            parameters = tuple(map(self.schemas.follow, given))
            body, is_form = self._body(spec, parameters)
            yield _Operation(path, spec, parameters, body, is_form, self._answer(spec))

    def _body(self, spec: Schema, parameters: tuple[Schema, ...]) -> tuple[Schema, bool]:
        """Its schema, and whether it is a form. Swagger 2 has either among the parameters."""
        content = mapping(self.schemas.follow(spec.get("requestBody")).get("content"))
        for word in ("json", "form"):
            for media_type in (media_type for media_type in content if word in media_type):
                return self.schemas.resolve(at(content[media_type], "schema")), word == "form"
        for parameter in (parameter for parameter in parameters if parameter.get("in") == "body"):
            return self.schemas.resolve(parameter.get("schema")), False
        fields = {str(field.get("name")): dict(field) for field in parameters if field.get("in") == "formData"}
        required: list[Plain] = [name for name, field in fields.items() if field.get("required")]
        return {"type": "object", "properties": dict(fields), "required": required}, True

    def _answer(self, spec: Schema) -> Schema:
        successes = (response for status, response in mapping(spec.get("responses")).items() if status.startswith("2"))
        response = self.schemas.follow(next(successes, None))
        in_json = (at(media, "schema") for name, media in mapping(response.get("content")).items() if "json" in name)
        return self.schemas.resolve(next(in_json, response.get("schema")))

    def _is_login(self, operation: _Operation) -> bool:
        has_password = any(map(words.PASSWORD.search, self.schemas.fields(operation.body)))
        return has_password and bool(words.LOGIN.search(operation.path))

    def _rank(self, operation: _Operation) -> tuple[bool, int, bool, bool, int]:
        return (
            not _FOR_ADMINISTRATORS.search(operation.path),
            words.rank_path(operation.path),
            "201" in mapping(operation.spec.get("responses")),
            bool(self._item_parameter(operation)),
            -len(operation.path),
        )

    def _write(self, operation: _Operation) -> DraftRequest | None:
        fields = self.schemas.fields(operation.body)
        files = [name for name, schema in fields.items() if operation.is_form and is_file(schema)][:1]
        body = self.schemas.body_with_id(operation.body)
        if body is None and not files:
            return None
        request = self._request(operation, self.schemas.example(operation.body) if body is None else body)
        form = {name: value for name, value in request.form.items() if name not in files}
        return replace(request, form=form, files=dict.fromkeys(files, words.UPLOAD))

    def _request(self, operation: _Operation, body: Any) -> DraftRequest:
        """With its required parameters. A key that makes it idempotent must differ from write to write."""
        values: dict[str, dict[str, str]] = {"query": {}, "header": {}}
        for parameter in operation.parameters:
            name, place = str(parameter.get("name")), str(parameter.get("in"))
            if parameter.get("required") and place in values:
                value = self.schemas.example(self.schemas.resolve(parameter.get("schema") or dict(parameter)), name)
                values[place][name] = words.ID if "idempotency" in name.lower() else _as_text(value)
        query = urlencode(values["query"], errors="replace")
        url = self._url(operation.path) + (f"?{query}" if query else "")
        if operation.is_form:
            form = {name: _as_text(value) for name, value in mapping(body).items()}
            return DraftRequest(url=url, headers=values["header"], form=form)
        return DraftRequest(url=url, headers=values["header"], json=body)

    def _url(self, path: str) -> str:
        """Of the document's server only the path counts: the request goes to the Service."""
        document = self.schemas.document
        server = next(iter(entries(document.get("servers"))), None)
        base = _ORIGIN.sub("", str(at(server, "url") or document.get("basePath") or ""))
        parts = ("" if "{" in base else base.strip("./"), path.lstrip("/"))
        return f"{self.origin}/{words.quote_target('/'.join(filter(None, parts)))}"

    def _item_parameter(self, operation: _Operation) -> str:
        """The name of the parameter in a GET of ``PATH/{parameter}``; empty if there is none."""
        prefix = operation.path.rstrip("/")
        below = (path for path, item in self._paths.items() if path.startswith(prefix) and at(item, "get"))
        return next((match[1] for path in below if (match := _ONE_PARAMETER.fullmatch(path, len(prefix)))), "")

    def _read_url(self, operation: _Operation, write: DraftRequest) -> str:
        """Empty unless one item can be read. A list may be cut off after a page, which would look like a loss."""
        parameter = self._item_parameter(operation)
        answered = self.schemas.fields(operation.answer)
        if mapping(write.json).get(parameter) == words.ID:
            key = words.ID
        else:
            key = next((words.from_answer(name) for name in (parameter, "id") if name in answered), "")
        return f"{self._url(operation.path).rstrip('/')}/{key}" if parameter and key else ""

    def _authentication(
        self, operation: _Operation, login: _Operation | None
    ) -> tuple[tuple[DraftRequest, ...], dict[str, str]]:
        """The setup and the headers that the operation requires."""
        document = self.schemas.document
        options = entries(operation.spec.get("security", document.get("security")))
        if not options or not all(options):  # an empty option allows anonymous requests
            return (), {}
        defined = mapping(at(document, "components", "securitySchemes") or document.get("securityDefinitions"))
        scheme = self.schemas.follow(defined.get(next(iter(mapping(options[0])), "")))
        if str(scheme.get("scheme") or scheme.get("type")).lower() == "basic":
            return (), {"Authorization": f"Basic {TO_FILL_IN}"}
        if scheme.get("type") == "apiKey" and scheme.get("in") == "header":
            return (), {str(scheme.get("name")): TO_FILL_IN}
        if login is None:
            return (), {"Authorization": f"Bearer {TO_FILL_IN}"}
        names = mapping(self.schemas.example(login.body)) or self.schemas.fields(login.body)
        token = next(filter(_TOKEN.fullmatch, self.schemas.fields(login.answer)), "access_token")
        headers = {} if scheme.get("in") == "cookie" else {"Authorization": f"Bearer {words.from_answer(token)}"}
        return (self._request(login, dict.fromkeys(names, TO_FILL_IN)),), headers


def _may_store(operation: _Operation) -> bool:
    is_about_sessions = words.LOGIN.search(operation.path)
    return not (is_about_sessions or words.NO_WRITE.search(operation.path) or operation.spec.get("deprecated"))


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)
