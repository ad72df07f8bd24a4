"""Django's ASGI handler, adapted for synchronous views and streamed uploads."""

import gc
import io
from contextlib import ExitStack
from typing import Any

from asgiref.sync import sync_to_async
from django.core.handlers.asgi import ASGIHandler

from clusters.limits import request_scope
from etcdpanel.admission import admit_early
from etcdpanel.streaming import StreamedRequest

_LARGE_BODY_BYTES = 64 * 1024


class SyncASGIHandler(ASGIHandler):
    """Runs each request in one thread and lets views stream the request body.

    No view is async. Django would still switch between a thread and the event loop at
    every middleware, which costs more than a short response itself.
    """

    request_class = StreamedRequest
    _middleware_chain: Any

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        if scope.get("method") not in {"GET", "HEAD"}:
            await self._serve_with_body(scope, receive, send)
            return
        with ExitStack() as cleanup:
            request, _ = self.create_request(scope, io.BytesIO())
            if request and (refusal := admit_early(request, cleanup)):
                await self.send_response(refusal, send)
            else:
                await super().__call__(scope, receive, send)

    async def _serve_with_body(
        self, scope: dict[str, Any], receive: Any, send: Any
    ) -> None:
        received = 0

        async def count() -> Any:
            nonlocal received
            message = await receive()
            received += len(message.get("body", b""))
            return message

        await super().__call__(scope, count, send)
        if received > _LARGE_BODY_BYTES:
            # A request is in reference cycles with its parsed body. The collector goes
            # by the number of objects, so it would let many large bodies pile up.
            gc.collect(1)

    async def handle(self, *arguments: Any, **options: Any) -> None:
        with request_scope():
            await super().handle(*arguments, **options)

    def load_middleware(self, *_: bool, **__: bool) -> None:
        """Load synchronous middleware; a live stream holds no thread either way."""
        super().load_middleware(is_async=False)
        self._middleware_chain = sync_to_async(self._middleware_chain)
