"""Notes on a service's volumes: data starts empty, host files are not mounted."""

import re
from collections.abc import Mapping

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.variables import interpolate
from clusters.core.text import Text, say

_DRIVE = re.compile(r"[A-Za-z]:[\\/]")
# Paths for configuration, certificates and the time zone, not for data.
_NO_DATA = ("/etc/", "/run/", "/var/run/", "/usr/", "/opt/", "/tmp", "/certs")  # noqa: S108
_FILE = re.compile(r".*\.(ya?ml|conf|cfg|env|sh|json|pem|crt|key|cert)")


def note_volume(
    service: str,
    written: Mapping[str, object] | str | int,
    data_dir: str,
    notes: ImportNotes,
) -> None:
    """Add a note for one entry of `volumes`."""
    source, target = parse_mount(written)
    if not _holds_data(target, data_dir):
        text = say(
            "{target} will not be mounted.", target=quote_value(target or source)
        )
    elif not notes.capabilities.containers:
        text = say("Its data goes into a new, empty folder of the panel.")
    else:
        text = _new_volume_note(source)
    notes.note_changed(service, "volumes", text)


def _new_volume_note(source: str) -> Text:
    if source.startswith((".", "/", "~", "$")) or _DRIVE.match(source):
        return say(
            "The host's {source} will not be mounted. The data goes into a new, empty "
            "volume.",
            source=quote_value(source),
        )
    if source:
        return say(
            "The member gets a new, empty volume. An existing volume {source} is not "
            "changed.",
            source=quote_value(source),
        )
    return say("The member gets a new, empty volume.")


def parse_mount(written: Mapping[str, object] | str | int) -> tuple[str, str]:
    """Return a mount's source and target; the source is "" if it is anonymous."""
    if isinstance(written, Mapping):
        return str(written.get("source") or ""), str(written.get("target") or "")
    text = interpolate(str(written)).text
    drive = text[:2] if _DRIVE.match(text) else ""
    source, given, rest = text.removeprefix(drive).partition(":")
    return (drive + source, rest.partition(":")[0]) if given else ("", text)


def is_file(path: str) -> bool:
    """Return whether the path looks like a configuration file, not a folder."""
    return _FILE.fullmatch(path) is not None


def _holds_data(target: str, data_dir: str) -> bool:
    if data_dir and f"{data_dir}/".startswith(f"{target.rstrip('/')}/"):
        return True
    return not (f"{target}/".startswith(_NO_DATA) or is_file(target))
