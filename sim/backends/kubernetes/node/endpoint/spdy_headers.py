"""SPDY/3's header blocks: name-value pairs, compressed by zlib with a dictionary that the protocol defines.

Source: SPDY Protocol, draft 3.1, section 2.6.10.
"""

from __future__ import annotations

import io
import zlib
from collections.abc import Mapping

_WORDS = (
    "options,head,post,put,delete,trace,accept,accept-charset,accept-encoding,accept-language,accept-ranges,age,allow,"
    "authorization,cache-control,connection,content-base,content-encoding,content-language,content-length,"
    "content-location,content-md5,content-range,content-type,date,etag,expect,expires,from,host,if-match,"
    "if-modified-since,if-none-match,if-range,if-unmodified-since,last-modified,location,max-forwards,pragma,"
    "proxy-authenticate,proxy-authorization,range,referer,retry-after,server,te,trailer,transfer-encoding,upgrade,"
    "user-agent,vary,via,warning,www-authenticate,method,get,status,200 OK,version,HTTP/1.1,url,public,set-cookie,"
    "keep-alive,origin"
)
_TEXT = (
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505"
    "203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized"
    "403 Forbidden404 Not Found500 Internal Server Error501 Not Implemented503 Service Unavailable"
    "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT"
    "chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,"
    "text/javascript,publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0."
)


def _with_length(text: str) -> bytes:
    return len(text.encode()).to_bytes(4) + text.encode()


DICTIONARY = b"".join(_with_length(word) for word in _WORDS.split(",")) + _TEXT.encode()


class HeaderCodec:
    """One for each connection: all blocks of one direction are parts of one zlib stream."""

    def __init__(self) -> None:
        self._deflate = zlib.compressobj(zdict=DICTIONARY)
        self._inflate = zlib.decompressobj(zdict=DICTIONARY)

    def encode(self, headers: Mapping[str, str]) -> bytes:
        pairs = b"".join(_with_length(name) + _with_length(value) for name, value in headers.items())
        return self._deflate.compress(len(headers).to_bytes(4) + pairs) + self._deflate.flush(zlib.Z_SYNC_FLUSH)

    def decode(self, block: bytes) -> dict[str, str]:
        plain = io.BytesIO(self._inflate.decompress(block))

        def text() -> str:
            return plain.read(int.from_bytes(plain.read(4))).decode()

        return {text(): text() for _ in range(int.from_bytes(plain.read(4)))}
