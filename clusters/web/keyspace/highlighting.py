"""Render names and values as HTML, with their syntax and a search's matches marked."""

import re
from itertools import groupby, islice, pairwise

from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString

from clusters.core.keyspace.formats import ValueFormat
from clusters.core.keyspace.matching import find_spans

# Each token and each match is an element, which the browser must lay out.
_MAX_COLORED_BYTES = 64 * 1024
_MAX_MATCHES = 1000
# The name of a group is that of its style.
_TOKENS: dict[str, re.Pattern[bytes]] = {
    ValueFormat.JSON: re.compile(
        rb'(?P<name>"(?:[^"\\]|\\.)*+")(?=:)|(?P<string>"(?:[^"\\]|\\.)*+")'
        rb"|(?P<literal>[\w.+-]+)"
    ),
    ValueFormat.YAML: re.compile(
        rb"(?m)^[ -]*+(?:(?P<comment>#.*)|(?P<name>[^:\n]++):(?!\S))"
    ),
}
_WHITESPACE = re.compile(r"\s")


def highlight(text: str, wanted: str = "", syntax: str = "") -> SafeString:
    data = text.encode()
    # By offset: the style from there on, and the change in the number of open matches
    styles: dict[int, str] = {}
    depths: dict[int, int] = {}
    if syntax in _TOKENS and len(data) <= _MAX_COLORED_BYTES:
        for token in _TOKENS[syntax].finditer(data):
            name = token.lastgroup or ""
            styles |= {token.start(name): name, token.end(name): ""}
    for start, end in islice(find_spans(data, wanted.encode()), _MAX_MATCHES):
        depths[start] = depths.get(start, 0) + 1
        depths[end] = depths.get(end, 0) - 1
    parts, style, depth = [], "", 0
    for start, end in pairwise(sorted({0, len(data), *styles, *depths})):
        style, depth = styles.get(start, style), depth + depths.get(start, 0)
        parts.append(("match" if depth else style, data[start:end].decode()))
    runs = groupby(parts, lambda part: part[0])
    elements = ((_element(kind, "".join(x for _, x in run)),) for kind, run in runs)
    return format_html_join("", "{}", elements)


def _element(kind: str, text: str) -> str:
    if kind == "match":
        return format_html("<mark>{}</mark>", text)
    if kind:
        return format_html('<span class="syntax-{}">{}</span>', kind, text)
    return text


def split_at_match(preview: str, wanted: str) -> list[str]:
    """Return the text before, in and after the first match as one line, if any."""
    data = preview.encode()
    if not (span := next(find_spans(data, wanted.encode()), None)):
        return []
    parts = (data[start:end] for start, end in pairwise((0, *span, len(data))))
    return [_WHITESPACE.sub(" ", part.decode()) for part in parts]
