"""The procedures of installers that manage etcd's members themselves.

They have no scripts, because no test can run these programs.
"""

from collections.abc import Iterator

from clusters.core.repair.manual_steps import (
    KUBERNETES_NOTES,
    OPENSHIFT_STEP,
    ManualStep,
)
from clusters.core.repair.restore_targets import TALOS, Installer
from clusters.core.text import Text, join_sentences, say

_PORTS = {"k3s": 6443, "rke2": 9345}
_IF_COMPARED = say(
    "Continue only if the comparison shows that the data you keep contains the "
    "rest, or you accept the loss."
)
TALOS_SAVE = ManualStep(
    "save",
    say("Save the data of each member"),
    say(
        "Create the folder copies. For a member that serves, run “{snapshot}”. For any "
        "other, run “{copy}”. The files contain all keys and secrets.",
        snapshot="talosctl -n NODE etcd snapshot copies/NODE.db",
        copy="talosctl -n NODE cp /var/lib/etcd/member copies/NODE",
    ),
)
_TALOS_RESET = (
    "talosctl -n NODE reset --graceful=false --reboot --system-labels-to-wipe=EPHEMERAL"
)


def member_steps(
    installer: Installer, name: str, *, may_restart: bool = True
) -> Iterator[ManualStep]:
    """Yield the steps for one member of a cluster that has a quorum."""
    if not installer.reset_program:
        yield OPENSHIFT_STEP
        return
    restart = f"systemctl restart {installer.unit}"
    if installer.reset_program == TALOS:
        restart = "talosctl -n NODE reboot"
    text = say(
        "Run “{command}”. If it serves afterwards, you are done.", command=restart
    )
    if installer.runs_pod:
        text = say(
            "Restarting the unit leaves etcd running. Stop only its container with "
            "“{command}”; the kubelet starts it again. If it then serves, you "
            "are done.",
            command="/var/lib/rancher/rke2/bin/crictl -c "
            "/var/lib/rancher/rke2/agent/etc/crictl.yaml stop CONTAINER_ID",
        )
    title = say("Restart it if it has its data")
    if may_restart:
        yield ManualStep("restart", title, join_sentences(_IF_COMPARED, text))
    yield from _keep_off(installer, name)
    text = say(
        "Unless etcd no longer lists it, run “{command}”, and check again.",
        command="kubectl delete node NODE"
        if installer.unit
        else "talosctl -n HEALTHY_NODE etcd remove-member ID",
    )
    yield ManualStep(
        "remove",
        say("Remove {name} from the cluster", name=name),
        join_sentences(_IF_COMPARED, text),
    )
    yield _join_step(installer)


def quorum_steps(
    installer: Installer, server: str, others: str, file: str = ""
) -> Iterator[ManualStep]:
    """Yield the steps that restore `server`, from its own data or from a `file`."""
    if not (program := installer.reset_program):
        yield OPENSHIFT_STEP
        return
    if not file:
        text = say(
            "If a majority has exactly the data that you keep, one cluster ID, "
            "and no note of damage, start only those. You then need no "
            "further step."
        )
        yield ManualStep("start", say("Start the members that have their data"), text)
    yield from _keep_off(installer, others) if others else ()
    title = say("Restore it with {program}", program=installer.title)
    if program == TALOS:
        text = say(
            "Wipe each control plane node whose etcd is not in the state Preparing, "
            "with “{reset}”. Then run “{command}” once. For the file snap/db of a "
            "copied folder, add --recover-skip-hash-check; it lacks the writes that "
            "are only in the WAL. The other nodes then join by themselves.",
            reset=_TALOS_RESET,
            command=f"talosctl -n NODE bootstrap --recover-from={file or 'FILE'}",
        )
        yield ManualStep(
            "reset", title, text if file else join_sentences(_IF_COMPARED, text)
        )
        return
    yield ManualStep("reset", title, _describe_reset(installer, server, file))
    text = say(
        "Run “{command}” there, without --cluster-reset.",
        command=f"systemctl enable --now {installer.unit}",
    )
    title = say("Start only {names}", names=server)
    yield ManualStep("start-server", title, join_sentences(text, KUBERNETES_NOTES[1]))
    yield from (_join_step(installer),) if others else ()


def _keep_off(installer: Installer, names: str) -> Iterator[ManualStep]:
    if not installer.unit:
        return
    text = say(
        "Run “{command}” there. A removed server that restarts can begin a new, empty "
        "cluster.",
        command=f"systemctl disable --now {installer.unit}",
    )
    if installer.runs_pod:
        kill = say("Then run rke2-killall.sh, which stops etcd and all other Pods.")
        text = join_sentences(text, kill)
    title = say("Keep {names} off, also after a reboot", names=names)
    yield ManualStep("keep-off", title, text)


def _describe_reset(installer: Installer, server: str, file: str) -> Text:
    program = installer.reset_program
    command = f"{program} server --cluster-reset"
    first = join_sentences(
        _IF_COMPARED,
        say(
            "The reset keeps the server's own data, so use the server whose data you "
            "keep; these steps assume {name}.",
            name=server,
        ),
    )
    if file:  # with S3 configured, the path would be looked up in the bucket
        command += f" --etcd-s3=false --cluster-reset-restore-path=$PWD/{file}"
        command += " --token=TOKEN"
        first = say(
            "You need the server token from the time of the snapshot ({path}). The "
            "panel does not have it, and the snapshot is useless to {program} without "
            "it.",
            program=program,
            path=f"/var/lib/rancher/{program}/server/token",
        )
    return join_sentences(
        first,
        say(
            "On {name}, stop the service, and remove “server” from {config} and "
            "{variable} from its environment until the reset is done. Run “{command}” "
            "with the service's other flags. The revision is not raised.",
            name=server,
            config=f"/etc/rancher/{program}/config.yaml",
            variable=f"{program.upper()}_URL",
            command=command,
        ),
        say(
            "If the reset does not end, an alarm of a lost member blocks it. Meanwhile "
            "run “{command}”, with the certificates in {folder}.",
            command="etcdctl --endpoints=https://127.0.0.1:2379 alarm disarm",
            folder=f"/var/lib/rancher/{program}/server/tls/etcd",
        ),
    )


def _join_step(installer: Installer) -> ManualStep:
    title, program = say("Add each missing member again"), installer.reset_program
    if program == TALOS:
        text = say(
            "Run “{command}”. The node then joins by itself.", command=_TALOS_RESET
        )
        return ManualStep("join", title, text)
    text = say(
        "On one server at a time, move {folder} aside. In {config}, remove "
        "“cluster-init”, and set both “server: {url}” and “token”, or a new, empty "
        "cluster starts. Run “{command}”, and wait until etcd lists the member. A new "
        "machine joins by an ordinary installation, once you have deleted the "
        "old Node.",
        folder=installer.data_dir,
        config=f"/etc/rancher/{program}/config.yaml",
        url=f"https://RUNNING_SERVER:{_PORTS[program]}",
        command=f"systemctl enable --now {installer.unit}",
    )
    return ManualStep("join", title, text)
