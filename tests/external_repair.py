"""What the tests of repair steps share."""

import json
import os
import shlex
import shutil
import subprocess
from collections.abc import Iterable, Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.external.data_scripts import as_file_name
from clusters.core.external.survey import build_survey
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.etcd.external.survey import probe_endpoints
from tests import dependencies
from tests.diagnose import DEFINE_ETCDPANEL, connection_flags, read_report
from tests.external_etcd import EtcdProcess, ExternalEtcd

# A step that stops etcd says this, when it leaves the stop to the operator.
MAY_STOP = "etcd still uses"


def survey(etcd: ExternalEtcd) -> RepairSource:
    credentials = etcd.settings.credentials
    accesses = {
        url: MemberAccess(client=Endpoint.from_url(url), credentials=credentials)
        for url in etcd.urls
    }
    return RepairSource.from_survey(build_survey(probe_endpoints(accesses, 3)))


def programs(line: str) -> list[Path]:
    """Return what the steps ask for; etcd 3.4 has no etcdutl."""
    own, tools = dependencies.etcd_dir(line), dependencies.etcd_dir(max(line, "3.5"))
    return [own / "etcd", own / "etcdctl", tools / "etcdutl"]


def login_variables(etcd: ExternalEtcd) -> dict[str, str]:
    return {f"ETCDCTL_{key.upper()}": value for key, value in etcd.login.items()}


def assert_three_voters(etcd: ExternalEtcd) -> None:
    etcd.wait_healthy()
    rows = [row.split(", ") for row in etcd.etcdctl("member", "list").splitlines()]
    expected = [(member.name, "false") for member in etcd.members]
    assert sorted((row[2], row[-1]) for row in rows) == sorted(expected)
    assert len(survey(etcd).answering) == 3


def kill(*members: EtcdProcess) -> None:
    for member in members:
        member.kill()


def wipe(*members: EtcdProcess) -> None:
    kill(*members)
    for member in members:
        shutil.rmtree(member.folder / "data/member")


def start(etcd: ExternalEtcd, *members: EtcdProcess) -> ExternalEtcd:
    """Start members that have a quorum, and return them as a cluster."""
    for member in members:
        member.start()
    started = replace(etcd, members=list(members))
    started.wait_healthy()
    return started


def name_lost(*members: EtcdProcess) -> str:
    """Return the value of LOST."""
    return " ".join(as_file_name(member.name) for member in members)


def write_keys(etcd: ExternalEtcd, prefix: str, count: int) -> set[str]:
    """Return the keys whose writes were acknowledged."""
    keys = [f"{prefix}{number}" for number in range(count)]
    for key in keys:
        etcd.etcdctl("put", key, "acknowledged")
    return set(keys)


def assert_everywhere(etcd: ExternalEtcd, keys: set[str]) -> None:
    for member in etcd.members:
        read = replace(etcd, members=[member]).etcdctl("get", "--prefix", "")
        assert {key for key in keys if f"{key}\nacknowledged\n" not in read} == set()


class Operator:
    """Follows the steps for the installer `other`, and stops and starts etcd.

    Each member's folder is its machine's working directory, and `desk` is that of the
    operator's own machine. `exported` has the variables that all machines get.
    """

    def __init__(self, etcd: ExternalEtcd, folder: Path) -> None:
        self.etcd, self.desk = etcd, folder / "desk"
        self.steps: dict[str, list[dict[str, str]]] = {}
        self.exported: dict[str, str] = {}
        self.kept = Path()
        self.data_dir = f"{folder}/data of {{name}}"
        self.target = RestoreTarget.parse("", self.data_dir)
        self._path = f"{folder}{os.pathsep}{os.defpath}"
        (self.desk / "etcd-repair").mkdir(parents=True)
        for program in programs(etcd.line):
            (folder / program.name).symlink_to(program)
        for member in etcd.members:
            (folder / f"data of {member.name}").symlink_to(member.folder / "data")

    def follow(self, procedure: Any) -> None:
        self.steps = {s.name: list(map(asdict, s.scripts)) for s in procedure.steps()}

    def follow_printed(self, steps: Iterable[Mapping[str, Any]]) -> None:
        self.steps = {step["name"]: step["scripts"] for step in steps}

    def diagnose(self, *flags: str) -> dict[str, Any]:
        """Get the steps, if there are any, and return the report."""
        data_dir = f"--data-dir={self.data_dir}"
        report = read_report(*connection_flags(self.etcd), data_dir, *flags)
        self.follow_printed(report["repairs"][0]["steps"] if report["repairs"] else ())
        return report

    def follow_refusal(self, refusal: str) -> None:
        """Get the steps with the command that ends the refusal."""
        printed = self._run_at_desk(refusal.splitlines()[-1])
        self.follow_printed(printed["repairs"][0]["steps"])

    def members(self, step: str) -> list[EtcdProcess]:
        return [self._find(script["member"]) for script in self.steps[step]]

    def run(
        self,
        step: str,
        error: str = "",
        on: Iterable[EtcdProcess] | None = None,
        **variables: str,
    ) -> str:
        """Run its scripts, which all succeed or all fail; return what they print."""
        output = ""
        for member in self.members(step) if on is None else on:
            done = self._run_on(member, step, variables)
            assert bool(done.returncode) == bool(error), done.stdout + done.stderr
            assert error in done.stderr, done.stderr
            output += done.stdout + done.stderr * bool(error)
        return output

    def compare(self, keep: EtcdProcess | str | None = None) -> dict[str, Any]:
        """Compare the saved files, apply WALs if asked, and export a choice.

        Without a member or file to `keep`, the first choice must lose nothing.
        """
        found = self._compare_files()
        if found["apply_wal"]:
            self.run("apply-wal", **_read_export(found["apply_wal"]))
            found = self._compare_files()
            assert not found["apply_wal"]
        options = found["options"]
        if keep is None:
            assert not options[0]["gives_up"], found
        else:
            word = keep if isinstance(keep, str) else self.file(keep).stem
            options = [one for one in options if f"{word}:keep:" in one["command"]]
        self.exported |= _read_export(options[0]["command"])
        self.kept = self.desk / options[0]["keep"]
        return dict(found | options[0])

    def save_and_compare(self, keep: EtcdProcess | str | None = None) -> dict[str, Any]:
        self.run("save")
        return self.compare(keep)

    def file(self, member: EtcdProcess) -> Path:
        """Return the file to which these steps save the member."""
        name = as_file_name(self._find_script(member, "save")["member"])
        return member.folder / f"etcd-repair/{name}.data"

    def stop(self, step: str = "stop", on: Iterable[EtcdProcess] | None = None) -> None:
        """Stop each member, but only once its script has said so."""
        for member in self.members(step) if on is None else on:
            if member.process and member.process.poll() is None:
                self.run(step, MAY_STOP, [member])
                member.process.terminate()
                member.process.wait()
            self.run(step, on=[member])

    def restore(self, **variables: str) -> ExternalEtcd:
        """Copy the kept file to the chosen members, restore it and start them."""
        members = self.members("restore")
        for member in members:
            _copy_newer(self.kept, member.folder / "etcd-repair")
        self.run("restore", **variables)
        for member in members:
            member.start()
        self.run("verify")
        return replace(self.etcd, members=members)

    def add(self, step: str) -> None:
        """Add, start and promote a member. Repeating its steps changes nothing."""
        (member,) = self.members(step)
        printed = self.run(step)
        assert self.run(step) == printed
        member.flags += [line for line in printed.splitlines() if line[:2] == "--"]
        member.start()
        assert "does not answer" not in self.run(step.replace("add", "promote"))
        assert "--initial-cluster" not in self.run(step)

    def join(self) -> None:
        """Run the steps that follow the removal or the restore."""
        for step in self.steps:
            if step.startswith("add-"):
                self.add(step)
            elif step in {"disarm", "defragment-new"}:
                self.run(step)
        assert_three_voters(self.etcd)

    def replace_data(self, **variables: str) -> None:
        """Stop the members that the steps name, and give them the kept data."""
        if "stop" in self.steps:
            self.stop()
        if "restore" in self.steps:
            self.restore(**variables)
            self.run("alarms")
        elif "remove" in self.steps:
            self.run("remove")
        self.join()

    def _find(self, name: str) -> EtcdProcess:
        return next(one for one in self.etcd.members if name in {one.name, one.url})

    def _find_script(self, member: EtcdProcess, step: str) -> dict[str, str]:
        return next(s for s in self.steps[step] if self._find(s["member"]) is member)

    def _run_on(
        self, member: EtcdProcess, step: str, variables: Mapping[str, str]
    ) -> subprocess.CompletedProcess[str]:
        script = self._find_script(member, step)
        asked = {"MEMBER_NAME": member.name, "PEER_URLS": member.peer_url}
        asked = asked if script["member"] == member.url else {}
        return self._sh(script["text"], member.folder, {**asked, **variables})

    def _run_at_desk(self, command: str) -> Any:
        done = self._sh(f"{DEFINE_ETCDPANEL}{command} --json", self.desk, {})
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout)

    def _compare_files(self) -> Any:
        for member in self.etcd.members:
            for file in member.folder.glob("etcd-repair/*.data"):
                _copy_newer(file, self.desk / "etcd-repair")
        return self._run_at_desk(self.steps["compare"][0]["text"])

    def _sh(
        self, text: str, folder: Path, variables: Mapping[str, str]
    ) -> subprocess.CompletedProcess[str]:
        own = {"PATH": self._path, **login_variables(self.etcd), **self.exported}
        return subprocess.run(
            ["sh"],
            input=text,
            cwd=folder,
            env={**own, **variables},
            capture_output=True,
            text=True,
            check=False,
        )


def _read_export(line: str) -> dict[str, str]:
    _, assignment = shlex.split(line)
    name, _, value = assignment.partition("=")
    return {name: value}


def _copy_newer(file: Path, folder: Path) -> None:
    """Link it, because an archive has a WAL of 64 MB."""
    folder.mkdir(exist_ok=True)
    copy = folder / file.name
    if not copy.exists() or copy.stat().st_mtime_ns < file.stat().st_mtime_ns:
        copy.unlink(missing_ok=True)
        copy.hardlink_to(file)
