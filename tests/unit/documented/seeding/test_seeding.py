"""The data of ``sim seed``, and its HTTP client against a server on loopback that returns given answers."""

from __future__ import annotations

import json
import struct
import threading
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import msgspec
import pytest

from sim.documented.seeding.client import ShopClient, check_gateway, checked_url, new_session, served
from sim.documented.seeding.fill import password_of
from sim.documented.seeding.generate import generate
from sim.errors import BadInput, Refused, Unreachable
from sim.services.addresses.postal import normalised_postal_code
from sim.services.auth.api import Register
from sim.services.newsletters.api import TemplateForm
from sim.services.products.api import CategoryDraft, ImageUpload, ProductDraft, StockChange
from sim.services.questions.api import QuestionBody
from sim.services.websites.api import SiteBody
from tests.unit.samples.reserved_ports import reserved_port


def test_same_seed_gives_the_same_shop_and_another_seed_other_skus() -> None:
    assert generate(7, 30) == generate(7, 30)
    ours, theirs = ({product.sku for product in generate(seed, 200).products} for seed in (1, 2))
    assert not ours & theirs


def test_larger_shop_of_a_seed_begins_with_the_products_of_the_smaller() -> None:
    """So that seeding again adds products to a shop."""
    assert generate(3, 100).products[:40] == generate(3, 40).products


def test_product_names_and_skus_are_unique_and_few_are_sold_out() -> None:
    """The first eight products cover all categories."""
    products = generate(1, 2000).products
    assert len({product.sku for product in products}) == len({product.name for product in products}) == 2000
    assert {product.category for product in products[:8]} == {category.slug for category in generate(1, 1).categories}
    assert 0 < sum(product.stock == 0 for product in products) < 200


def test_generated_data_fits_the_request_schemas_of_the_services() -> None:
    shop = generate(5, 50)

    def fits(kind: type, **fields: object) -> None:
        msgspec.convert(fields, kind)

    for category in shop.categories:
        fits(CategoryDraft, slug=category.slug, name=category.name)
    for product in shop.products:
        fits(
            ProductDraft,
            sku=product.sku,
            name=product.name,
            description=product.description,
            category=product.category,
            unit_price_cents=product.unit_price_cents,
        )
        fits(ImageUpload, content_type="image/png", content=product.image)
        if product.stock:
            fits(StockChange, change=product.stock, reason="opening stock")
    for question in shop.questions:
        fits(
            QuestionBody,
            slug=question.slug,
            category=question.category,
            question=question.question,
            answer=question.answer,
            position=question.position,
        )
    for template in shop.templates:
        fits(TemplateForm, subject=template.subject, html=template.html, text=template.text)
    for site in shop.sites:
        fits(
            SiteBody,
            name=site.name,
            locale=site.locale,
            currency="EUR",
            hosts=[site.host],
            settings=dict(site.settings),
        )
    for customer in shop.customers:
        fits(Register, email=customer.email, name=customer.name, password=password_of("secret", customer.email))
        for address in customer.addresses:
            assert normalised_postal_code(address.country, address.postal_code) == address.postal_code


def test_product_image_is_a_valid_png() -> None:
    image = generate(1, 1).products[0].image
    assert image.startswith(b"\x89PNG\r\n\x1a\n")
    at, chunks = 8, {}
    while at < len(image):
        (length,) = struct.unpack(">I", image[at : at + 4])
        kind, data = image[at + 4 : at + 8], image[at + 8 : at + 8 + length]
        assert struct.unpack(">I", image[at + 8 + length : at + 12 + length]) == (zlib.crc32(kind + data),)
        chunks[kind] = data
        at += 12 + length
    width, height = struct.unpack(">II", chunks[b"IHDR"][:8])
    assert len(zlib.decompress(chunks[b"IDAT"])) == height * (1 + 3 * width)


def test_customer_password_depends_on_the_email_and_administrator_password() -> None:
    """So whoever knows the administrator's password can derive it again."""
    assert password_of("a", "x@example.com") == password_of("a", "x@example.com")
    assert len({password_of(secret, email) for secret in "ab" for email in ("x@example.com", "y@example.com")}) == 4


@pytest.mark.parametrize(
    "text", ["", "127.0.0.1:8100", "ftp://host", "http://", "http://u@host", "http://h:99999", "http://h/?q"]
)
def test_invalid_gateway_url_is_bad_input(text: str) -> None:
    with pytest.raises(BadInput):
        checked_url(text)


def test_trailing_slash_of_a_gateway_url_is_removed() -> None:
    assert checked_url(" http://127.0.0.1:8100/ ") == "http://127.0.0.1:8100"
    assert checked_url("https://shop.example/front/") == "https://shop.example/front"


@dataclass
class FakeClock:
    """A clock that advances only when somebody sleeps."""

    now: float = 0.0
    slept: list[float] = field(default_factory=list)

    def now_s(self) -> float:
        return self.now

    def sleep_s(self, seconds: float) -> None:
        self.slept.append(seconds)
        self.now += seconds


@dataclass
class GatewayScript:
    """``answers`` are returned in order, the last one repeatedly; ``seen`` has the requests."""

    answers: list[tuple[int, object, dict[str, str]]]
    url: str = ""
    seen: list[tuple[str, str, dict[str, str]]] = field(default_factory=list)


@contextmanager
def gateway(*answers: tuple[int, object, dict[str, str]]) -> Iterator[GatewayScript]:
    script = GatewayScript(list(answers))

    class Handler(BaseHTTPRequestHandler):
        def _answer(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", "0")))
            script.seen.append((self.command, self.path, dict(self.headers)))
            status, document, headers = script.answers.pop(0) if len(script.answers) > 1 else script.answers[0]
            body = json.dumps(document).encode()
            self.send_response(status)
            for name, value in ({"Content-Type": "application/json"} | headers).items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = _answer  # noqa: N815 - names that http.server calls

        def log_message(self, *_arguments: object) -> None:
            """Log nothing."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        script.url = f"http://127.0.0.1:{server.server_address[1]}"
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True)
        thread.start()
        try:
            yield script
        finally:
            server.shutdown()
            thread.join()


def test_503_and_429_are_retried_as_retry_after_says_with_the_same_idempotency_key() -> None:
    with gateway((503, {}, {"Retry-After": "2"}), (429, {}, {"Retry-After": "1"}), (201, {"a": 1}, {})) as script:
        clock = FakeClock()
        with new_session() as session:
            answer = ShopClient(script.url, session, clock).call("POST", "/api/x", body={})
    assert (answer.status, answer.document) == (201, {"a": 1})
    assert clock.slept == [2.0, 1.0]
    assert len({headers["Idempotency-Key"] for _, _, headers in script.seen}) == 1


def test_gateway_that_keeps_answering_503_is_unreachable_after_30_s() -> None:
    """The error has the gateway's last message."""
    with gateway((503, {"detail": "The database cannot be reached."}, {"Retry-After": "60"})) as script:
        clock = FakeClock()
        with new_session() as session, pytest.raises(Unreachable, match="The database cannot be reached"):
            ShopClient(script.url, session, clock).call("GET", "/api/x")
    assert 20 <= clock.now <= 30


def test_403_is_raised_without_a_retry() -> None:
    with gateway((403, {"detail": "Not yours."}, {})) as script:
        clock = FakeClock()
        with new_session() as session, pytest.raises(Refused, match="Not yours"):
            ShopClient(script.url, session, clock).call("GET", "/api/x")
    assert clock.slept == []


def test_client_that_signed_in_sends_its_token_and_a_wrong_password_gives_none() -> None:
    with gateway((200, {"access_token": "t0k"}, {}), (200, {}, {}), (401, {}, {})) as script, new_session() as session:
        anonymous = ShopClient(script.url, session, FakeClock())
        user = anonymous.signed_in("a@example.com", "right")
        assert user is not None
        user.call("GET", "/api/x")
        assert script.seen[1][2]["Authorization"] == "Bearer t0k"
        assert anonymous.signed_in("a@example.com", "wrong") is None


def test_url_without_a_gateway_of_this_shop_is_bad_input() -> None:
    """First another server listens there, then none."""
    with gateway((404, {}, {})) as script, pytest.raises(BadInput, match="not as this shop's gateway"):
        check_gateway(script.url)
    with reserved_port() as port, pytest.raises(BadInput, match="No gateway answers"):
        check_gateway(f"http://127.0.0.1:{port}")


def test_service_exists_unless_the_gateway_answers_its_ping_with_404() -> None:
    """A 503 or 401 comes from a service that is down or requires a token."""
    refused = {"trace_id": "0" * 32}
    with gateway((404, refused, {}), (503, {}, {}), (401, {}, {}), (200, {}, {})) as script, new_session() as session:
        client = ShopClient(script.url, session, FakeClock())
        assert served(client, ["questions", "auth", "sav", "orders"]) == {"auth", "sav", "orders"}
        assert next(path for _, path, _ in script.seen) == "/api/questions/ping"
    with gateway((404, refused, {})) as script:
        check_gateway(script.url)
