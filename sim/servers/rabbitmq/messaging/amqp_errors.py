"""Maps pika's errors to sim's: Refused where the broker answered with a code, else Unreachable."""

from __future__ import annotations

from typing import Any

import pika
from pika.exceptions import AMQPError, ChannelClosedByBroker, ConnectionClosedByBroker

from sim.errors import Refused, Unreachable

_AUTHENTICATION_REFUSED = "403"
_VHOST_REFUSED = "530"


def as_error(name: str, error: BaseException) -> Refused | Unreachable:
    cause = _cause(error)
    if isinstance(cause, ConnectionClosedByBroker | ChannelClosedByBroker):
        code, text = str(cause.reply_code), text_of(cause.reply_text)
        # CONNECTION_FORCED: an operator or a shutdown closed the connection; the request was not refused
        if code != "320":
            return Refused(f"{name} refused ({code}).", code, evidence=text)
    if isinstance(error, pika.exceptions.ProbableAuthenticationError):
        return Refused(f"{name} refused the login.", _AUTHENTICATION_REFUSED, evidence=_reason(error))
    if isinstance(error, pika.exceptions.ProbableAccessDeniedError):
        return Refused(f"{name} refused the virtual host.", _VHOST_REFUSED, evidence=_reason(error))
    return Unreachable(f"{name} gave no answer over AMQP.", evidence=_reason(error))


def _cause(error: BaseException) -> BaseException:
    """The broker's own error, without pika's wrappers."""
    for argument in error.args:
        if isinstance(argument, BaseException):
            return _cause(argument)
    return error


def _reason(error: BaseException) -> str:
    cause = _cause(error)
    if isinstance(cause, AMQPError) and cause.args:
        return " ".join(text_of(argument) for argument in cause.args)
    return f"{type(cause).__name__} {cause}".strip()


def text_of(value: Any) -> str:
    return value.decode("utf-8", "replace") if isinstance(value, bytes) else str(value)
