"""The steps with which an operator restores an external cluster in place."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from shlex import quote

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.revisions import FIRST_ETCDUTL, FIRST_WITH_BUMP
from clusters.core.errors import ConflictError
from clusters.core.etcd import ids
from clusters.core.etcd.releases import Version
from clusters.core.external.members import ExternalMember
from clusters.core.external.snapshots import OPENSHIFT
from clusters.core.repair import own_procedures, procedure_steps
from clusters.core.repair import restore_scripts as scripts
from clusters.core.repair.data_location import check_lines, locate_lines
from clusters.core.repair.manual_steps import (
    FIRST_WITHOUT_V2,
    KEEP_OFF_NOTE,
    KUBERNETES_NOTES,
    LEARNERS_NOTE,
    OPENSHIFT_STEP,
    V2_NOTE,
    ManualStep,
    Script,
    accept_step,
    digest,
    name_voters,
    rounded_bump,
)
from clusters.core.repair.repair_machines import Machines
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import (
    INSTALLERS,
    RestoreTarget,
)
from clusters.core.text import Text, join_sentences, say

_FIRST_WITH_V3_DEFAULT = Version(3, 4, 0)


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreSource:
    """A snapshot, and what is known about its cluster now.

    The file is at `panel_url` + `download_path`; the former may be unknown.
    `application` is KUBERNETES or OPENSHIFT if the panel has found its keys. A
    connected cluster has `endpoints`, and `connection` has the flags that reach it.
    """

    snapshot_id: str
    manifest: Manifest
    members: Sequence[ExternalMember]
    version: str
    cluster_id: str
    highest_revision: int
    is_connected: bool
    panel_url: str
    download_path: str
    application: str = ""
    endpoints: Sequence[str] = ()
    connection: str = ""


class ManualRestore:
    """Builds the steps for one snapshot; raises ConflictError if it cannot.

    Equal inputs give equal commands, so members can be served by separate requests.
    Other inputs give another token, which keeps mismatched members from joining.
    If members are `chosen`, only they are restored, and the others join afterwards.
    """

    def __init__(
        self, source: RestoreSource, target: RestoreTarget, chosen: Sequence[str] = ()
    ) -> None:
        self._source, self._target = source, target
        self._installer = INSTALLERS[target.installer]
        self._file = f"etcd-snapshot-{source.snapshot_id[:8]}.db"
        self._version = Version.parse(source.version) or FIRST_WITH_BUMP
        self._voters = self._all_voters = name_voters(source.members)
        if not self._voters and not self._installer.reset_program:
            raise _members_unknown_error(source.manifest.cluster)
        seen = RepairSource(
            members=source.members,
            version=source.version,
            endpoints=source.endpoints,
            connection=source.connection,
            cluster=source.manifest.cluster if source.is_connected else "",
        )
        self._machines = Machines(seen, target)
        self._chosen = self._machines.choose(chosen)
        if self._chosen:
            self._voters = {name: self._all_voters[name] for name in self._chosen}
        self._others = [name for name in self._all_voters if name not in self._voters]
        self._initial_cluster = ",".join(
            f"{name}={url}" for name, m in self._voters.items() for url in m.peer_urls
        )
        bump = rounded_bump(source.manifest.revision, source.highest_revision)
        self._bump = bump if self._raises_revision else 0
        inputs = (source.snapshot_id, source.cluster_id, self._initial_cluster)
        self._token = f"restore-{digest(*inputs, self._bump)}"
        self._new_id = ids.cluster_id(
            ids.member_id(member.peer_urls, self._token)
            for member in self._voters.values()
        )

    @property
    def new_cluster_id(self) -> str:
        """Return the ID after the restore, or "" if the installer chooses it."""
        is_own = self._installer.reset_program or self._source.application == OPENSHIFT
        return "" if is_own else ids.as_hex(self._new_id)

    @property
    def _is_kubernetes(self) -> bool:
        return self._installer.is_kubernetes or bool(self._source.application)

    @property
    def _raises_revision(self) -> bool:
        # Older tools also leave the members that were not chosen in the database.
        needs_etcdutl = self._is_kubernetes or bool(self._chosen)
        return self._version >= FIRST_WITH_BUMP or needs_etcdutl

    def notes(self) -> Iterator[Text]:
        """Yield what the operator must know before the first step."""
        if self._source.application == OPENSHIFT:
            yield say(
                "This is the etcd of OpenShift. Restore it "
                "with OpenShift's cluster-restore.sh, from a backup that "
                "cluster-backup.sh made. That needs the backup's "
                "static_kuberesources_*.tar.gz, which the panel does not have."
            )
            return
        yield say(
            "Everything written after the snapshot is lost. Take a snapshot first if "
            "the cluster still answers."
        )
        if self._others:
            yield KEEP_OFF_NOTE
        if self._installer.reset_program:
            return
        yield say(
            "Run the commands as root on each member's machine, in one directory, and "
            "finish each step on all members before the next. They stop at the first "
            "error and delete no data."
        )
        if not self._source.is_connected:
            yield say(
                "The cluster is not connected, so these are its members at the time of "
                "the snapshot. Check that they are still the same."
            )
        if len(self._all_voters) < len(self._source.members):
            yield LEARNERS_NOTE
        if self._version < FIRST_WITHOUT_V2 and not self._is_kubernetes:
            yield V2_NOTE
        if not self._raises_revision:
            yield say(
                "The tools of etcd {version} cannot raise the revision. Restart all "
                "clients afterwards: their watches would miss events without an error.",
                version=str(self._version),
            )
        yield from self._client_notes()

    def _client_notes(self) -> Iterator[Text]:
        if self._is_kubernetes:
            yield from KUBERNETES_NOTES
        if self._installer.note:
            yield self._installer.note

    def steps(self) -> Iterator[ManualStep]:
        if self._source.application == OPENSHIFT:
            yield OPENSHIFT_STEP
            return
        yield self._download()
        if self._installer.reset_program:
            server, *others = self._chosen + self._others or [*self._voters] or ["NODE"]
            yield from own_procedures.quorum_steps(
                self._installer, server, ", ".join(others), self._file
            )
            yield from self._accept()
            return
        yield self._prepare()
        yield from self._replace_data()
        yield from self._accept()
        yield from self._join()
        enable = self._installer.enable if self._others else ()
        yield ManualStep(
            "undo",
            say("Only to undo: go back to the old data"),
            say(
                "Stop all members, run this on each, and start them again. The "
                "restored data is kept. Save these commands now: once you have "
                "accepted the new cluster ID, the panel shows those of another restore."
            ),
            self._each(
                lambda _, data: scripts.undo_script(data, self._token, enable),
                everywhere=True,
            ),
        )

    def _join(self) -> Iterator[ManualStep]:
        machines, others, folder = self._machines, self._others, f"before-{self._token}"
        if others:
            yield from procedure_steps.look_steps(machines, others, has_copies=False)
            yield from procedure_steps.join_steps(
                machines, others, self._chosen, folder
            )

    def _download(self) -> ManualStep:
        source = self._source
        text = scripts.download_script(
            self._file, source.manifest.sha256, source.panel_url, source.download_path
        )
        description = say(
            "Set ETCDPANEL_TOKEN to an operator's API token. If the machine cannot "
            "reach the panel, copy the file there first (etcdpanel snapshot download "
            "{id} {file}); the commands then only check it.",
            id=source.snapshot_id[:8],
            file=self._file,
        )
        if not source.panel_url:
            first = say("Set ETCDPANEL_URL to the panel's address.")
            description = join_sentences(first, description)
        names = self._voters or [self._installer.title]
        each = tuple(Script(name, text) for name in names)
        return ManualStep("download", say("Download the snapshot"), description, each)

    def _prepare(self) -> ManualStep:
        has_own_etcdutl = self._version >= FIRST_ETCDUTL
        uses_etcdutl = has_own_etcdutl or self._raises_revision
        program = "etcdutl" if uses_etcdutl else "ETCDCTL_API=3 etcdctl"
        release = max(self._version, FIRST_WITH_BUMP) if self._bump else self._version
        bump = [f"--bump-revision={self._bump}", "--mark-compacted"]

        def build(name: str, locate: Sequence[str]) -> str:
            flags = [
                f"--name={name}",
                f"--initial-advertise-peer-urls={','.join(self._voters[name].peer_urls)}",
                f"--initial-cluster={self._initial_cluster}",
                f"--initial-cluster-token={self._token}",
                *(bump if self._bump else ()),
            ]
            sha256 = self._source.manifest.sha256
            command = [program, *map(quote, flags)]
            check = check_lines(self._voters[name].id, self._target)
            return scripts.prepare_script(
                self._file, sha256, [*locate, *check], self._token, command
            )

        description = say(
            "The members may keep running. This needs {program} of etcd {version} or a "
            "later patch release, and disk space for a second copy of the data. If a "
            "member has lost its data, first create an empty directory named member in "
            "its data directory, owned by etcd's user.",
            program=program.rpartition(" ")[2],
            version=str(release),
        )
        title = say("Restore it next to the current data")
        return ManualStep("prepare", title, description, self._each(build))

    def _replace_data(self) -> Iterator[ManualStep]:
        installer, token = self._installer, self._token
        stop = (
            say("The cluster is down from here on.")
            if installer.stop
            else say("Stop etcd with its service manager or container runtime.")
        )
        start = say("Start etcd with its usual configuration; nothing in it changes.")
        if self._is_kubernetes:
            first = say("No Kubernetes API server may keep running, on any machine.")
            then = say("Then start the Kubernetes API servers that you stopped.")
            stop, start = join_sentences(first, stop), join_sentences(start, then)
        yield ManualStep(
            "stop",
            say("Stop all members"),
            stop,
            self._each(
                lambda _, data: scripts.stop_script(installer, data), everywhere=True
            ),
        )
        if self._others:
            when = say(
                "Old members could form a second cluster. Do this now, and on a lost "
                "machine as soon as it returns, but not after you have added its "
                "member again."
            )
            yield procedure_steps.stop_step(
                self._machines, self._others, when, "keep-off"
            )
        yield ManualStep(
            "switch",
            say("Switch to the restored data"),
            say(
                "The old data stays in the data directory as {folder}. Delete it when "
                "you no longer need it.",
                folder=f"before-{token}",
            ),
            self._each(lambda _, data: scripts.switch_script(data, token)),
        )
        yield ManualStep(
            "start",
            say("Start only {names}", names=", ".join(self._chosen))
            if self._chosen
            else say("Start all members"),
            start,
            self._each(
                lambda _, _data: scripts.start_script(
                    installer, enable=bool(self._chosen)
                )
            ),
        )
        yield ManualStep(
            "verify",
            say("Check each member"),
            say(
                "If etcdctl needs other certificates or another user, set its "
                "ETCDCTL_* variables first. A user's password is asked for, and not "
                "shown. Users and passwords are those of the snapshot. So "
                "are alarms, which fail this check: “etcdpanel diagnose” explains them."
            ),
            self._each(lambda name, _: self._verify_script(self._voters[name])),
        )

    def _verify_script(self, member: ExternalMember) -> str:
        url = next(filter(str.isprintable, member.client_urls), "127.0.0.1:2379")
        is_v2 = self._version < _FIRST_WITH_V3_DEFAULT
        return scripts.verify_script(
            self._installer, url, self._new_id, v2=is_v2, user=self._machines.user
        )

    def _accept(self) -> Iterator[ManualStep]:
        if self._source.is_connected:
            yield accept_step(self._source.manifest.cluster, self.new_cluster_id)

    def _each(
        self, build: Callable[[str, Sequence[str]], str], *, everywhere: bool = False
    ) -> tuple[Script, ...]:
        """Build a script from each restored member's name and its `locate` lines."""
        voters = self._all_voters if everywhere else self._voters
        word = self._machines.format_data_dir
        built = (
            Script(name, build(name, locate_lines(word(name), self._target)))
            for name in voters
        )
        return tuple(script for script in built if script.text)


def _members_unknown_error(name: str) -> ConflictError:
    return ConflictError(
        say("The panel does not know the members and peer URLs of {name}.", name=name),
        code="members_unknown",
        advice=say(
            "A gRPC proxy hides them. Give the connection a member's own endpoint, or "
            "restore the snapshot as a new cluster."
        ),
    )
