"""Translates headers between a browser that knows only loopback addresses, and an application that knows its hosts.

Pure.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import SplitResult, urlsplit

from multidict import CIMultiDict, MultiMapping

from sim.cluster.ports.route_table import RouteTable
from sim.manifests.discover.connections.route_rules import HeaderChanges, RouteRule
from sim.topology.plan.model import LOOPBACK

_OF_ONE_HOP = (
    *("Connection", "Keep-Alive", "Proxy-Connection", "Proxy-Authenticate", "Proxy-Authorization"),
    *("TE", "Trailer", "Transfer-Encoding", "Upgrade", "Expect"),
)
_COOKIE_DOMAIN = re.compile(r";\s*domain=[^;]*", re.IGNORECASE)
_COOKIE_SECURE = re.compile(r";\s*secure\s*(?=;|$)", re.IGNORECASE)
_NEEDS_SECURE = re.compile(r"^__(?:Secure|Host)-|;\s*(?:samesite=none|partitioned)", re.IGNORECASE)


def is_local(host: str) -> bool:
    return host in {LOOPBACK, "localhost"} or host.endswith(".localhost")


@dataclass(frozen=True, slots=True, kw_only=True)
class Translation:
    """For one request. ``dialled``: its own Host header. ``host``: the public one that it stands for.

    ``tables``: those of all public hosts, by their ports on loopback.
    """

    rule: RouteRule
    dialled: str
    host: str
    tables: Mapping[int, RouteTable]

    @property
    def _scheme(self) -> str:
        return "https" if self.rule.is_https and self.host != self.dialled else "http"

    def of_request(self, headers: MultiMapping[str]) -> CIMultiDict[str]:
        """Returns them as the ingress controller would send them."""
        sent = _end_to_end(headers)
        sent["Host"] = self.rule.upstream_host or self.host
        sent["X-Forwarded-Host"] = self.host
        sent["X-Forwarded-Proto"] = self._scheme
        sent["X-Forwarded-For"] = sent["X-Real-IP"] = LOOPBACK
        for name in ("Origin", "Referer"):
            if name in sent:
                sent[name] = self._public_url(sent[name])
        _change(sent, self.rule.request_headers)
        return sent

    def of_response(self, headers: MultiMapping[str]) -> CIMultiDict[str]:
        """Returns them so that redirects stay on this machine, and the browser keeps the cookies."""
        sent = _end_to_end(headers)
        _change(sent, self.rule.response_headers)
        for name in ("Location", "Access-Control-Allow-Origin"):
            if name in sent:
                sent[name] = self.local_url(sent[name])
        for cookie in sent.popall("Set-Cookie", ()):
            sent.add("Set-Cookie", _for_loopback(cookie))
        return sent

    def local_url(self, url: str) -> str:
        """One that has no host of the stack stays as it is."""
        parts = _parts_of(url)
        if parts.scheme not in {"", "http", "https"} or not parts.hostname or is_local(parts.hostname):
            return url
        if parts.hostname in {self.host, self.rule.upstream_host}:
            return parts._replace(scheme="http", netloc=self.dialled).geturl()
        for port, table in self.tables.items():
            if parts.hostname == table.usual_host:
                return parts._replace(scheme="http", netloc=f"{self._local_name}:{port}").geturl()
        return url

    @property
    def _local_name(self) -> str:
        """A browser keeps the cookies of localhost apart from those of its address."""
        name = self.dialled.partition(":")[0]
        return name if is_local(name) else LOOPBACK

    def _public_url(self, url: str) -> str:
        parts = _parts_of(url)
        if parts.netloc == self.dialled:
            return parts._replace(scheme=self._scheme, netloc=self.host).geturl()
        for port, table in self.tables.items():
            if table.host and parts.netloc == f"{self._local_name}:{port}":
                scheme = "https" if any(rule.is_https for rule in table.rules) else "http"
                return parts._replace(scheme=scheme, netloc=table.usual_host).geturl()
        return url


def _parts_of(url: str) -> SplitResult:
    try:
        return urlsplit(url)
    except ValueError:
        return urlsplit("")


def _end_to_end(headers: MultiMapping[str]) -> CIMultiDict[str]:
    kept = CIMultiDict(headers)
    for name in (*_OF_ONE_HOP, *headers.get("Connection", "").split(",")):
        kept.popall(name.strip(), None)
    return kept


def _change(headers: CIMultiDict[str], changes: HeaderChanges) -> None:
    headers.update(changes.replaced)
    headers.extend(changes.added)
    for name in changes.removed:
        headers.popall(name, None)


def _for_loopback(cookie: str) -> str:
    """Not every client sends a Secure cookie to loopback, but browsers reject some cookies without that attribute."""
    cookie = _COOKIE_DOMAIN.sub("", cookie)
    return cookie if _NEEDS_SECURE.search(cookie) else _COOKIE_SECURE.sub("", cookie)
