"""The settings that etcd would get on a machine, from its service or its static Pod."""

import json
import posixpath
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.repair.unit_files import UNKNOWN, Files, Unit
from clusters.core.repair.wrappers import ETCD, CommandTrace
from clusters.core.text import NOTHING, Text, say

PEERS, FORCE = "initial-advertise-peer-urls", "force-new-cluster"
# A line that is no comment, and has that setting in any spelling, unless it is false
FORCED = re.compile(
    r"^(?!\s*[#;]).*force.new.cluster(?![\"']?[=:] *[\"']?(f|0|no|off|$))",
    re.IGNORECASE | re.MULTILINE,
)
_FALSE = {"", "0", "f", "false", "n", "no", "off", "null", "~"}
_FLAG = re.compile(r"--?([a-z][a-z0-9-]*)(?:=(.*))?", re.DOTALL)
# After any other flag, a word of unknown content could be more flags.
_NEEDS_VALUE = re.compile(r"name|initial-cluster|.*-(dir|file|state|token|urls)")
# With these, a path of the service is not that of the machine.
_OTHER_PATHS = ("RootDirectory", "RootImage", "BindPaths", "TemporaryFileSystem")


@dataclass(frozen=True, kw_only=True, slots=True)
class Setup:
    """How a machine runs etcd. `source` is the file of its `unit`, or else of its Pod.

    `settings` are by the names of etcd's flags, and None if they cannot be worked out.
    The paths are those of the machine, and empty if uncertain. With a `fault`, etcd
    would not start.
    """

    source: str
    unit: Unit | None = None
    program: str = ""
    image: str = ""
    scripts: Sequence[str] = ()
    flags: Mapping[str, str] = field(default_factory=dict)
    settings: Mapping[str, str] | None = None
    config: str = ""
    data_dir: str = ""
    wal_dir: str = ""
    fault: Text = NOTHING

    def get(self, name: str) -> str:
        """Return a setting, unless it is uncertain."""
        known = {"name": "default", **self.settings} if self.settings else {}
        value = known.get(name, "")
        return "" if UNKNOWN in value else value

    @property
    def is_forced(self) -> bool:
        return (self.settings or {}).get(FORCE, "").lower() not in _FALSE


def as_variable(flag: str) -> str:
    return "ETCD_" + flag.upper().replace("-", "_")


def parse_document(text: str | None) -> dict[str, Any] | None:
    """Return the mapping in JSON or YAML, if the text is one."""
    import yaml

    def load_yaml(text: str) -> Any:
        """Go's parser is a port of libyaml, which unlike PyYAML's own accepts tabs."""
        loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
        return next(yaml.load_all(text, loader), None)

    for parse in (json.loads, load_yaml):
        with suppress(ValueError, RecursionError, yaml.YAMLError):
            return found if isinstance(found := parse(text or ""), dict) else None
    return None


def read_service(properties: Mapping[str, str], files: Files) -> Setup:
    unit = Unit(properties, files)
    variables = unit.read_environment()
    folder = unit.get("WorkingDirectory").removeprefix("-").replace("~", UNKNOWN)
    trace = CommandTrace(variables, folder or "/", files, properties["Hostname"])
    trace.follow(unit.read_command(variables))
    setup = Setup(
        source=unit.path, unit=unit, program=trace.program, scripts=trace.scripts
    )

    def locate(path: str) -> str:
        path = posixpath.join(trace.folder, path)
        is_private = unit.get("PrivateTmp") and re.match("(/var)?/tmp/", path)
        return "" if is_private or any(map(unit.get, _OTHER_PATHS)) else path

    missing = [p for p, text in unit.read_variable_files().items() if text is None]
    preparation = " ".join(unit.list_values("ExecStartPre"))
    if not (missing or "set-environment" in preparation):
        if trace.program:
            setup = _configure(setup, trace.arguments, trace.variables, files, locate)
        elif _is_container_of(unit, trace, variables.get("ETCD_DATA_DIR", UNKNOWN)):
            setup = _configure(setup, (), variables, files, locate)
    if trace.program and files.get(trace.program) is None:
        missing.append(trace.program)
    return replace(setup, fault=_find_unit_fault(unit, missing) or setup.fault)


def _find_unit_fault(unit: Unit, missing: Sequence[str]) -> Text:
    if unit.is_masked:
        return say("Its unit is masked. Run: systemctl unmask {unit}", unit=unit.name)
    if unit.path.startswith("/run/systemd/transient/"):
        return say("Its unit would vanish with a stop. Put it in /etc/systemd/system.")
    lacking = (path for path in missing if not unit.may_generate(path))
    return next(map(_describe_missing, lacking), NOTHING)


def _is_container_of(unit: Unit, trace: CommandTrace, data_dir: str) -> bool:
    """Recognize a container like kubespray's, with the unit's variables and paths."""
    texts = [
        *unit.list_values("ExecStart"),
        *unit.files.match(*trace.scripts).values(),
    ]
    text, paths = " ".join(texts), list(unit.read_variable_files())
    has_files = paths and re.findall(r"--env-file[= ](\S+)", text) == paths
    has_mount = re.search(rf"(-v|--volume)[= ]({re.escape(data_dir)}):\2[:\s]", text)
    has_own = re.search(r"ETCD_|-(data-dir|wal-dir|config-file|initial-|force-)", text)
    return bool(has_files and has_mount and not has_own)


def read_pod(path: str, files: Files) -> Setup:
    setup = Setup(source=path)
    with suppress(AttributeError, LookupError, TypeError, ValueError):  # no Pod of etcd
        spec = (parse_document(files.get(path)) or {})["spec"]
        container = find_container(spec)
        hosts = {v["name"]: v["hostPath"] for v in spec["volumes"] if "hostPath" in v}

        def locate(inside: str) -> str:
            inside = posixpath.join(container.get("workingDir", UNKNOWN), inside)
            mounts = sorted(container["volumeMounts"], key=lambda m: m["mountPath"])
            for mount in reversed(mounts):  # the innermost first
                rest = posixpath.relpath(f"/{inside}", mount["mountPath"])
                if not rest.startswith(".."):
                    host = hosts.get(mount["name"], {"path": UNKNOWN})["path"]
                    return posixpath.join(host, mount.get("subPath", ""), rest)
            return ""

        env = {v["name"]: v.get("value", UNKNOWN) for v in container.get("env", ())}
        words = (*container["command"][1:], *container.get("args", ()))
        arguments = [
            re.sub(r"\$\((\w+)\)", lambda m: env.get(m[1], m[0]), one) for one in words
        ]
        setup = replace(setup, image=container["image"].rpartition("/")[2])
        setup = _configure(setup, arguments, env, files, locate)
    return setup


def find_container(spec: Mapping[str, Any]) -> Any:
    found = (c for c in spec["containers"] if ETCD.fullmatch(c.get("command", "-")[0]))
    (container,) = found
    return container


def _configure(
    setup: Setup,
    arguments: Sequence[str],
    variables: Mapping[str, str],
    files: Files,
    locate: Callable[[str], str],
) -> Setup:
    """Apply etcd's rules: a configuration file replaces all flags and variables."""

    def find(path: str) -> str:
        """Return the machine's path for one of etcd's, or "" if it is uncertain."""
        found = locate(path) if path else ""
        return posixpath.normpath(found) if found and UNKNOWN not in found else ""

    if (flags := _parse_flags(arguments)) is None:
        return setup
    settings = {
        name.removeprefix("ETCD_").lower().replace("_", "-"): value
        for name, value in variables.items()
        if name.startswith("ETCD_") and name.isupper() and value
        if not value.lstrip().startswith("--")  # such as ETCD_OPTS
    } | flags
    if given := settings.get("config-file"):
        setup = replace(setup, config=find(given))
        if (document := parse_document(files.get(setup.config))) is None:
            if not setup.config or (setup.unit and setup.unit.may_generate(given)):
                return setup
            return replace(setup, fault=_describe_missing(given))
        pairs = ((k, v) for k, v in document.items() if v not in (None, ""))
        settings = {str(name).lower(): str(value) for name, value in pairs}
    elif both := [name for name in flags if as_variable(name) in variables]:
        text = say(
            "etcd does not start with both {flag} and {variable}. Remove one.",
            flag=f"--{both[0]}",
            variable=as_variable(both[0]),
        )
        setup = replace(setup, fault=text)
    data_dir = settings.get("data-dir") or f"{settings.get('name', 'default')}.etcd"
    wal_dir = find(settings.get("wal-dir", ""))
    if settings.get("wal-dir") and not wal_dir:
        return setup
    return replace(
        setup, flags=flags, settings=settings, data_dir=find(data_dir), wal_dir=wal_dir
    )


def _parse_flags(arguments: Sequence[str]) -> dict[str, str] | None:
    """etcd takes nothing but flags, so a word after one is its value."""
    flags, open_name = {}, ""
    for word in arguments:
        if flag := _FLAG.fullmatch(word):
            flags[flag[1]] = "true" if flag[2] is None else flag[2]
            open_name = flag[1] if flag[2] is None else ""
        elif open_name and (UNKNOWN not in word or _NEEDS_VALUE.fullmatch(open_name)):
            flags[open_name], open_name = word, ""
        else:
            return None
    return None if "version" in flags else flags  # a script checks its etcd first


def _describe_missing(path: str) -> Text:
    return say("etcd needs {path}, which is missing or invalid.", path=path)
