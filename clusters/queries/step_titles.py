"""The titles of steps, in plans, timelines and logs."""

from collections.abc import Mapping

from django.utils.functional import Promise
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.core.plan import StepKind
from clusters.core.plan.discovery import DNS_IMAGE

STEP_TITLES: Mapping[str, str | Promise] = {
    StepKind.CHECK_HOST: _("Check {name}"),
    StepKind.CHECK_DISCOVERY: _("Check {name}"),
    StepKind.CHECK_PATHS: _("Check the network paths of {name}"),
    StepKind.PULL_IMAGE: _("Fetch etcd {name}"),
    StepKind.CREATE_NETWORK: _("Create the network {name}"),
    StepKind.JOIN_NETWORK: _("Join the network {name}"),
    StepKind.PREPARE_DISCOVERY: _("Get a token from {name}"),
    StepKind.ATTACH_STORE: _("Connect {name} to the cluster's network"),
    StepKind.CREATE_DNS: _("Create the name server {name}"),
    StepKind.START_DNS: _("Start the name server {name}"),
    StepKind.AWAIT_DNS: _("Wait until {name} serves the DNS records"),
    StepKind.CREATE_VOLUME: _("Create storage for {name}"),
    StepKind.CREATE_MEMBER: _("Create {name}"),
    StepKind.START_MEMBER: _("Start {name}"),
    StepKind.AWAIT_REGISTRATION: _("Wait until all members have registered in {name}"),
    StepKind.AWAIT_HEALTH: _("Wait until all members of {name} are healthy"),
    StepKind.CHECK_MEMBER: _("Check that {name} can be replaced"),
    StepKind.CHECK_CHANGE: _("Check {name} and the hosts"),
    StepKind.MOVE_LEADER: _("Make {name} the leader"),
    StepKind.HAND_OVER: _("Transfer leadership from {name}"),
    StepKind.STOP_MEMBER: _("Stop {name}"),
    StepKind.COMPACT: _("Compact {name}"),
    StepKind.DEFRAGMENT: _("Defragment {name}"),
    StepKind.CLEAR_ALARMS: _("Clear the alarms of {name}"),
    StepKind.VERIFY_WRITES: _("Check that {name} accepts writes"),
    StepKind.TAKE_SNAPSHOT: _("Take a snapshot of {name}"),
    StepKind.COPY_FIRST: _("Take a snapshot of {name} first"),
    StepKind.RESTORE_KEYS: _("Restore keys of {name}"),
    StepKind.VERIFY_SNAPSHOT: _("Verify a snapshot of {name}"),
    StepKind.PREPARE_RESTORE: _("Prepare the restore of {name}"),
    StepKind.SAVE_PREVIOUS_DATA: _(
        "Save the data of {name} from before the previous restore"
    ),
    StepKind.SAVE_RUNNING_DATA: _("Take a snapshot of a running member of {name}"),
    StepKind.TAKE_OFFLINE_SNAPSHOT: _(
        "Save the data of the most advanced member of {name}"
    ),
    StepKind.RESTORE_DATA: _("Restore the data of {name}"),
    StepKind.COMMIT_DATA: _("Record the restored data of {name}"),
    StepKind.COMMIT_OPTIONS: _("Save the new options of {name}"),
    StepKind.PREPARE_DOWNGRADE: _("Prepare {name} for the downgrade"),
    StepKind.COMMIT_VERSION: _("Wait until {name} has the new cluster version"),
    StepKind.UNSET_RESTART_POLICY: _("Turn off automatic restart of {name}"),
    StepKind.REMOVE_UNKNOWN_MEMBER: _("Remove {name} from etcd's member list"),
    StepKind.LEAVE_CLUSTER: _("Remove {name} from etcd's member list"),
    StepKind.JOIN_CLUSTER: _("Add the new {name} as a learner"),
    StepKind.PROMOTE_MEMBER: _("Promote {name} once it has caught up"),
    StepKind.AWAIT_MEMBER: _("Wait until {name} is healthy"),
    StepKind.AWAIT_CLIENTS: _("Pause for the clients of {name} to switch"),
    StepKind.COMMIT_ADDRESS: _("Save the new address of {name}"),
    StepKind.UPDATE_PEER_URL: _("Update the peer URL of {name}"),
    StepKind.COMMIT_MOVE: _("Check that the successor of {name} serves"),
    StepKind.COMMIT_TLS: _("Save the TLS settings of {name}"),
    StepKind.INSTALL_TLS: _("Install and verify the certificates of {name}"),
    StepKind.START_PROXY: _("Start the proxy {name}"),
    StepKind.AWAIT_PROXY: _("Wait until the proxy {name} reaches the members"),
    StepKind.DETACH_STORE: _("Disconnect {name} from the cluster's network"),
    StepKind.SET_RESTART_POLICY: _("Turn on automatic restart of {name}"),
    StepKind.REMOVE_MEMBER: _("Remove {name}"),
    StepKind.FORGET_MEMBER: _("Remove {name} from the configuration"),
    StepKind.REMOVE_VOLUME: _("Remove the data of {name}"),
    StepKind.REMOVE_OLD_DATA: _("Remove the old data {name}"),
    StepKind.REMOVE_DNS: _("Remove the name server {name}"),
    StepKind.LEAVE_NETWORK: _("Leave the network {name}"),
    StepKind.REMOVE_NETWORK: _("Remove the network {name}"),
    StepKind.EXAMINE_CLUSTER: _("Check the endpoints and credentials of {name}"),
    StepKind.FORGET_CLUSTER: _("Remove {name} from the panel"),
}


def format_step(kind: str, name: str) -> str:
    """Return the title of a step on `name`; an unknown kind shows its own code."""
    if (kind, name) == (StepKind.PULL_IMAGE, DNS_IMAGE):
        return gettext("Pull the image of the name server")
    template = STEP_TITLES.get(kind)
    if template is None:
        return f"{kind.replace('_', ' ')} {name}"
    return str(template).replace("{name}", name)


def format_step_key(key: str) -> str:
    """Return the title of a step key, which is its kind followed by its target."""
    kind, _space, target = key.partition(" ")
    return format_step(kind, target)
