"""Base view for downloads of a history as CSV or JSON Lines."""

from collections.abc import Iterator

from django.http import StreamingHttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse

from clusters.actions.table_export import MEDIA_TYPES
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView
from clusters.api.streaming import DOWNLOADS, iterate_in_thread, stream_response
from clusters.api.views.import_export import FileRenderer, JsonOrFile
from clusters.connection_limit import current_client

EXPORT_RESPONSES = {
    (200, media_type): OpenApiResponse(OpenApiTypes.STR, "Newest entry first.")
    for media_type in MEDIA_TYPES.values()
}


class TableExportView(ApiView):
    """Streams rows that its subclass has limited to the token's clusters."""

    token_scope = TokenScope.FILTERED
    renderer_classes = (*ApiView.renderer_classes, FileRenderer)
    content_negotiation_class = JsonOrFile

    def download(
        self, chunks: Iterator[str], stem: str, format_name: str
    ) -> StreamingHttpResponse:
        name = f"{stem}.{format_name}"
        return stream_response(
            DOWNLOADS.acquire(self.request.user.pk),
            iterate_in_thread(chunks, current_client()),
            content_type=f"{MEDIA_TYPES[format_name]}; charset=utf-8",
            headers={"Content-Disposition": f'attachment; filename="{name}"'},
        )
