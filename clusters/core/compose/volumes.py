"""What a member mounts: its data begins anew, files of the host are not there."""

import re
from collections.abc import Mapping

from clusters.core.compose.notes import Notes, shown
from clusters.core.compose.variables import fill
from clusters.core.text import Text, say

_DRIVE = re.compile(r"[A-Za-z]:[\\/]")
# Where programs look for settings, certificates and the time, not for data.
_NO_DATA = ("/etc/", "/run/", "/var/run/", "/usr/", "/opt/", "/tmp", "/certs")  # noqa: S108
_FILE = re.compile(r".*\.(ya?ml|conf|cfg|env|sh|json|pem|crt|key|cert)")


def note_volume(
    service: str, written: Mapping[str, object] | str | int, data_dir: str, notes: Notes
) -> None:
    """Say what becomes of one entry of `volumes`."""
    source, target = places_of(written)
    if not _holds_data(target, data_dir):
        text = say("{target} will not be mounted.", target=shown(target or source))
    elif not notes.capabilities.containers:
        text = say("Its data goes into a new, empty folder of the panel.")
    else:
        text = _begins_anew(source)
    notes.note_changed(service, "volumes", text)


def _begins_anew(source: str) -> Text:
    if source.startswith((".", "/", "~", "$")) or _DRIVE.match(source):
        return say(
            "The host's {source} will not be mounted. The data goes into a new, empty "
            "volume.",
            source=shown(source),
        )
    if source:
        return say(
            "The member gets a new, empty volume. An existing volume {source} is not "
            "changed.",
            source=shown(source),
        )
    return say("The member gets a new, empty volume.")


def places_of(written: Mapping[str, object] | str | int) -> tuple[str, str]:
    """Where it comes from and where it stands inside; no source: without a name."""
    if isinstance(written, Mapping):
        return str(written.get("source") or ""), str(written.get("target") or "")
    text = fill(str(written)).text
    drive = text[:2] if _DRIVE.match(text) else ""
    source, given, rest = text.removeprefix(drive).partition(":")
    return (drive + source, rest.partition(":")[0]) if given else ("", text)


def is_file(path: str) -> bool:
    """Whether it is named like a file of settings, not like a folder."""
    return _FILE.fullmatch(path) is not None


def _holds_data(target: str, data_dir: str) -> bool:
    if data_dir and f"{data_dir}/".startswith(f"{target.rstrip('/')}/"):
        return True
    return not (f"{target}/".startswith(_NO_DATA) or is_file(target))
