"""Change etcd's settings in the files that have them, and check the result."""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import replace

from clusters.core.repair import setups
from clusters.core.repair.setups import FORCE, PEERS, Setup, as_variable
from clusters.core.repair.unit_files import ASSIGNMENT, Directive, Files, Unit
from clusters.core.text import NOTHING

# By the names of the flags. An empty value removes the setting.
Changes = Mapping[str, str]
WITHOUT_FORCE = {FORCE: ""}
_DISCOVERY = ("", "-srv", "-srv-name", "-endpoints", "-token", "-config")
# An upgrade or a reboot would undo an edit of these.
_NOT_OURS = re.compile(r"/(usr/(?!local/)|lib/|run/)")
_DROP_IN = "/etc/systemd/system/{unit}.d/zz-etcdpanel-repair.conf"
_SPACE = r"(?:[ \t]|\\\n)"
# In escaped, double or single quotes, or bare, where a list may continue after a comma
_VALUE = r"""\\"[^"]*\\"|"[^"]*"|'[^']*'|(?:,\\\n|\$\([^)]*\)|[^\s"'\\;])+"""


def list_join_changes(cluster: str) -> Changes:
    removed = {f"discovery{end}": "" for end in _DISCOVERY} | WITHOUT_FORCE
    return removed | {"initial-cluster": cluster, "initial-cluster-state": "existing"}


def edit(setup: Setup, files: Files, changes: Changes) -> dict[str, str] | None:
    """Return the new files, or None unless etcd would get exactly these changes."""
    if setup.settings is None:
        return None
    if setup.config:
        texts = {setup.config: _edit_config(files.texts[setup.config], changes)}
    elif setup.unit:
        texts = _edit_service(setup, setup.unit, changes)
    else:
        texts = {setup.source: _edit_pod(files.texts[setup.source], changes)}
    texts = {path: new for path, new in texts.items() if new != files.texts.get(path)}
    edited = replace(files, asked={*files.asked}, texts=files.texts | texts)
    if setup.unit:
        result = setups.read_service(setup.unit.properties, edited)
        if any(map(setup.unit.may_generate, texts)):
            return None
    else:
        result = setups.read_pod(setup.source, edited)
    wanted = {k: v for k, v in {**setup.settings, **changes}.items() if v}
    found = {k: v for k, v in (result.settings or {}).items() if v}
    return texts if found == wanted and result.fault in (NOTHING, setup.fault) else None


def _edit_config(text: str, changes: Changes) -> str:
    added = {name: value for name, value in changes.items() if value}
    if re.search(r"\A(\s|#.*\n|---)*\{", text):  # JSON, or YAML in braces
        old = (setups.parse_document(text) or {}).items()
        kept = {name: value for name, value in old if name not in changes}
        return json.dumps(kept | added, indent=2, default=str) + "\n"
    first = re.search(r"""^( *)["']?[\w-]+["']? *:""", text, re.MULTILINE)
    indent = first[1] if first else ""
    # A top-level key, and the lines that are indented below it
    entry = rf"""^{indent}["']?({"|".join(changes)})["']? *:.*\n(?:{indent} +\S.*\n)*"""
    text = re.sub(entry, "", text.removesuffix("\n") + "\n", flags=re.MULTILINE)
    lines = (f"{indent}{name}: {json.dumps(value)}\n" for name, value in added.items())
    return text.removesuffix("...\n") + "".join(lines)


def _edit_pod(text: str, changes: Changes) -> str:
    import yaml

    pod = setups.parse_document(text) or {}
    container = setups.find_container(pod["spec"])
    for key in {"command", "args"} & {*container}:
        words = container[key]
        container[key] = [
            w for w in words if w.lstrip("-").split("=")[0] not in changes
        ]
    if "env" in container:
        names = {*map(as_variable, changes)}
        container["env"] = [one for one in container["env"] if one["name"] not in names]
    container["command"] += [f"--{k}={value}" for k, value in changes.items() if value]
    return yaml.safe_dump(pod, sort_keys=False)


def _edit_service(setup: Setup, unit: Unit, changes: Changes) -> dict[str, str]:
    """Remove the settings everywhere, and add the new ones beside the peer URLs."""
    variables = {as_variable(name): value for name, value in changes.items()}
    flags = {f"--{name}": value for name, value in changes.items()}
    if PEERS in setup.flags:
        variables = dict.fromkeys(variables, "")
    else:
        flags = dict.fromkeys(flags, "")

    def edit_line(line: re.Match[str]) -> str:
        start = line[0][: line.start("name") - line.start()]
        added = (
            f"{start}{name}={value}\n" for name, value in variables.items() if value
        )
        before = "".join(added) if line["name"] == as_variable(PEERS) else ""
        return "" if line["name"] in variables else before + line[0]

    def edit_flags(text: str) -> str:
        return _edit_words(text, flags, f"--{PEERS}")

    texts = {
        path: edit_flags(ASSIGNMENT.sub(edit_line, unit.files.texts[path]))
        for path in (*unit.read_variable_files(), *setup.scripts)
        if not _NOT_OURS.match(path)
    }
    return texts | _edit_directives(
        unit, lambda text: _edit_words(edit_flags(text), variables, as_variable(PEERS))
    )


def _edit_words(text: str, changes: Changes, beside: str) -> str:
    """Remove the flags or variables from a command, and add them before `beside`."""
    comment = r"(^[ \t]*[#;].*)"  # it matches first, and is put back
    names = "|".join(changes).replace("--", "--?")
    name = rf"(?<![\w${{-])(?:{names})(?![\w-])"  # neither $NAME nor a longer name
    value = rf"(?:=(?:{_VALUE})?|{_SPACE}+(?!-)(?:{_VALUE}))?"
    quoted = rf"""(?<=[\s=])(?:"{name}=[^"\s]*"|'{name}=[^'\s]*')"""
    removed = rf"{comment}|{_SPACE}*(?:{quoted}|{name}{value})"
    text = re.sub(removed, r"\1", text, flags=re.MULTILINE)
    added = "".join(f"{key}={new} " for key, new in changes.items() if new)
    # The start of a word, which is its opening quote if it has one
    start = r"""(?:(?<=\s)|(?<=Environment=))["']|(?<![\w${-])"""
    anchor = rf"{comment}|(?:{start}){beside.replace('--', '--?')}\b"
    return re.sub(anchor, lambda m: m[1] or added + m[0], text, flags=re.MULTILINE)


def _edit_directives(unit: Unit, change: Callable[[str], str]) -> dict[str, str]:
    """Edit them in place, or replace those of a vendor's file in a drop-in."""
    texts, replaced = dict[str, str](), ""
    edits: list[tuple[Directive, str]] = []
    for key in ("Environment", "ExecStart"):
        # Without a value, the line would reset the earlier ones.
        lines = {
            one: re.sub(rf"\A\s*{key}\s*=[\s\\]*\Z", "", change(one.line[0]))
            for one in unit.directives.get(key, ())
        }
        changed = {one: new for one, new in lines.items() if new != one.line[0]}
        if any(_NOT_OURS.match(one.path) for one in changed):
            replaced += "\n\n".join([f"{key}=", *lines.values(), ""])
        else:
            edits += changed.items()
    for (path, line), new in sorted(edits, key=lambda one: -one[0].line.start()):
        text = texts.get(path, line.string)
        texts[path] = text[: line.start()] + new + text[line.end() :]
    if replaced:
        path = _DROP_IN.format(unit=unit.name)
        earlier = texts.get(path, unit.files.texts.get(path, ""))
        texts[path] = f"{earlier}[Service]\n{replaced}"
    return texts
