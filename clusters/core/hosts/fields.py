"""The fields of a host: their limits, their help, and how their input is parsed."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from clusters.core import keys
from clusters.core.errors import Problem, SpecError, field_problem
from clusters.core.etcd.images import split_reference
from clusters.core.hosts import addresses, systemd_layout
from clusters.core.hosts.pasted_ssh import MAX_PASTED_LENGTH
from clusters.core.spec import HostKind
from clusters.core.text import Text, say

MAX_PEM_LENGTH = 32_000
SECRET_FIELDS = ("private_key", "ca", "certificate", "key")

_KINDS = {
    "systemd": HostKind.SYSTEMD,
    "ssh": HostKind.SYSTEMD,
    "docker": HostKind.DOCKER,
    "process": HostKind.PROCESS,
}
_WORKER = re.compile(r"[a-z0-9][a-z0-9._-]*")
# No character of it has a meaning in a shell, a pattern or a unit file.
_FOLDER = re.compile(r"(/\w[\w.-]*)+", re.ASCII)
_RESERVED_DIRS = (
    *("/boot", "/dev", "/etc", "/proc", "/run", "/sys", "/var/run"),
    *(systemd_layout.RELEASES_DIR, systemd_layout.VOLUMES_DIR),
)


@dataclass(frozen=True, kw_only=True, slots=True)
class HostField:
    """A text field. `parse` takes its trimmed, nonempty value and the field's name."""

    label: Text
    help: Text
    max_length: int
    parse: Callable[[str, str], str]
    takes_pasted_ssh: bool = False

    @property
    def max_input_length(self) -> int:
        """Return the limit before a pasted text is reduced to the value."""
        return MAX_PASTED_LENGTH if self.takes_pasted_ssh else self.max_length


def trim(written: str) -> str:
    """Remove a byte order mark and surrounding white space."""
    return written.replace("\ufeff", "").strip()


def parse_kind(written: str) -> HostKind:
    kind = _KINDS.get(trim(written).lower())
    if kind is None:
        text = say("Choose from: {names}.", names="systemd, docker, process")
        raise SpecError([Problem(field="kind", code="kind_unknown", text=text)])
    return kind


def _parse_zone(written: str, field: str) -> str:
    if not written.isprintable():
        text = say("Use one line of text, such as a rack or an availability zone.")
        raise SpecError([Problem(field=field, code="zone_invalid", text=text)])
    return " ".join(written.split())


def _parse_repository(written: str, field: str) -> str:
    repository = written.rstrip("/")
    if split_reference(repository) != (repository, "", ""):
        text = say(
            "Enter a repository without a tag or digest, such as {example}.",
            example="quay.io/coreos/etcd",
        )
        raise SpecError([Problem(field=field, code="image_invalid", text=text)])
    return repository


def _parse_worker(written: str, field: str) -> str:
    if not _WORKER.fullmatch(written.lower()):
        text = say("Use letters, digits, dots, hyphens and underscores.")
        raise SpecError([Problem(field=field, code="worker_invalid", text=text)])
    return written.lower()


def _parse_data_folder(written: str, field: str) -> str:
    folder = written.rstrip("/")
    own = systemd_layout.volumes_dir(folder)
    if not _FOLDER.fullmatch(folder):
        text = say(
            "Enter an absolute path of letters, digits, dots, hyphens and underscores, "
            "such as {example}.",
            example="/mnt/etcd",
        )
    elif own == systemd_layout.VOLUMES_DIR:
        return ""
    elif hidden := _find_parent(own, systemd_layout.HIDDEN_DIRS):
        text = say(
            "systemd hides {path} from members. Mount the folder elsewhere, for "
            "example with a bind mount, and enter that path.",
            path=hidden,
        )
    elif reserved := _find_parent(own, _RESERVED_DIRS):
        text = say("{path} has another purpose. Choose another folder.", path=reserved)
    else:
        return folder
    raise SpecError([field_problem(field, "data_folder_invalid", text)])


def _find_parent(path: str, parents: tuple[str, ...]) -> str:
    return next((each for each in parents if f"{path}/".startswith(f"{each}/")), "")


HOST_FIELDS: Mapping[str, HostField] = {
    "address": HostField(
        label=say("Address"),
        help=say(
            "USER@HOST[:PORT] for SSH. A Docker engine can also be at tcp://HOST:PORT "
            "with TLS, or at unix:///PATH."
        ),
        max_length=280,
        takes_pasted_ssh=True,
        # Its syntax depends on the kind of host; see core.hosts.settings.
        parse=lambda written, _field: written,
    ),
    "advertise_address": HostField(
        label=say("Advertise address"),
        help=say(
            "The IPv4 address at which other machines reach it. Default: detected."
        ),
        max_length=100,
        parse=lambda written, _field: addresses.parse_advertise_address(written),
    ),
    "zone": HostField(
        label=say("Zone"),
        help=say("A rack or an availability zone. Members are spread over zones."),
        max_length=63,
        parse=_parse_zone,
    ),
    "data_folder": HostField(
        label=say("Data folder"),
        help=say(
            "An existing folder, such as a disk's mount point. Members keep their data "
            "in its subfolder etcdpanel. Default: /var/lib."
        ),
        max_length=200,
        parse=_parse_data_folder,
    ),
    "private_key": HostField(
        label=say("Private key"),
        help=say(
            "An SSH key without a passphrase. Stored encrypted, never shown again. "
            "Default: the panel's key."
        ),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_ssh_key,
    ),
    "host_key": HostField(
        label=say("Host key"),
        help=say(
            "The SSH server's fingerprint or public key. Default: the one that it "
            "presents at first contact."
        ),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_fingerprint,
    ),
    "jump_host": HostField(
        label=say("Jump host"),
        help=say("USER@HOST[:PORT] of an SSH server that accepts the same key."),
        max_length=280,
        takes_pasted_ssh=True,
        parse=addresses.parse_ssh_address,
    ),
    "jump_host_key": HostField(
        label=say("Jump host's key"),
        help=say("The jump host's fingerprint or public key."),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_fingerprint,
    ),
    "ca": HostField(
        label=say("CA certificate"),
        help=say("The CA that signed the engine's certificate (ca.pem)."),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_certificates,
    ),
    "certificate": HostField(
        label=say("Client certificate"),
        help=say("The certificate that the panel presents (cert.pem)."),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_certificates,
    ),
    "key": HostField(
        label=say("Client key"),
        help=say(
            "The certificate's key (key.pem). Stored encrypted, never shown again."
        ),
        max_length=MAX_PEM_LENGTH,
        parse=keys.parse_tls_key,
    ),
    "image_repository": HostField(
        label=say("Image repository"),
        help=say("Where images are pulled from. Default: as in the settings."),
        max_length=200,
        parse=_parse_repository,
    ),
    "worker": HostField(
        label=say("Worker"),
        help=say(
            "The ETCDPANEL_WORKER_NAME of the workers on its machine. Default: the "
            "first worker that checks it."
        ),
        max_length=63,
        parse=_parse_worker,
    ),
}


def parse_fields(given: Mapping[str, str]) -> tuple[dict[str, str], list[Problem]]:
    """Return the normalized values of the valid fields, and the others' problems."""
    values: dict[str, str] = {}
    problems: list[Problem] = []
    for name, written in given.items():
        row, value = HOST_FIELDS[name], trim(written)
        if len(value) > row.max_length:
            text = say("At most {most} characters.", most=row.max_length)
            problems.append(Problem(field=name, code="too_long", text=text))
            continue
        try:
            values[name] = row.parse(value, name) if value else ""
        except SpecError as error:
            problems += error.problems
    return values, problems
