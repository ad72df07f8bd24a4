"""The pages that stage a file or a copy of keys, preview it, and start the import."""

from dataclasses import asdict, replace
from typing import Any
from urllib.parse import urlencode

from django.contrib import messages
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.urls import reverse
from django.utils.translation import gettext
from django.views.decorators.cache import never_cache
from django.views.decorators.csrf import csrf_exempt, csrf_protect
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.keyspace import staging
from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.actions.policy import authorize_action
from clusters.core.backups.key_import import MAX_FILE_BYTES, ImportOptions
from clusters.core.backups.key_restore import LEASED_TARGETS
from clusters.core.errors import NotFoundError, PanelError
from clusters.core.keyspace.import_formats import ReadOptions
from clusters.core.keyspace.parameters import check_query_encoding, field_error
from clusters.core.text import say
from clusters.queries.texts import translate
from clusters.web.backups.upload import StreamingUploadHandler
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.forms import authorize_writes, render_form
from clusters.web.keyspace.links import key_url, parent_prefix, prefix_url
from clusters.web.keyspace.parameters import number_param
from clusters.web.parameters import text_param
from clusters.web.responses import get_actor

_MAX_CLUSTERS = 200
_FLAGS = ("remove_prefix", "keep_existing", "include_leased", "rename")


# The CSRF check reads the body, so it runs only after the upload handler is set.
@csrf_exempt
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def upload(request: HttpRequest, name: str) -> HttpResponse:
    authorize_writes(request, name)
    context = {"back": prefix_url(name), "max_bytes": MAX_FILE_BYTES}
    if request.method != "POST":
        return render_form(request, name, "keys/import.html", context)
    try:
        size = int(request.META.get("CONTENT_LENGTH") or 0)
        with staging.receive_keys(get_actor(request), name, size=size) as incoming:
            handler = StreamingUploadHandler(incoming)
            request.upload_handlers = [handler]
            return _stage_upload(request, name, handler, incoming)
    except PanelError as error:
        return render_form(request, name, "keys/import.html", context, error)


@csrf_protect
def _stage_upload(
    request: HttpRequest,
    name: str,
    handler: StreamingUploadHandler,
    incoming: staging.IncomingKeys,
) -> HttpResponse:
    request.POST.dict()  # reads the body, unless the CSRF check has
    if handler.error is not None:
        raise handler.error
    if not handler.file_name:
        raise field_error("file", "file_missing", say("Choose a file."))
    file_id = incoming.stage(options=ReadOptions.select(request.POST))
    return redirect("key_import_preview", name, file_id)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def copy(request: HttpRequest, name: str) -> HttpResponse:
    """Copy the `key` or the `prefix` of the URL. Its cluster may be read-only."""
    actor, key = get_actor(request), request.GET.get("key", "")
    authorize_action(actor, import_keys)
    check_query_encoding(request.META.get("QUERY_STRING", ""))
    prefix = key or request.GET.get("prefix", "")
    options = _parse_options(request.POST, prefix)
    target = text_param(request.POST, "cluster") or queries.cluster_row(name).name
    failure = None
    if request.method == "POST":
        options = replace(options, include_leased=options.rename)
        try:
            file_id = staging.stage_copy(actor, name, target, prefix, is_key=bool(key))
        except PanelError as error:
            failure = error
        else:
            url = reverse("key_import_preview", args=[target, file_id])
            return redirect(f"{url}?{_to_query(options)}")
    context = {
        "key": key,
        "options": options,
        "target": target,
        "clusters": queries.cluster_list(limit=_MAX_CLUSTERS)[0],
        "back": key_url(name, key) if key else prefix_url(name, prefix),
    }
    return render_form(request, name, "keys/copy.html", context, failure)


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def preview(request: HttpRequest, name: str, file_id: str) -> HttpResponse:
    """Show what the options of the URL would do, and start only that on POST."""
    authorize_writes(request, name)
    options, failure = _parse_options(request.GET), None
    if request.method == "POST":
        try:
            return _submit(request, name, file_id, options)
        except PanelError as error:
            failure = error
    context: dict[str, Any] = {"back": prefix_url(name)}
    try:
        context["is_copy"] = staging.is_copy(get_actor(request), name, file_id)
        found = preview_import(get_actor(request), name, file_id, options)
    except NotFoundError:
        raise
    except PanelError as error:
        failure = error
    else:
        if not request.GET:  # offer the file's folder for replacement
            options = replace(options, prefix=parent_prefix(f"{found.prefix}_"))
        problems = [
            (x, translate(x.text), x.needs_acceptance or x.code == LEASED_TARGETS)
            for x in found.problems
        ]
        context["rows"] = [(x, translate(x.describe_action())) for x in found.keys]
        context["has_new_names"] = len(set(options.prefixes)) > 1
        is_refused = not all(each.can_accept for each in found.problems)
        context |= {"found": found, "problems": problems, "is_refused": is_refused}
        context["format"] = translate(found.describe_format())
    context |= {"options": options, "query": _to_query(options)}
    return render_form(request, name, "keys/import_preview.html", context, failure)


def _submit(
    request: HttpRequest, name: str, file_id: str, shown: ImportOptions
) -> HttpResponse:
    actor, data = get_actor(request), request.POST
    if data.get("intent") == "discard":
        staging.discard_file(actor, name, file_id)
        return redirect(prefix_url(name))
    options = _parse_options(data, shown=shown)
    if options != shown or data.get("intent") != "import":
        if data.get("intent") == "import":
            text = gettext(
                "Nothing was written, because you changed the fields. Check the new "
                "preview."
            )
            messages.warning(request, text)
        return redirect(f"{request.path}?{_to_query(options)}")
    operation = import_keys(
        actor,
        name,
        file_id,
        options,
        revision=number_param(data, "revision"),
        cluster_id=data.get("cluster_id", ""),
        accept=data.getlist("accept"),
    )
    return redirect("operation", operation_id=operation.pk)


def _parse_options(
    values: QueryDict, prefix: str | None = None, shown: ImportOptions | None = None
) -> ImportOptions:
    """Leave out a new prefix that keeps the names: it must not outlast its prefix."""
    options = ImportOptions(
        prefix=values.get("prefix", "") if prefix is None else prefix,
        new_prefix=values.get("new_prefix"),
        **{flag: flag in values for flag in _FLAGS},
    )
    if shown and options.prefix != shown.prefix:
        options = options.keep_names_of(shown)
    keeps_names = options.new_prefix in {"", options.prefix}
    return replace(options, new_prefix=None) if keeps_names else options


def _to_query(options: ImportOptions) -> str:
    given = asdict(options).items()
    return urlencode({name: x for name, x in given if x not in {None, False}})
