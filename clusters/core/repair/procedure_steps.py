"""The steps from which the procedures by hand are assembled.

The commands are plain, and decide nothing: the user reads each result. etcdctl runs on
the user's own machine, which has the credentials.
"""

from collections.abc import Iterator, Sequence
from shlex import quote

from clusters.core.etcd.releases import Version
from clusters.core.repair.manual_steps import ManualStep, Script, as_word
from clusters.core.repair.repair_machines import NO_MOVES, Machines, Moves, url_variable
from clusters.core.repair.restore_targets import STOPPED_POD
from clusters.core.text import NOTHING, Text, join_sentences, say

COPIES = "copies"
# The step that promotes a learner whose ID is known
PROMOTE_LISTED = "promote"
_FIRST_WITH_LEARNERS = Version(3, 4, 0)
_FIND_DATA = "find / -path /proc -prune -o -path '*/member/snap/db' -print"
_SETTINGS = "data.dir|wal.dir|config.file|force.new.cluster|EnvironmentFile|path:"
_KUBEADM_JOIN = say(
    "Instead of these steps, a new machine can join with kubeadm. Delete the old Node "
    "with kubectl delete node, and run kubeadm join --control-plane, with the "
    "--certificate-key from kubeadm init phase upload-certs --upload-certs."
)
_NO_FORCE = say(
    "Remove force-new-cluster from the settings of every member: at each start, it "
    "expels the others."
)


def ask_step(machines: Machines, text: Text) -> ManualStep:
    script = Script("", machines.format_command("diagnose"))
    return ManualStep("ask", say("Ask every member whether it serves"), text, (script,))


def check_step(machines: Machines, joined: Sequence[str] = ()) -> ManualStep:
    text = say(
        "Every member must serve, and all in one cluster. Once you no longer need "
        "them, delete the copies and the folders named before-…: they contain all keys "
        "and secrets."
    )
    command = machines.format_command("diagnose", moves=machines.find_moves(joined))
    return ManualStep("check", say("Check the cluster"), text, (Script("", command),))


def login_steps(machines: Machines) -> Iterator[ManualStep]:
    """Yield the credentials for steps that need no data directory."""
    if lines := machines.format_login():
        text = say("Correct any paths. A password is asked for once, and not shown.")
        yield ManualStep(
            "login", say("Set the credentials"), text, (Script("", lines),)
        )


def connection_steps(
    machines: Machines, endpoints: Sequence[str], moves: Moves = NO_MOVES
) -> Iterator[ManualStep]:
    """Yield the step that gives the panel these endpoints, if they may be new."""
    source = machines.source
    may_differ = {*endpoints} != {*source.endpoints} or moves.keys() & {*endpoints}
    if source.cluster and may_differ:
        yield ManualStep(
            "connection",
            say("Give the panel the new address"),
            say(
                "Skip this if no address has changed. The panel checks only its own "
                "endpoints, and needs the key and the password again for a new one. "
                "Correct any paths. If it uses metrics URLs, also give each with "
                "--metrics-url."
            ),
            (Script("", machines.format_set_connection(endpoints, moves)),),
        )


def look_steps(
    machines: Machines, names: Sequence[str], *, has_copies: bool = True
) -> Iterator[ManualStep]:
    """Yield the steps that find the data of these members, and set $DATA."""
    installer, log, settings = machines.installer, [], []
    if installer.runs_pod:
        log = ["tail -qn 20 /var/log/pods/kube-system_etcd-*/etcd/*.log"]
    elif installer.unit:
        log = [f"journalctl --no-pager --lines=20 --unit={installer.unit}"]
    search = f"grep -Ehis '{_SETTINGS}'"
    if installer.is_static_pod:
        settings = [f"{search} {installer.config} {STOPPED_POD}"]
    elif installer.config:
        settings = [f"systemctl cat {installer.unit} | {search} - {installer.config}"]
    others = [name for name in machines.voters if name not in names and settings]
    text = say(
        "Read etcd's log. A full disk, an expired certificate or a blocked port needs "
        "no new member: correct that instead. The search lists every etcd database on "
        "the machine. Only if it finds none, and every disk is mounted, does the "
        "machine have no data."
    )
    yield ManualStep(
        "look",
        say("Look at {name}", name=", ".join(names)),
        join_sentences(text, _NO_FORCE),
        (
            *(Script(name, "\n".join([*log, *settings, _FIND_DATA])) for name in names),
            *(Script(name, settings[0]) for name in others),
        ),
    )
    own = machines.format_login(*[f"mkdir -m 700 {COPIES}"] * has_copies)
    yield ManualStep(
        "setup",
        say("Set the data directory and the credentials"),
        say(
            "The path below is only a guess. Correct it to the folder that contains "
            "member/snap/db, or on a machine without data, to etcd's --data-dir. For a "
            "container, use the volume's path on the host. If etcd has a --wal-dir, "
            "stop it, move that folder to $DATA/member/wal, and remove the setting. "
            "etcdctl takes its certificates and login from the ETCDCTL_* variables, "
            "whose paths may need correcting too. A password is asked for once, and "
            "not shown."
        ),
        (
            *(Script(n, f"export DATA={machines.format_data_dir(n)}") for n in names),
            *([Script("", own)] if own else []),
        ),
    )


def stop_step(
    machines: Machines, names: Sequence[str], text: Text, name: str = "stop"
) -> ManualStep:
    installer, lines = machines.installer, list(machines.installer.stop)
    if installer.is_static_pod:  # the kubelet reads its manifests every 20 seconds
        lines.append("sleep 20; while pgrep -x etcd; do sleep 1; done")
    elif lines:
        lines += [
            "# Like systemctl disable, which would also delete a linked unit:",
            f"rm -f /etc/systemd/system/*.wants/{installer.unit}.service",
        ]
    else:
        how = say(
            "With systemd, stop and disable its unit. With Docker, run “docker update "
            "--restart=no NAME” and “docker stop NAME”. Undo that when you start the "
            "member again."
        )
        text = join_sentences(text, how)
    title = say("Keep {names} off, also after a reboot", names=", ".join(names))
    scripts = tuple(Script(one, "\n".join(lines)) for one in names if lines)
    return ManualStep(name, title, text, scripts)


def start_scripts(machines: Machines, names: Sequence[str]) -> tuple[Script, ...]:
    installer = machines.installer
    reload = ["systemctl daemon-reload"] if installer.unit else []
    text = " && ".join([*reload, *installer.enable, *installer.start])
    return tuple(Script(name, text) for name in names if text)


def save_step(
    machines: Machines, names: Sequence[str], *snapshots: str, first: Text = NOTHING
) -> ManualStep:
    """Archive the members' data directories, after the commands `snapshots`."""
    text = say(
        "Copy each archive into the folder {folder} on your own machine. If ls fails, "
        "DATA is wrong, unless the search has found no data there.",
        folder=COPIES,
    )
    archive = (
        'ls "${{DATA:?}}/member" && (umask 077; tar -czhf {}.tar.gz -C "$DATA" member)'
    )
    return ManualStep(
        "save",
        say("Save the data of {names}", names=", ".join(names)),
        join_sentences(first, text),
        (
            *([Script("", "\n".join(snapshots))] if snapshots else []),
            *(Script(n, archive.format(machines.name_file(n))) for n in names),
        ),
    )


def format_snapshot(machines: Machines, name: str, file: str) -> str:
    """Return the command that saves a member; etcdctl takes only one endpoint here."""
    command = f"snapshot save {COPIES}/{as_word(file)}.db"
    return machines.format_etcdctl(machines.list_urls([name])[:1], command)


def compare_step(advice: Text) -> ManualStep:
    text = say(
        "This applies each copy's WAL, which can have acknowledged writes that its "
        "database lacks. It then shows what each choice loses. Neither a majority nor "
        "a higher revision proves that data is right."
    )
    command = f"etcdpanel diagnose --compare {COPIES}/* --apply-wal applied"
    title = say("Compare the data, and decide what is lost")
    return ManualStep(
        "compare", title, join_sentences(text, advice), (Script("", command),)
    )


def join_steps(
    machines: Machines, names: Sequence[str], voters: Sequence[str], folder: str
) -> Iterator[ManualStep]:
    """Add the stopped members to the serving `voters`. Old data goes to `folder`."""
    version = Version.parse(machines.source.version) or _FIRST_WITH_LEARNERS
    has_learners, voters = version >= _FIRST_WITH_LEARNERS, list(voters)
    first = _KUBEADM_JOIN if machines.installer.is_static_pod else NOTHING
    moves = machines.find_moves(names)
    for number, name in enumerate(names, 1):
        flags = (
            f"{'--learner ' * has_learners}--peer-urls={machines.format_peers(name)}"
        )
        add = ("member add", flags, "--", machines.format_name(name))
        text = say(
            "If etcd calls the cluster unhealthy, wait 10 seconds and try again. Only "
            "once the member is added, rename its old data; skip that on a machine "
            "without data. On a new machine, first install etcd with its settings and "
            "certificates, but do not start it. If its address has changed, correct "
            "each URL of it here. The later steps then use the new address."
        )
        urls = machines.find_client_urls(name)[:1]
        lines = (
            *(f"export {url_variable(number)}={quote(url)}" for url in urls),
            machines.format_etcdctl(machines.list_urls(voters), *add, moves=moves),
        )
        yield ManualStep(
            f"add-{number}",
            say("Add {name} again", name=name),
            join_sentences(first, machines.describe_unknown(name), text),
            (
                Script("", "\n".join(lines)),
                Script(name, format_set_aside(folder)),
            ),
        )
        yield ManualStep(
            f"start-{number}",
            say("Start {name} with the new settings", name=name),
            _describe_settings(machines),
            start_scripts(machines, [name]),
        )
        if has_learners:
            yield promote_step(machines, name, voters, f"promote-{number}", moves)
        voters.append(name)
    yield from connection_steps(machines, machines.source.endpoints, moves)


def format_set_aside(folder: str) -> str:
    return f'mv -T "${{DATA:?}}/member" "$DATA/{folder}"'


def promote_step(
    machines: Machines,
    name: str,
    voters: Sequence[str],
    step: str,
    moves: Moves = NO_MOVES,
) -> ManualStep:
    """Promote a learner, which is found by its name: its address may have changed."""
    urls, member = machines.list_urls(voters), machines.members[name]
    listing = machines.format_etcdctl(urls, "member list", moves=moves)
    search = f"grep -F ', started, '{machines.format_name(name)}', '"
    find = f"id=$({listing} |\n  {search} | cut -d, -f1)"
    if step == PROMOTE_LISTED:
        find = f"id={quote(member.id)}"
    promote = 'member promote "${id:?The member has not started yet.}"'
    # With authentication, a follower may forward a promotion without its user.
    tries = (machines.format_etcdctl([url], promote, moves=moves) for url in urls)
    text = f"{find}\n" + " ||\n".join(tries)
    return ManualStep(
        step,
        say("Promote {name}", name=name),
        say(
            "This fails until the member has caught up, so repeat it. Skip it if the "
            "member is meant to remain a learner."
        ),
        (Script("", text),),
    )


def _describe_settings(machines: Machines) -> Text:
    installer = machines.installer
    text = say(
        "First set its initial-cluster to the ETCD_INITIAL_CLUSTER that etcdctl has "
        "printed, and its initial-cluster-state to existing. With the state new, it "
        "can begin an empty cluster. Remove any discovery setting and "
        "force-new-cluster."
    )
    if not installer.config:
        where = say("A container must be created again with these settings.")
        return join_sentences(text, where)
    config = STOPPED_POD if installer.is_static_pod else installer.config
    return join_sentences(text, say("The settings are usually in {file}.", file=config))
