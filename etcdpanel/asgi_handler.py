"""Django's ASGI handler, adapted for synchronous views and streamed uploads."""

from typing import Any

from asgiref.sync import sync_to_async
from django.core.handlers.asgi import ASGIHandler

from clusters.limits import request_scope
from etcdpanel.streaming import StreamedRequest


class SyncASGIHandler(ASGIHandler):
    """Runs each request in one thread and lets views stream the request body.

    No view is async. Django would still switch between a thread and the event loop at
    every middleware, which costs more than a short response itself.
    """

    request_class = StreamedRequest
    _middleware_chain: Any

    async def handle(self, *arguments: Any, **options: Any) -> None:
        with request_scope():
            await super().handle(*arguments, **options)

    def load_middleware(self, *_: bool, **__: bool) -> None:
        """Load synchronous middleware; a live stream holds no thread either way."""
        super().load_middleware(is_async=False)
        self._middleware_chain = sync_to_async(self._middleware_chain)
