"""Recognize files that parse like a map of keys, but are something else."""

import re

from clusters.core.errors import SpecError
from clusters.core.keyspace.parameters import field_error
from clusters.core.text import Text, say

# No shape has more fields than this.
MAX_SHAPE_FIELDS = 10
ENTRY_FIELDS = frozenset(
    {"key", "value", "lease", "version", "create_revision", "mod_revision"}
    | {"createRevision", "modRevision"}
)
# A YAML parser splits `KEY,"{""x"": 1}"` and `KEY={"x": 1}` at the colon in the value.
SPLIT_LINE = re.compile(r"""[,;=\t ]["'{\[]""")
PLAIN_TEXT = say("CSV, a script, or etcdctl's output without -w json")
_FAILURE = say("the error message of a failed command")
_SHELL_ERRORS = (
    "Permission denied|No such file or directory|command not found|etcdctl:? not found"
)
_STARTS = (
    (re.compile(r"\Z"), say("an empty file")),
    (re.compile(r'\{"level":"\w+","ts":'), _FAILURE),
    (re.compile(rf"\S+: .*\b(?:{_SHELL_ERRORS})\s*\Z"), _FAILURE),
    (re.compile(r'"ClusterID" : '), say("the output of etcdctl -w fields")),
    (re.compile(r"/(?![/*] )(?:[^:\n]|:\S)*$", re.MULTILINE), PLAIN_TEXT),
)
# The fields that such a file always has, those that it may have, and what it is
_SHAPES: tuple[tuple[set[str], set[str] | frozenset[str], Text], ...] = (
    *(({name}, set(), _FAILURE) for name in ("Error", "curl", "bash", "sh", "zsh")),
    ({"code", "message"}, {"error", "details"}, _FAILURE),
    ({"code", "error"}, set(), _FAILURE),
    ({"errorCode", "message"}, {"cause", "index"}, _FAILURE),
    ({"error_msg"}, set(), _FAILURE),
    ({"key", "mod_revision"}, ENTRY_FIELDS, say("one entry of etcdctl's list kvs")),
    (
        {"list"},
        {"total"},
        say("a list from APISIX, which jq '.list | from_entries' converts to a map"),
    ),
)


def check_start(head: str) -> None:
    for start, kind in _STARTS:
        if start.match(head.lstrip() or head):
            raise other_file_error(kind)


def check_names(names: set[str], *, has_list: bool) -> None:
    """Refuse a map whose names are all those of a known shape."""
    for required, optional, kind in _SHAPES:
        if required <= names <= required | optional and (
            has_list or "list" not in names
        ):
            raise other_file_error(kind)


def list_error(entry: object) -> SpecError:
    is_consul = isinstance(entry, dict) and "flags" in entry
    program = "map(.value |= @base64d) | " * is_consul + "from_entries"
    text = say(
        "This is a list, not a map from keys to values. If its entries have a key and "
        "a value, convert it with: jq '{program}'",
        program=program,
    )
    return field_error("file", "key_file_invalid", text)


def other_file_error(kind: Text) -> SpecError:
    text = say(
        "This is not a file of keys. It seems to be {kind}. Use an export of the "
        "panel, of etcd-workbench or of etcdctl get -w json, or a JSON or YAML map "
        "from keys to values.",
        kind=kind,
    )
    return field_error("file", "key_file_invalid", text)
