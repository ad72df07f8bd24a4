"""Show messages as pages need them: with links for commands, and local times."""

import html
import re
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import pairwise, takewhile

from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.urls import NoReverseMatch, reverse
from django.utils.html import format_html

from clusters.core.command_names import VERBS
from clusters.core.errors import PanelError
from clusters.core.text import Text
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS
from clusters.models.roles import is_viewer
from clusters.queries.command_pages import FOR_VIEWERS, find_page
from clusters.queries.lookup import find_history
from clusters.queries.message_commands import get_marks
from clusters.queries.message_times import marking_times
from clusters.queries.texts import translate
from clusters.web.printed_commands import make_runnable

_FOR_PROGRAMS = frozenset({"api", "healthz", "metrics", "new"})
_TAG = re.compile(r"(<(/?)([a-z][a-z0-9]*)[^>]*>)")
_TEXT_ONLY = ("code", "pre", "title", "option", "textarea", "script")
_WITHOUT_LINKS = ("a", "button", "summary")
_MOMENTS = {"--at": "at", "--at-revision": "revision", "--undo-delete": "delete"}
_PARENTHESES = re.compile(r"( ?[(\uff08])(.*)([)\uff09])", re.DOTALL)


class MarkMessages:
    """Marks the messages of all pages, including the admin site's, and renders them."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        section = request.path_info.removeprefix("/").partition("/")[0]
        is_page = section not in _FOR_PROGRAMS and "download" not in request.GET
        with marking_times(is_page=is_page):
            response = self.get_response(request)
        if isinstance(response, HttpResponse):
            _render(request, response, is_page=is_page)
        return response


def _render(request: HttpRequest, response: HttpResponse, *, is_page: bool) -> None:
    is_marked = get_marks()[0].encode() in response.content
    is_html = response.get("Content-Type", "").startswith("text/html")
    if is_html and (is_marked or is_page):
        page = _render_marks(response.text, request) if is_marked else response.text
        response.content = make_runnable(page, request)
    elif is_marked:
        response.content = _unmark(response.content.decode("latin-1")).encode("latin-1")
    else:
        return
    if "Content-Length" in response:
        response["Content-Length"] = len(response.content)


def _render_marks(page: str, request: HttpRequest) -> str:
    """Turn the marks into links and code where HTML allows that."""
    opening, closing = get_marks()
    marked = re.compile(f"{opening}(.*?){closing}", re.DOTALL)
    pieces, inside, shown = _TAG.split(page), Counter[str](), list[str]()

    def render(found: re.Match[str]) -> str:
        can_link = not any(inside[name] for name in _WITHOUT_LINKS)
        part = html.unescape(_unmark(found[1]))
        if inside["label"] and " --accept " in part and _PARENTHESES.fullmatch(part):
            return ""  # the label's checkbox does that
        return _render_part(part, request if can_link else None)

    for at in range(0, len(pieces), 4):
        text = pieces[at]
        if opening in text and not any(inside[name] for name in _TEXT_ONLY):
            # The span keeps the sentence together in a flex container.
            text = f"<span>{marked.sub(render, text)}</span>"
        shown.append(text)
        if pieces[at + 1 : at + 2]:
            tag, slash, name = pieces[at + 1 : at + 4]
            inside[name] += -1 if slash else 1
            shown.append(tag)
    return _unmark(re.sub(f"{opening}`|`{closing}", "", "".join(shown)))


def _render_part(part: str, request: HttpRequest | None) -> str:
    """A command in parentheses becomes a link; any other stays, as code that links."""
    aside = _PARENTHESES.fullmatch(part)
    line = aside[2] if aside else part.strip("`“”")
    if aside and line.startswith("--"):  # it only names a field's flag
        return ""
    program, *words = line.split(" ")
    shown: str = format_html("<code>{}</code>", line)
    if request and program == "etcdpanel" and (link := _find_link(words, request)):
        url, label = link
        if aside and url == request.path:
            return ""
        shown = format_html(
            '<a href="{}">{}</a>', url, translate(label) if aside else shown
        )
    return f"{aside[1]}{shown}{aside[3]}" if aside else shown


def _find_link(words: Sequence[str], request: HttpRequest) -> tuple[str, Text] | None:
    """Return the URL and label of `NOUN VERB …`, by default for the page's cluster."""
    command = " ".join(words[:2])
    page = find_page(command) if command in VERBS else None
    if page is None or (page not in FOR_VIEWERS and is_viewer(request.user)):
        return None
    names = list(takewhile(lambda word: word[:1] != "-" and word != "NAME", words[2:]))
    match = request.resolver_match
    if not names and match and match.route.startswith("clusters/<"):
        names = [match.kwargs["name"]]
    query: dict[str, str] = {}
    if page.url_name == "cluster_restore" and names:
        try:
            name, snapshot = find_history(names[0], scope=ALL_CLUSTERS)
        except PanelError:  # the page explains a name that is unknown
            name, snapshot = names[0], ""
        names, query = [name], _choose_restore(words, snapshot)
    for count in range(len(names), -1, -1):  # a page may need fewer than its command
        with suppress(NoReverseMatch):
            return reverse(page.url_name, args=names[:count], query=query), page.label
    return None


def _choose_restore(words: Sequence[str], snapshot: str) -> dict[str, str]:
    """Return the query with which the Restore page shows the command's choices."""
    values = dict(pairwise(words))
    goal = "keys" if words[0] == "key" else "copy" if "--as" in words else "back"
    if values.get("--at") == "latest":
        moment = {"when": "newest"}
    else:
        moment = {key: values[flag] for flag, key in _MOMENTS.items() if flag in values}
    source = {"history" if moment else "snapshot": snapshot} if snapshot else {}
    return {"goal": goal, **moment, **source}


def _unmark(text: str) -> str:
    opening, closing = get_marks()
    return text.replace(opening, "").replace(closing, "")
