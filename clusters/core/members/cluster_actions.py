"""The actions on a running cluster, each declared once.

A declaration yields the confirmation page, the REST route with its serializer, the
command's flags and the admin site's menu entry. Django finds commands by file name, so
each also needs its stub in `clusters/management/commands/`.
"""

from dataclasses import replace
from operator import not_

from clusters.core.members.declaration import Argument, ClusterAction, PageText
from clusters.core.members.move_arguments import WAIT_FOR_CLIENTS, parse_host_names
from clusters.core.members.tls_actions import TLS_ACTIONS
from clusters.core.provisioning.fields import FieldKind
from clusters.core.reconfiguration.space import (
    SPACE_OPTIONS,
)
from clusters.core.text import say

_DATA_KEPT = say("Any remaining data is kept for a day.")
_MOVED_DATA_KEPT = say("The data of a member that has moved is kept for a day.")
_SNAPSHOT = Argument(
    name="snapshot",
    kind=FieldKind.FLAG,
    fallback=True,
    label=say("Do not take a snapshot first"),
    help=say("Take a snapshot first."),
    attribute="no_snapshot",
    convert=not_,
)
_PAUSE_ON_FAILURE = Argument(
    name="pause_on_failure",
    kind=FieldKind.FLAG,
    label=say("If a member fails to start, pause and let me decide"),
    help=say("If a member does not start, pause instead of rolling back all members."),
)
_ONLY_MEMBER_CHANGES = say(
    "The only member restarts with this change. If it does not start, the change is "
    "rolled back."
)
# For both an upgrade and a downgrade that was given such a release
OLDER_PATCH_PAGE = PageText(
    title=say("Downgrade {name}"),
    description=say(
        "Members restart one at a time with an older patch release, the leader last. "
        "If one does not start, all changes are rolled back."
    ),
    single_description=_ONLY_MEMBER_CHANGES,
    button=say("Downgrade to {version}"),
    icon="down",
)
_VERSION_ARGUMENTS = (
    Argument(
        name="version",
        label=say("Version"),
        help=say(
            "Such as 3.6.17, or 3.6 for its newest patch. Default: the next version on "
            "the path."
        ),
        positional=True,
    ),
    Argument(
        name="image",
        label=say("Image"),
        help=say(
            "Image with that version. Needed if the tag of the current image is not a "
            "version."
        ),
        metavar="IMAGE",
    ),
    _PAUSE_ON_FAILURE,
    _SNAPSHOT,
)

CLUSTER_ACTIONS = (
    ClusterAction(
        command="resize_cluster",
        kind="resize",
        path="resize/",
        url_name="cluster_resize",
        body_name="ResizeBody",
        label=say("Resize…"),
        summary=say("Change the number of members of a cluster."),
        examples=("shop 5 --wait", "shop 3 --dry-run"),
        arguments=(
            Argument(
                name="size",
                kind=FieldKind.NUMBER,
                label=say("Members afterwards"),
                help=say("Number of voters afterwards: 1, 3, 5 or 7."),
                positional=True,
                required=True,
            ),
            Argument(
                name="hosts",
                kind=FieldKind.TEXTS,
                label=say("Host of new members"),
                help=say("Hosts for new members, in turn."),
                argument="--host",
                metavar="NAME",
                convert=tuple,
            ),
            replace(
                _SNAPSHOT,
                help=say("Take a snapshot first if fewer than 3 members will be left."),
            ),
        ),
        page=PageText(
            title=say("Resize {name}"),
            description=say(
                "Members join or leave one at a time. The cluster keeps serving."
            ),
            button=say("Resize to {size}"),
        ),
    ),
    ClusterAction(
        command="add_member",
        kind="add",
        path="members/add/",
        url_name="member_add",
        rest_path="members/",
        body_name="AddBody",
        label=say("Add a member…"),
        summary=say("Add a member to a cluster."),
        details=say("The new member copies the data and votes once it has caught up."),
        examples=("shop --wait", "shop --host big --dry-run"),
        arguments=(
            Argument(
                name="name",
                label=say("Name"),
                help=say("Name of the member. Default: the next number."),
                argument="--member",
                metavar="NAME",
            ),
            Argument(
                name="host",
                label=say("Host of new members"),
                help=say(
                    "Host to run it on. Default: the one with the fewest members."
                ),
                metavar="NAME",
                attribute="hosts",
                convert=lambda host: (host,) if host else (),
            ),
        ),
        page=PageText(
            title=say("Add a member to {name}"),
            description=say(
                "The new member copies the data and votes once it has caught up."
            ),
            button=say("Add the member"),
            icon="plus",
        ),
    ),
    ClusterAction(
        command="spread_cluster",
        kind="move",
        path="spread/",
        url_name="cluster_spread",
        body_name="SpreadBody",
        may_need_confirm=True,
        label=say("Spread…"),
        summary=say("Spread the members of a cluster over several hosts."),
        details=say(
            "Members on one machine first get its address, one at a time. A dry run "
            "lists the endpoints that clients lose and gain."
        ),
        examples=(
            "shop --hosts m1,m2,m3 --dry-run",
            "shop --hosts m1,m2,m3 --accept no_tls --wait",
        ),
        arguments=(
            Argument(
                name="hosts",
                kind=FieldKind.TEXTS,
                label=say("Target hosts"),
                help=say(
                    "Hosts to spread the members over. Default: the best ones by zone "
                    "and load."
                ),
                metavar="NAME",
                convert=parse_host_names,
            ),
            WAIT_FOR_CLIENTS,
        ),
        page=PageText(
            title=say("Spread {name} over several hosts"),
            description=say(
                "Members move one at a time until the hosts have equal shares. The "
                "cluster keeps serving."
            ),
            button=say("Spread the members"),
            icon="rows",
            footnote=_MOVED_DATA_KEPT,
        ),
    ),
    ClusterAction(
        command="move_member",
        kind="move",
        path="members/<str:member>/move/",
        url_name="member_move",
        body_name="MoveBody",
        may_need_confirm=True,
        label=say("Move to another host…"),
        summary=say("Move a member to another host."),
        details=say(
            "A new member with a new name joins there and votes before the old one "
            "leaves."
        ),
        examples=("shop etcd2 --host m4 --wait", "shop etcd2 --dry-run"),
        arguments=(
            Argument(
                name="host",
                label=say("New host"),
                help=say("Host to move it to. Default: the best one by zone and load."),
                metavar="NAME",
                attribute="hosts",
                convert=lambda host: (host,) if host else (),
            ),
            WAIT_FOR_CLIENTS,
        ),
        page=PageText(
            title=say("Move {name} to another host"),
            description=say(
                "A new member with a new name joins there and votes before the old one "
                "leaves."
            ),
            button=say("Move {name}"),
            icon="leave",
            footnote=_MOVED_DATA_KEPT,
        ),
    ),
    ClusterAction(
        command="restart_member",
        kind="restart",
        path="members/<str:member>/restart/",
        url_name="member_restart",
        may_need_confirm=True,
        label=say("Restart…"),
        summary=say("Restart a member."),
        examples=("shop etcd2 --wait",),
        page=PageText(
            title=say("Restart {name}?"),
            description=say(
                "The member shuts down gracefully and starts again with the same data."
            ),
            button=say("Restart {name}"),
            icon="again",
        ),
    ),
    ClusterAction(
        command="stop_member",
        kind="stop",
        path="members/<str:member>/stop/",
        url_name="member_stop",
        may_need_confirm=True,
        label=say("Stop…"),
        summary=say("Stop a member until you start it again."),
        examples=("shop etcd2 --wait",),
        page=PageText(
            title=say("Stop {name}?"),
            description=say(
                "The member stays stopped until you start it. Its data is kept."
            ),
            button=say("Stop {name}"),
            icon="block",
        ),
    ),
    ClusterAction(
        command="start_member",
        kind="start",
        path="members/<str:member>/start/",
        url_name="member_start",
        label=say("Start…"),
        summary=say("Start a member that is stopped."),
        examples=("shop etcd2 --wait",),
        page=PageText(
            title=say("Start {name}?"),
            description=say("The member catches up with the others and serves again."),
            button=say("Start {name}"),
        ),
    ),
    ClusterAction(
        command="move_leader",
        kind="lead",
        path="members/<str:member>/move-leader/",
        url_name="member_lead",
        label=say("Make leader…"),
        summary=say("Make a member the leader of its cluster."),
        examples=("shop etcd2",),
        page=PageText(
            title=say("Make {name} the leader?"),
            description=say("Writes pause for about a tenth of a second."),
            button=say("Make {name} the leader"),
            icon="crown",
        ),
    ),
    ClusterAction(
        command="replace_member",
        kind="replace",
        path="members/<str:member>/replace/",
        url_name="member_replace",
        body_name="ReplaceBody",
        label=say("Replace…"),
        summary=say("Replace a member whose data or host is lost."),
        details=say(
            "The new member has the same name, and copies the data from the others, "
            "which need a quorum."
        ),
        examples=("shop etcd2 --wait", "shop etcd2 --host m4 --dry-run"),
        arguments=(
            Argument(
                name="host",
                label=say("Host of the new member"),
                help=say(
                    "Host of the new member. Default: the same host, or another one if "
                    "that is unreachable or drained."
                ),
                metavar="NAME",
                attribute="hosts",
                convert=lambda host: (host,) if host else (),
            ),
        ),
        page=PageText(
            title=say("Replace {name}?"),
            description=say(
                "A new member of the same name copies the data from the other members."
            ),
            button=say("Replace {name}"),
            icon="again",
            footnote=_DATA_KEPT,
        ),
    ),
    ClusterAction(
        command="remove_member",
        kind="remove",
        path="members/<str:member>/remove/",
        url_name="member_remove",
        rest_path="members/<str:member>/",
        method="delete",
        may_need_confirm=True,
        label=say("Remove…"),
        summary=say("Remove a member from a cluster."),
        details=say("Its data is kept for a day."),
        examples=("shop etcd4 --wait", "shop etcd4 --dry-run"),
        page=PageText(
            title=say("Remove {name}?"),
            description=say(
                "The member leaves the cluster permanently. The others keep serving."
            ),
            button=say("Remove {name}"),
            icon="trash",
            footnote=_DATA_KEPT,
        ),
    ),
    ClusterAction(
        command="sync_members",
        kind="align",
        path="sync-members/",
        url_name="cluster_align",
        body_name="AlignBody",
        label=say("Sync the member list…"),
        summary=say("Sync etcd's member list and the configuration."),
        details=say("Use it after members were added or removed with etcdctl."),
        examples=("shop --dry-run", "shop --keep"),
        arguments=(
            Argument(
                name="keep",
                kind=FieldKind.FLAG,
                label=say("Keep the current members"),
                help=say(
                    "Keep etcd's member list and update the configuration. Default: "
                    "restore the configured members."
                ),
                attribute="keeps",
            ),
        ),
        page=PageText(
            title=say("Sync the members of {name}?"),
            description=say(
                "If etcd's member list was changed outside the panel, the cluster "
                "gets its configured members back."
            ),
            button=say("Sync the members"),
            footnote=_DATA_KEPT,
        ),
        pages_by_flag={
            "keep": PageText(
                title=say("Keep the members of {name} as they are?"),
                description=say(
                    "If etcd's member list was changed outside the panel, the "
                    "configuration is updated to match it."
                ),
                button=say("Update the configuration"),
                footnote=_DATA_KEPT,
            )
        },
    ),
    ClusterAction(
        command="set_options",
        kind="configure",
        path="options/",
        url_name="cluster_options",
        body_name="OptionsBody",
        edits_settings=True,
        may_need_confirm=True,
        label=say("Change options…"),
        summary=say("Change the etcd options or the containers of a cluster."),
        examples=(
            "shop quota_backend_bytes=4GiB --wait",
            "shop log_level= ",
            "shop --memory 2g --label team=payments",
            "shop --image mirror.example.org/etcd:v3.6.17",
        ),
        arguments=(_PAUSE_ON_FAILURE,),
        page=PageText(
            title=say("Change the options of {name}"),
            description=say(
                "Members restart one at a time with the new settings, the leader last. "
                "If one does not start, all changes are rolled back."
            ),
            single_description=_ONLY_MEMBER_CHANGES,
            button=say("Change the options"),
        ),
    ),
    ClusterAction(
        command="set_bind_address",
        kind="bind",
        path="bind-address/",
        url_name="cluster_bind_address",
        body_name="BindAddressBody",
        may_need_confirm=True,
        label=say("Change who connects…"),
        summary=say("Change the bind address: open a cluster to other machines."),
        details=say(
            "Members restart one at a time and keep their IDs. A dry run lists the "
            "ports that open and the endpoints that clients lose."
        ),
        examples=("shop 192.0.2.10 --dry-run", "shop 127.0.0.1 --wait"),
        arguments=(
            Argument(
                name="bind_address",
                label=say("Bind address"),
                help=say(
                    "An address of the members' machine, 0.0.0.0 for all of them, or "
                    "127.0.0.1 for clients on that machine."
                ),
                metavar="ADDRESS",
                positional=True,
                required=True,
            ),
        ),
        page=PageText(
            title=say("Change who connects to {name}"),
            description=say(
                "Members restart one at a time with the new bind address, the leader "
                "last. If one does not start, all changes are rolled back."
            ),
            single_description=_ONLY_MEMBER_CHANGES,
            button=say("Change the bind address"),
        ),
    ),
    ClusterAction(
        command="upgrade_cluster",
        kind="upgrade",
        path="upgrade/",
        url_name="cluster_upgrade",
        body_name="ReleaseBody",
        may_need_confirm=True,
        label=say("Upgrade…"),
        summary=say("Upgrade all members, one at a time."),
        details=say("One minor version at a time. A dry run lists the upgrade path."),
        examples=("shop --dry-run", "shop 3.6.17 --wait"),
        arguments=_VERSION_ARGUMENTS,
        page=PageText(
            title=say("Upgrade {name}"),
            description=say(
                "Members restart one at a time with the new version, the leader "
                "last. If one does not start, all changes are rolled back."
            ),
            single_description=_ONLY_MEMBER_CHANGES,
            button=say("Upgrade to {version}"),
            icon="up",
        ),
    ),
    ClusterAction(
        command="downgrade_cluster",
        kind="downgrade",
        path="downgrade/",
        url_name="cluster_downgrade",
        body_name="ReleaseBody",
        may_need_confirm=True,
        label=say("Downgrade…"),
        summary=say("Downgrade all members, one at a time."),
        details=say("One minor version at a time, down to 3.5."),
        examples=("shop --dry-run", "shop 3.5.36 --wait"),
        arguments=_VERSION_ARGUMENTS,
        page=PageText(
            title=say("Downgrade {name}"),
            description=say(
                "etcd first prepares the data for the older version. Then members "
                "restart with it one at a time, the leader last."
            ),
            single_description=_ONLY_MEMBER_CHANGES,
            button=say("Downgrade to {version}"),
            icon="down",
        ),
    ),
    ClusterAction(
        command="restart_cluster",
        kind="restart",
        path="restart/",
        url_name="cluster_restart",
        may_need_confirm=True,
        label=say("Restart all members…"),
        summary=say("Restart all members, one at a time."),
        details=say(
            "Without a quorum, it restarts only the members that hang or have stopped."
        ),
        examples=("shop --wait",),
        page=PageText(
            title=say("Restart all members of {name}?"),
            description=say(
                "Members restart one at a time, the leader last, while the others keep "
                "serving. Without a quorum, only the members that hang or have stopped "
                "restart."
            ),
            single_description=say("The only member restarts. It keeps its data."),
            button=say("Restart all members"),
            icon="again",
        ),
    ),
    ClusterAction(
        command="stop_cluster",
        kind="stop_cluster",
        path="stop/",
        url_name="cluster_stop",
        body_name="StopBody",
        may_need_confirm=True,
        label=say("Stop the cluster…"),
        summary=say("Stop all members until you start the cluster again."),
        details=say(
            "It takes a snapshot first if it can. A stopped cluster is not repaired "
            "or reported as an outage."
        ),
        examples=(
            "shop --accept breaks_quorum --confirm shop --wait",
            "shop --dry-run",
        ),
        arguments=(_SNAPSHOT,),
        page=PageText(
            title=say("Stop {name}?"),
            description=say(
                "All members stop and keep their data. They stay stopped, also after "
                "a reboot, and raise no outage alert."
            ),
            button=say("Stop {name}"),
            icon="block",
        ),
    ),
    ClusterAction(
        command="start_cluster",
        kind="start_cluster",
        path="start/",
        url_name="cluster_start",
        label=say("Start the cluster…"),
        summary=say("Start all members that are stopped."),
        details=say("Their certificates are renewed first, if that is due."),
        examples=("shop --wait",),
        page=PageText(
            title=say("Start {name}?"),
            description=say(
                "The members start together, with their data and their endpoints."
            ),
            button=say("Start {name}"),
        ),
    ),
    ClusterAction(
        command="fix_space",
        kind="fix_space",
        path="fix-space/",
        url_name="cluster_fix_space",
        option_names=SPACE_OPTIONS,
        may_need_confirm=True,
        label=say("Fix the space shortage…"),
        summary=say("Reclaim space, and set the quota and auto-compaction."),
        details=say(
            "It takes a snapshot first. Without options, it sets the recommended ones."
        ),
        examples=(
            "shop --dry-run",
            "shop quota_backend_bytes=4GiB --wait",
            "shop --keep-options --wait",
        ),
        arguments=(
            Argument(
                name="keep_options",
                kind=FieldKind.FLAG,
                label=say("Keep the current options"),
                help=say("Only reclaim space: set no option and restart no member."),
            ),
            _SNAPSHOT,
        ),
        page=PageText(
            title=say("Fix the space shortage of {name}"),
            description=say(
                "Compacts and defragments the database. Current values are kept."
            ),
            button=say("Fix the space shortage"),
            icon="disk",
        ),
    ),
    ClusterAction(
        command="free_space",
        kind="free_space",
        path="free-space/",
        url_name="cluster_free_space",
        label=say("Compact and defragment…"),
        summary=say("Compact, defragment, and clear the alarm."),
        examples=("shop --wait",),
        page=PageText(
            title=say("Compact and defragment {name}?"),
            description=say(
                "Compacts old revisions and defragments one member at a time. If the "
                "database was full, writes resume. Current values are kept, but the "
                "history of all keys ends: earlier values and deleted keys can then be "
                "put back only from a snapshot."
            ),
            button=say("Compact and defragment"),
            icon="disk",
        ),
    ),
    ClusterAction(
        command="compact_cluster",
        kind="compact",
        path="compact/",
        url_name="cluster_compact",
        label=say("Compact…"),
        summary=say("Compact a cluster's old revisions."),
        details=say("Clients can no longer read them."),
        examples=("shop",),
        page=PageText(
            title=say("Compact {name}?"),
            description=say(
                "Old revisions are dropped: clients can no longer read them. Current "
                "values are kept, but earlier values and deleted keys can then be put "
                "back only from a snapshot."
            ),
            button=say("Compact"),
            icon="press",
        ),
    ),
    ClusterAction(
        command="defragment_cluster",
        kind="defragment",
        path="defragment/",
        url_name="cluster_defragment",
        label=say("Defragment…"),
        summary=say("Defragment all members, one at a time."),
        examples=("shop --wait",),
        page=PageText(
            title=say("Defragment {name}?"),
            description=say(
                "Members are defragmented one at a time, the leader last. Each pauses "
                "while its database file is rewritten, so the leader hands over first."
            ),
            single_description=say(
                "The only member pauses while its database file is rewritten."
            ),
            button=say("Defragment"),
            icon="rows",
        ),
    ),
    ClusterAction(
        command="clear_alarms",
        kind="clear_alarms",
        path="clear-alarms/",
        url_name="cluster_clear_alarms",
        label=say("Clear alarms…"),
        summary=say("Disarm the alarms that no longer apply."),
        examples=("shop",),
        page=PageText(
            title=say("Clear the alarms of {name}?"),
            description=say(
                "Disarms the alarms that no longer apply, then checks that the cluster "
                "accepts writes. The alarm of a full database or a corrupt member "
                "stays."
            ),
            external_description=say("Disarm the alarms that no longer apply."),
            button=say("Clear alarms"),
            icon="bell",
        ),
    ),
    *TLS_ACTIONS,
)
ACTION_BY_COMMAND = {action.command: action for action in CLUSTER_ACTIONS}
