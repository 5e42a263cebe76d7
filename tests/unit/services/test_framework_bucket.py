"""The services' bucket client, against a store that answers but cannot serve."""

from __future__ import annotations

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from random import Random

import pytest

from sim.services.contract.problem import Problem
from sim.services.framework.bucket import S3Bucket
from sim.services.framework.settings import BucketSettings


class _NodeWithoutQuorum(BaseHTTPRequestHandler):
    def do_HEAD(self) -> None:
        self.send_error(503)


def test_server_error_without_an_s3_error_code_means_unavailable() -> None:
    """An answer to HEAD has no body, and so no code. A node of a cluster answers so while it starts."""
    with HTTPServer(("127.0.0.1", 0), _NodeWithoutQuorum) as node:
        threading.Thread(target=node.handle_request, daemon=True).start()
        url = f"http://127.0.0.1:{node.server_port}"
        settings = BucketSettings(url, url, "user", "secret", "products", "us-east-1")
        bucket = S3Bucket(settings, connections=1, log=lambda *_, **__: None, random=Random(1))  # noqa: S311
        bucket.dependency.up = True
        with pytest.raises(Problem) as problem:
            bucket.size_bytes("image.png")
    assert problem.value.status == 503
