"""Reduce pasted log lines to their messages and errors.

A paste can begin or end anywhere, and the search field joins its lines. So fields are
recognized one by one, wherever they are, instead of parsing a whole line.
"""

import re

_STRING = r'"(?P<quoted>(?:[^"\\]|\\.)*+)"?'
# A field of JSON or logfmt. Objects and lists do not match, but their fields do.
_FIELD = re.compile(
    r'(?:"(?P<json>[\w@.-]++)" ?: ?|(?<![\w.-])(?P<name>\w[\w.-]*+)=)'
    rf'(?:{_STRING}|(?P<bare>[^\s,"{{}}\[]*+))'
)
_MESSAGE_NAME = re.compile(
    r"msg|message|log|line|err|error|reason|cause|details?|code|alarm"
    r"|alertname|summary|description",
    re.IGNORECASE,
)
_CONTEXT_NAME = re.compile(
    "level|ts|time|caller|logger|stacktrace|severity|instance|job|namespace|pod"
)
_ESCAPE = re.compile(r"\\(u[0-9a-fA-F]{4}|.)")
_MAX_NESTING = 4
_NOISE = re.compile(
    r"""
    # The journal's time, host and process
    \b(?:[A-Z][a-z]{2}\ +\d+\ |\d{4}-\d\d-\d\dT)\d\d:[\d:.+Z-]+\ [\w.-]+
        \ [\w.@-]+(?:\[\d+\])?:
    | \b[IWEF]\d{4}\ [\d:.]+\ +\d+                         # klog's header
    | \b[DINWEC]\ \|                                       # capnslog's level
    | \b(?:DEBUG|INFO|WARN|WARNING|ERROR|FATAL|FIRING|RESOLVED)\b
    | \b\d{4}[-/]\d\d[-/]\d\dT? | (?<!\d)\d\d?:\d\d[\d:.,+Z-]*
    | (?<![\w-])[\w-]++://[\w.:@\[\]-]*                    # a URL up to its path
    | \b\d+(?:\.\d+){3}(?::\d+)? | \[[\da-f:]+\](?::\d+)?  # addresses
    | (?<![\w./@-])[\w./@-]+\.[a-z]+:\d+                   # file:line and host:port
    | \b(?:go\.etcd\.io|github\.com|google\.golang\.org|k8s\.io)/\S+  # stack frames
    | \b0x[\da-f]+ | \b[\da-f]{12,}\b | \b\d+\.\d+[mnµ]?s\b
    # What gRPC clients put around every error
    | retrying\ of\ unary\ invoker\ failed | rpc\ error: | \b(?:code|desc)\ =
    """,
    re.VERBOSE | re.ASCII,
)


def extract_message(text: str) -> str:
    """Return the text without times, addresses, source positions and other fields."""
    return " ".join(_NOISE.sub(" ", _select_fields(text, _MAX_NESTING)).split())


def _select_fields(text: str, depth: int) -> str:
    has_message = any(
        _MESSAGE_NAME.fullmatch(one["json"] or one["name"])
        and (one["quoted"] or one["name"] == "alertname")
        for one in _FIELD.finditer(text)
    )

    def replace(field: re.Match[str]) -> str:
        name = field["json"] or field["name"]
        if not _MESSAGE_NAME.fullmatch(name):
            return " " if has_message or _CONTEXT_NAME.fullmatch(name) else field[0]
        # Docker and the journal wrap a whole line in a field.
        value = _ESCAPE.sub(_unescape, field["quoted"] or field["bare"] or "")
        return f" {_select_fields(value, depth - 1) if depth else value} "

    return _FIELD.sub(replace, text)


def _unescape(escape: re.Match[str]) -> str:
    if digits := escape[1][1:]:
        return chr(int(digits, 16))
    return " " if escape[1] in "nrt" else escape[1]
