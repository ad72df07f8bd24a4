"""The forms that create and edit a key by compare-and-swap."""

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.template.defaultfilters import filesizeformat
from django.utils.http import MAX_URL_REDIRECT_LENGTH
from django.utils.translation import gettext, gettext_lazy
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables
from django.views.decorators.http import require_http_methods

from clusters.actions.keyspace.values import read_value
from clusters.actions.keyspace.writes import put_key
from clusters.core.errors import ConflictError, PanelError, SpecError
from clusters.core.keyspace.diff import diff_values
from clusters.core.keyspace.formats import as_text, detect_syntax
from clusters.core.keyspace.limits import MAX_VALUE_BYTES
from clusters.core.keyspace.parameters import field_error
from clusters.core.keyspace.results import KeyValue
from clusters.core.quantities import SECOND, parse_duration
from clusters.core.text import say
from clusters.queries.texts import translate
from clusters.web.keyspace.draft import Draft, Encoding
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.forms import authorize_writes, render_form
from clusters.web.keyspace.key_page import read_if_exists
from clusters.web.keyspace.links import key_url, prefix_url
from clusters.web.keyspace.parameters import number_param
from clusters.web.parameters import choice_param, text_param
from clusters.web.responses import get_actor

_ENCODINGS = (
    (Encoding.LF, gettext_lazy("Text, with LF line endings")),
    (Encoding.CRLF, gettext_lazy("Text, with CRLF line endings")),
    (Encoding.HEX, gettext_lazy("Bytes, entered as hexadecimal digits")),
)


@dataclass(frozen=True, slots=True)
class _Base:
    """The version that a form replaces, as read at `revision`; all empty for none."""

    mod_revision: int = 0
    revision: int = 0
    lease: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class _Form:
    """The state of the form."""

    key: str
    draft: Draft
    base: _Base = _Base()
    is_new: bool = False


@sensitive_variables()
@sensitive_post_parameters("value")
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def create(request: HttpRequest, name: str) -> HttpResponse:
    authorize_writes(request, name)
    if request.method == "POST":
        key, draft = request.POST.get("key", ""), _posted_draft(request)
        return _save(request, name, _Form(key=key, draft=draft, is_new=True))
    prefix = request.GET.get("prefix", "")
    return _render(request, name, _Form(key=prefix, draft=Draft(), is_new=True))


@sensitive_variables()
@sensitive_post_parameters("value")
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def edit(request: HttpRequest, name: str) -> HttpResponse:
    """Edit the current value, or start from the value at the revision `from`."""
    authorize_writes(request, name)
    key = request.GET.get("key", "")
    if revision := number_param(request.POST, "put_back"):  # only if it is still absent
        value = read_value(get_actor(request), name, key, revision=revision).value
        form = _Form(key=key, draft=Draft.from_value(value))
        return _save(request, name, form, value)
    if request.method == "POST":
        base = _Base(
            number_param(request.POST, "mod_revision"),
            number_param(request.POST, "revision"),
            text_param(request.POST, "lease"),
        )
        form = _Form(key=key, draft=_posted_draft(request), base=base)
        return _save(request, name, form)
    if not key:
        return redirect(prefix_url(name))
    actor, revision = get_actor(request), number_param(request.GET, "from")
    start = read_value(actor, name, key, revision=revision)
    current = read_if_exists(actor, name, key) if revision else start
    form = _Form(key=key, draft=Draft.from_value(start.value), base=_to_base(current))
    return _render(request, name, form, stored=current)


def _posted_draft(request: HttpRequest) -> Draft:
    """Return the text, which the page's script sends as a file because of its size."""
    sent = request.FILES.get("value")
    text = sent.read().decode(errors="replace") if sent else request.POST.get("value")
    encoding = choice_param(request.POST, "encoding", Encoding) or Encoding.LF
    return Draft(text or "", Encoding(encoding))


@sensitive_variables()
def _save(
    request: HttpRequest, name: str, form: _Form, value: bytes = b""
) -> HttpResponse:
    try:
        if (file := request.FILES.get("file")) is None:
            value = value or form.draft.to_value()
        else:
            value = file.read()
            # A browser does not keep the file if the form is shown again.
            form = replace(form, draft=Draft.from_value(value))
        expected = form.base.mod_revision
        put_key(
            get_actor(request),
            name,
            form.key,
            value,
            mod_revision=expected,
            ttl=_parse_ttl(request.POST.get("ttl", "")),
            accept=request.POST.getlist("accept"),
        )
    except PanelError as error:
        if not isinstance(error, ConflictError) or error.code != "key_changed":
            return _render(
                request,
                name,
                form,
                error,
                **_compare(request, name, form, value, error),
            )
        if not error.extra.get("has_same_value"):
            return _render_conflict(request, name, form, value, error)
        messages.success(request, gettext("The key has this value already."))
    else:
        messages.success(request, gettext("The key is saved."))
    url = key_url(name, form.key)
    return redirect(url if len(url) <= MAX_URL_REDIRECT_LENGTH else prefix_url(name))


def _parse_ttl(text: str) -> int:
    seconds = parse_duration(text, SECOND) if text.strip() else 0
    if seconds is None:
        message = say("Enter seconds, or a duration such as 90m or 1h30m.")
        raise field_error("ttl", "invalid", message)
    return seconds


@sensitive_variables()
def _compare(
    request: HttpRequest, name: str, form: _Form, value: bytes, error: PanelError
) -> dict[str, Any]:
    """Return the stored value and the user's change to it, for a form with a fault."""
    if isinstance(error, SpecError) and form.base.mod_revision:
        with suppress(PanelError):
            stored = read_value(get_actor(request), name, form.key)
            diff = value and diff_values(stored, replace(stored, value=value))
            return {"stored": stored, "own_diff": diff}
    return {}


@sensitive_variables()
def _render_conflict(
    request: HttpRequest, name: str, form: _Form, value: bytes, error: ConflictError
) -> HttpResponse:
    """Show the other client's change, and base the form on it."""
    actor = get_actor(request)
    try:
        current = read_if_exists(actor, name, form.key)
    except PanelError:
        return _render(request, name, form, error)
    diff = None
    if current is not None and not form.is_new:
        # If the edited version was compacted, compare with the user's value instead.
        before = replace(current, value=value, mod_revision=0)
        with suppress(PanelError):
            if form.base.revision:
                before = read_value(actor, name, form.key, revision=form.base.revision)
        diff = diff_values(before, current)
        form = replace(form, base=_to_base(current))
    elif current is None:
        form = replace(form, base=_Base())
    conflict = {"has_conflict": True, "failure": None, "current": current, "diff": diff}
    return _render(request, name, form, error, stored=current, **conflict)


def _to_base(stored: KeyValue | None) -> _Base:
    if stored is None:
        return _Base()
    return _Base(stored.mod_revision, stored.revision, stored.lease)


def _render(
    request: HttpRequest,
    name: str,
    form: _Form,
    error: PanelError | None = None,
    stored: KeyValue | None = None,
    **more: Any,
) -> HttpResponse:
    problems = error.problems if isinstance(error, SpecError) else ()
    too_large = gettext("The panel writes values of at most {size}.")
    back = prefix_url(name, request.GET.get("prefix", ""))
    context: dict[str, Any] = {
        "key": form.key,
        "draft": form.draft,
        "base": form.base,
        "is_new": form.is_new,
        "back": back if form.is_new else key_url(name, form.key),
        "encodings": _ENCODINGS,
        "syntax": detect_syntax(
            stored.value if stored else form.draft.text.encode()
        ).value,
        "stored_text": as_text(stored.value) if stored and not form.is_new else None,
        "ttl": text_param(request.POST, "ttl"),
        "notes": {problem.field: translate(problem.text) for problem in problems},
        "max_bytes": MAX_VALUE_BYTES,
        "too_large": too_large.replace("{size}", filesizeformat(MAX_VALUE_BYTES)),
    }
    if "accept" in context["notes"]:
        context["failure"] = None  # shown beside its checkbox
    return render_form(request, name, "keys/edit.html", context | more, error)
