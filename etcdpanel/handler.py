"""How Django answers a request that came through ASGI."""

from typing import Any

from asgiref.sync import sync_to_async
from django.core.handlers.asgi import ASGIHandler

from etcdpanel.streaming import StreamedRequest


class SyncASGIHandler(ASGIHandler):
    """Django, with each request in one thread, and bodies that views read themselves.

    No view here is async. Django would still pass every request from a thread to the
    loop and back at each middleware, which costs more than a short answer itself.
    """

    request_class = StreamedRequest
    _middleware_chain: Any

    def load_middleware(self, *_: bool, **__: bool) -> None:
        """Django asks for async ones; a live stream holds no thread either way."""
        super().load_middleware(is_async=False)
        self._middleware_chain = sync_to_async(self._middleware_chain)
