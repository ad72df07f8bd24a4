"""The snapshot upload page, which streams the file straight to storage."""

from typing import Any, Protocol

from django.core.files.uploadhandler import FileUploadHandler, SkipFile, StopUpload
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.csrf import csrf_exempt, csrf_protect
from django.views.decorators.http import require_http_methods

from clusters import actions
from clusters.actions.backups.upload import Upload
from clusters.actions.policy import authorize_action
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.text import say
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import (
    INVALID,
    get_actor,
    handle_panel_errors,
    is_partial_request,
)


class Receiver(Protocol):
    """What takes the chunks of a file."""

    def write(self, chunk: bytes, /) -> None: ...


class StreamingUploadHandler(FileUploadHandler):
    """Passes each chunk to the upload, so that the file is written only once."""

    def __init__(self, upload: Receiver) -> None:
        super().__init__()
        self.upload = upload
        self.error: PanelError | None = None

    def new_file(self, *args: Any, **kwargs: Any) -> None:
        if self.file_name or args[0] != "file":
            raise SkipFile
        super().new_file(*args, **kwargs)

    def receive_data_chunk(self, raw_data: bytes, start: int) -> None:  # noqa: ARG002
        try:
            self.upload.write(raw_data)
        except PanelError as error:
            self.error = error
            raise StopUpload(connection_reset=True) from error

    def file_complete(self, file_size: int) -> None:
        """Return no file, since Django does not store this upload."""


# The CSRF check reads the body, so it runs only after the upload handler is set.
@csrf_exempt
@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def upload(request: HttpRequest) -> HttpResponse:
    actor = get_actor(request)
    if request.method != "POST":
        authorize_action(actor, actions.upload_snapshot)
        return _render_form(request)
    try:
        size = int(request.META.get("CONTENT_LENGTH") or 0)
        with actions.upload_snapshot(actor, size=size) as pending:
            handler = StreamingUploadHandler(pending)
            request.upload_handlers = [handler]
            return _save_upload(request, handler, pending)
    except SpecError as error:
        return _render_form(request, error)


@csrf_protect
def _save_upload(
    request: HttpRequest, handler: StreamingUploadHandler, pending: Upload
) -> HttpResponse:
    name = text_param(request.POST, "name")
    if handler.error is not None:
        raise handler.error
    if not handler.file_name:
        missing = Problem(field="file", code="file_missing", text=say("Choose a file."))
        raise SpecError([missing])
    accept = request.POST.getlist("accept")
    row = pending.keep(name=name, file=handler.file_name, accept=accept)
    return redirect("snapshot_restore", snapshot_id=row.pk)


def _render_form(request: HttpRequest, error: SpecError | None = None) -> HttpResponse:
    problems = error.problems if error else ()
    context = {
        "notes": {problem.field: translate(problem.text) for problem in problems},
        "name": text_param(request.POST, "name") if error else "",
        "codes": [problem.code for problem in problems],
        "accepted": request.POST.getlist("accept") if error else (),
    }
    template = (
        "snapshots/_upload.html"
        if is_partial_request(request)
        else "snapshots/upload.html"
    )
    return render(request, template, context, status=INVALID if error else 200)
