"""Messages that only earlier versions stored, listed to keep their translations."""

from clusters.core.text import say

RETIRED = (
    say(
        "The other members are connected to it, so it runs. Check the panel's "
        "connection to its client port."
    ),
    say(
        "The members use TLS with CAs that the panel has no record of, so they cannot "
        "be adopted."
    ),
    say(
        "This snapshot has authentication enabled, and the panel has no etcd "
        "credentials."
    ),
    say("Restore it as a new cluster, and log in there."),
    say(
        "The panel's etcd credentials do not work for this snapshot, which contains "
        "the users and passwords from when it was taken."
    ),
    say(
        "Verify a newer snapshot. To verify this one, first set the credentials that "
        "were valid then."
    ),
    say(
        "Otherwise save a snapshot of a serving member ({command}) and restore it as "
        "a new cluster."
    ),
    say("In its container, it listens on http://0.0.0.0:{port}, not on {old}."),
    say(
        "TLS is not imported. To create the cluster without TLS, remove the TLS "
        "settings and change https URLs to http."
    ),
    say("Restore that data with its labels. {then}"),
    say(
        "Start {names} first. If that is impossible, save a snapshot ({command}) and "
        "restore it as a new cluster."
    ),
    say("Start the other members first, or recover the cluster."),
    say("Start {names} first. If that is impossible, recover the cluster."),
    say("Give {host} its address {address} back, or replace the member."),
    say("Remove or rename the container that uses it, or choose another cluster name."),
    say("The member is serving."),
    say("All restarted members are serving again."),
    say(
        "The source accepts larger requests than {name}, so some writes may fail "
        "after the cut-over. Set these options of {name}: {options}."
    ),
    say("Clients have written to {name}. The cut-over replaces all of its keys."),
    say(
        "{name} already has the source's data. Another cut-over would replace what "
        "was written since."
    ),
    say("{source} has changed since its cut-over to {target}. Keys to copy: {count}."),
    say("Point the remaining clients at {target}, then copy their writes: {command}."),
    say(
        "{name} has taken the ports of {source}, whose clients would then use the "
        "wrong data. To go back, delete {name} and restart the source on them."
    ),
    say(
        "{name} has writes that were not copied to {target}. Without its connection "
        "and the migration, the panel cannot copy them."
    ),
)
