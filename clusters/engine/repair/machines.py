"""A machine of the cluster: what it has, and copies of its data."""

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace

from clusters.backups.data_copies import OpenCopy, open_archive, receive_database
from clusters.backups.database_file import StageProgress
from clusters.backups.private_copy import PrivateCopy
from clusters.core.closing import Closing
from clusters.core.errors import BackendError, Unavailable
from clusters.core.external.members import ExternalMember
from clusters.core.repair import refusals
from clusters.core.repair.facts import StepKind
from clusters.core.repair.machine_lines import Machine
from clusters.core.repair.remote_scripts import MachineScripts, detect_script
from clusters.core.repair.request import Route
from clusters.core.repair.restore_targets import INSTALLERS, RestoreTarget
from clusters.core.text import NOTHING, Text, quote, say
from clusters.engine.repair.shell import Shell

_NEEDS_ETCDUTL = say("A restore needs etcdutl 3.5.10 or later on its PATH. Install it.")
_ERROR_LINE = re.compile(r"panic|fatal|error| [CE] \| ", re.IGNORECASE)
_LISTEN_ADDRESS = re.compile(r"://(?!127\.|0\.)(\d+\.\d+\.\d+\.\d+):")
_COPY_ATTEMPTS = 3


def parse_minor(text: str) -> tuple[int, ...]:
    """Return the major and minor version in the text, if it has one."""
    found = re.search(r"(\d+)\.(\d+)\.", text)
    return (int(found[1]), int(found[2])) if found else ()


@dataclass(frozen=True, slots=True)
class Seen:
    """The output of `MachineScripts.look`; `old` are the paths of data set aside."""

    values: Mapping[str, str]
    old: tuple[str, ...] = ()

    def __getitem__(self, name: str) -> str:
        return self.values.get(name, "").strip()

    def get_id(self, name: str) -> str:
        return "" if self[name] == "0" else self[name]

    def get_urls(self, name: str) -> tuple[str, ...]:
        return tuple(filter(None, self[name].split(",")))

    @property
    def version(self) -> tuple[int, ...]:
        return parse_minor(self["version"])

    @property
    def obstacles(self) -> dict[StepKind, Text]:
        replace_data, start = self["not_replaceable"], self["not_startable"]
        said = {
            StepKind.START: start,
            StepKind.JOIN: replace_data,
            StepKind.RESTORE: replace_data or start,
        }
        found = {kind: quote(why) for kind, why in said.items() if why}
        hosts = {*_LISTEN_ADDRESS.findall(self["listens"])} - {
            *self["addresses"].split()
        }
        if hosts:
            text = say(
                "etcd is set to listen on {host}, which is not an address of that "
                "machine. Correct its settings.",
                host=min(hosts),
            )
            found |= dict.fromkeys(said, text)
        return (
            {} if self["can_restore"] else {StepKind.RESTORE: _NEEDS_ETCDUTL}
        ) | found


class RemoteMachine(Closing):
    """Call `connect` and `identify` first. Calls raise PanelError, which names it."""

    def __init__(self, route: Route) -> None:
        self.name, self.shell = route.member or route.host, Shell(route)
        self.seen, self.installer = Seen({}), INSTALLERS["other"]
        self._label, self._host = route.member, route.host
        self._scripts: MachineScripts | None = None
        self._copy: tuple[str, OpenCopy] | None = None

    @property
    def scripts(self) -> MachineScripts:
        assert self._scripts  # noqa: S101 (see the class)
        return self._scripts

    def connect(self, installer: str, data_dir: str) -> None:
        """Log in, and find the installer unless it is given."""
        detected = self.run(detect_script())
        target = RestoreTarget.parse(installer or detected, data_dir)
        self.installer = INSTALLERS[target.installer]
        if not self.installer.config:
            raise refusals.unsupported(self.name, target.installer)
        member = ExternalMember(id="", name=self._label)
        machine = Machine(self.name, member, self.installer, target.data_dir)
        self._scripts = MachineScripts(machine)

    def identify(self) -> None:
        """Take the member's own name, which must be the expected one."""
        self.look()
        if self._label not in {"", self.seen["name"], self.seen["member_id"]}:
            raise refusals.other_member(self._label, self._host, self.seen["name"])
        self.name = self.seen["name"]

    def look(self) -> None:
        lines = self.run(self.scripts.look()).splitlines()
        pairs = [line.partition("=")[::2] for line in lines]
        self.seen = Seen(dict(pairs), tuple(v for key, v in pairs if key == "old"))

    def run(self, script: str, data: Iterable[bytes] = ()) -> str:
        with self._naming():
            return self.shell.run(script, data)

    def read_last_error(self) -> Text:
        """Return the last line of etcd's log that looks like an error."""
        try:
            lines = self.shell.run(self.scripts.log()).splitlines()
        except BackendError:
            return NOTHING
        last = next(filter(_ERROR_LINE.search, reversed(lines)), "")
        return say("Its log says: {line}", line=quote(last, 600)) if last else NOTHING

    def read_data(self, progress: StageProgress) -> tuple[OpenCopy, bool]:
        """Return a copy of its data with the WAL applied, and whether it is new."""
        if self._copy and self._copy[0] == self.seen["stamp"]:
            return self._copy[1], False
        self._forget_copy()
        with self._naming():
            copy = self._apply_wal(self._download(progress), progress)
        self._copy = self.seen["stamp"], copy
        return copy, True

    def read_origin(self, progress: StageProgress) -> OpenCopy:
        script = self.scripts.origin(self.seen["origin"])
        with self._naming(), closing(self.shell.stream(script)) as chunks:
            return receive_database(chunks, self._stage, progress)

    def close(self) -> None:
        self._forget_copy()
        self.shell.close()

    @property
    def _stage(self) -> Text:
        return say("Reading the data of {name}", name=self.name)

    def _download(self, progress: StageProgress, attempt: int = 1) -> OpenCopy:
        size, script = int(self.seen["size"] or 0), self.scripts.archive()
        with PrivateCopy() as archive, closing(self.shell.stream(script)) as chunks:
            archive.require_space(2 * size)
            try:
                for _ in archive.fill(chunks):
                    progress(self._stage, min(archive.file.tell() / max(size, 1), 1))
            except BackendError as error:
                # A member that keeps restarting rewrites its database each time.
                if error.code != "repair_script_failed" or attempt == _COPY_ATTEMPTS:
                    raise
            else:
                copy = open_archive(archive.file, lambda *_: None)
                copy.verify()
                return copy
        return self._download(progress, attempt + 1)

    def _apply_wal(self, raw: OpenCopy, progress: StageProgress) -> OpenCopy:
        if not raw.commit:
            return raw
        stage = say("Applying the WAL of {name} to a copy", name=self.name)
        progress(stage, 0)
        script = self.scripts.apply_wal(raw.commit, int(self.seen["size"]))
        try:
            with closing(self.shell.stream(script)) as chunks:
                applied = receive_database(chunks, stage, progress)
        except BackendError as error:
            if error.code != "repair_script_failed":
                raise
            raw.data = replace(raw.data, damage=error.text)
            return raw
        return applied.succeed(raw)

    def _forget_copy(self) -> None:
        if self._copy:
            self._copy[1].close()
        self._copy = None

    @contextmanager
    def _naming(self) -> Iterator[None]:
        try:
            yield
        except BackendError as error:
            text = say("{name}: {why}", name=self.name, why=error.text)
            advice = error.advice
            if isinstance(error, Unavailable):
                advice = say(
                    "Run this again when it can be reached, or correct its --ssh or "
                    "--shell. Only if it is gone for good, name the member with --lost "
                    "instead."
                )
            raise type(error)(text, code=error.code, advice=advice) from error
