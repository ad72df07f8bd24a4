"""A download whose source fails is left unfinished, and logged without a traceback."""

import pytest
from asgiref.sync import async_to_sync
from django.http import StreamingHttpResponse

from clusters.core.keyspace.errors import scan_outdated_error
from etcdpanel.asgi_handler import SyncASGIHandler

pytestmark = pytest.mark.quick


def test_a_failed_stream_gets_no_last_message(caplog):
    sent = []

    async def chunks():
        yield b"start"
        raise scan_outdated_error()

    async def send(message):
        sent.append(message)

    response = StreamingHttpResponse(chunks())
    async_to_sync(SyncASGIHandler().send_response)(response, send)
    assert (sent[-1]["body"], sent[-1]["more_body"]) == (b"start", True)
    (entry,) = caplog.records
    assert ("was compacted" in entry.getMessage(), entry.exc_info) == (True, None)
