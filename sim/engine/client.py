"""A client of the engine in which Docker's settings for pulling and logging in affect only pulls and builds."""

from __future__ import annotations

from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import docker
from docker.auth import AuthConfig, encode_header
from docker.credentials.errors import StoreError
from docker.errors import DockerException
from requests.adapters import BaseAdapter

from sim.engine.images.processor import note_engine_processor
from sim.engine.transport import adapter_for

UNREADABLE_LOGIN = (DockerException, StoreError, OSError, ValueError, TypeError, AttributeError)


class EngineClient(docker.DockerClient):  # type: ignore[misc]
    def __init__(self, url: str, certificates: Path | None, version: str, timeout_s: float) -> None:
        self.api = _Api(url, adapter_for(url, certificates), version=version, timeout=timeout_s)


class _Api(docker.APIClient):  # type: ignore[misc]
    def __init__(self, url: str, adapter: BaseAdapter | None, **options: Any) -> None:
        self._own_adapter = adapter
        super().__init__(base_url="unix://engine" if adapter else url, **options)

    def mount(self, prefix: str, adapter: BaseAdapter) -> None:
        """docker-py takes no adapter, and asks for the version as soon as it has mounted its own."""
        super().mount(prefix, self._own_adapter if self._own_adapter and prefix == "http+docker://" else adapter)

    @property
    def _general_configs(self) -> dict[str, Any]:
        return self._settings

    @_general_configs.setter
    def _general_configs(self, found: Any) -> None:
        """Docker's config.json without the logins that cannot be read: docker-py would refuse to connect."""
        settings = dict(found) if isinstance(found, dict) else {}
        logins = settings.get("auths")
        readable = {k: v for k, v in logins.items() if _is_readable(k, v)} if isinstance(logins, dict) else {}
        self._settings = settings and settings | {"auths": readable}

    def version(self, *arguments: Any, **keywords: Any) -> Any:
        """docker-py asks for it when it connects."""
        found = super().version(*arguments, **keywords)
        note_engine_processor(found.get("Arch", ""))
        return found

    def merge_environment_settings(self, *arguments: Any, **keywords: Any) -> Any:
        """``HTTP_PROXY`` is for the internet, and a proxy cannot reach an engine on this machine's loopback."""
        settings = super().merge_environment_settings(*arguments, **keywords)
        local = urlsplit(self.base_url).hostname in {"localhost", "127.0.0.1", "::1"}
        return settings | {"proxies": {}} if local else settings

    def create_container(self, *arguments: Any, **keywords: Any) -> Any:
        """Without the proxies of config.json: a server would send them its calls to other servers."""
        return super().create_container(*arguments, **keywords | {"use_config_proxy": False})

    def _set_auth_headers(self, headers: dict[str, Any]) -> None:
        """A build asks every credential helper, and most builds pull nothing: a broken helper does not stop it."""
        try:
            super()._set_auth_headers(headers)
        except UNREADABLE_LOGIN:
            if stored := self._auth_configs.auths:
                headers["X-Registry-Config"] = encode_header(stored)


def _is_readable(registry: str, login: object) -> bool:
    try:
        AuthConfig.parse_auth({registry: login}, raise_on_error=True)
    except UNREADABLE_LOGIN:
        return False
    return True
