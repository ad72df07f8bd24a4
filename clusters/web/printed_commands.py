"""Command lines on pages, written so that they run on the panel's machine.

An element with the attribute `data-verbatim` stays as it is. Keys' values need it, and
so do commands for another machine.
"""

import html
import ipaddress
import re
from collections.abc import Iterator

from django.http import HttpRequest

from clusters.core.printed_commands import PROGRAM, has_commands, with_program
from clusters.queries.printed_commands import get_local_program

_TAG = re.compile(r"(<(/?)([a-z][a-z0-9]*)[^>]*>)")
_VERBATIM_ELEMENTS = frozenset({"textarea", "script", "option", "title"})
_VERBATIM_ATTRIBUTE = re.compile(r"\sdata-verbatim[\s>]")


def make_runnable(page: str, request: HttpRequest) -> str:
    program = get_local_program()
    if program == PROGRAM or not has_commands(page) or not _may_see_paths(request):
        return page
    return "".join(_rewrite(page, html.escape(program)))


def _may_see_paths(request: HttpRequest) -> bool:
    """Return False for a visitor from another machine who has not logged in."""
    if hasattr(request, "user") and request.user.is_authenticated:
        return True
    try:
        return ipaddress.ip_address(request.META.get("REMOTE_ADDR", "")).is_loopback
    except ValueError:
        return False


def _rewrite(page: str, program: str) -> Iterator[str]:
    first, *pieces = _TAG.split(page)
    yield with_program(first, program)
    verbatim, depth = "", 0
    for at in range(0, len(pieces), 4):
        tag, slash, name, text = pieces[at : at + 4]
        if depth:
            depth += (-1 if slash else 1) if name == verbatim else 0
        elif not slash and (
            name in _VERBATIM_ELEMENTS or _VERBATIM_ATTRIBUTE.search(tag)
        ):
            verbatim, depth = name, 1
        yield tag
        yield text if depth else with_program(text, program)
