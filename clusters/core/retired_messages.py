"""Messages that only earlier versions stored, listed to keep their translations."""

from clusters.core.text import say

RETIRED = (
    say("Give all clients new certificates, then finish the rotation."),
    say("Give those clients the current ca.crt, then finish the rotation."),
    say("Members trust both CAs. Give the clients new certificates, then finish."),
    say("Members use the new CAs. Issue new certificates for all clients."),
    say(
        "Compare the members' hashes to find the corrupt one. Save a snapshot of a "
        "healthy member first, then replace the corrupt one. The alarm stays active "
        "until you disarm it (etcdctl alarm disarm)."
    ),
    say("the keys differ from the file"),
    say("Delete keys that you do not need, then compact and defragment the cluster."),
    say(
        "The data comes from the history in a new snapshot, unless etcd has compacted "
        "that revision. Users and roles are the current ones."
    ),
    say(
        "The data comes from the history in the snapshot of {when} UTC. Users and "
        "roles are those of that snapshot.",
        when="",
    ),
    say("Accept the data"),
    say("The data went back to an older revision"),
    say(
        "The destination has several histories, so a new panel would ask you to "
        "choose. The drill used {choice}."
    ),
    say(
        "To find the others, run `etcdpanel key copy` with --dry-run. Copy them with "
        "--keep-existing, which spares the target's newer values. Keys that were "
        "deleted on the target come back. Then end the migration."
    ),
    say("Run the stage again, from the Security tab or with the same command."),
    say("Add a destination: an S3 bucket, or a folder on another disk."),
    say("Correct the endpoints in the connection settings."),
    say(
        "Use the tool that installed the cluster, or move it under management with "
        "`etcdpanel migration prepare`."
    ),
    say("Check the members on their machines, and the network between them."),
    say(
        "If no member listens there any more, remove {urls} from the connection "
        "settings."
    ),
    say(
        "Only an admin can set the SSH host of a cluster, or change the endpoints "
        "behind it."
    ),
    say(
        "The history of all keys ends. Earlier values and deleted keys can be "
        "restored from the safety snapshot, which is kept for 7 days."
    ),
    say(
        "The command logs in with the key {path}, which the panel does not open. "
        "Give that key, or remove -i from the address to use the panel's key."
    ),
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
    say("For a lasting cure, follow the steps under Keys → Space, or run: {command}."),
    say(
        "No setting can keep this cluster writable: the current keys and the shortest "
        "history do not fit in {quota} at this rate. Clients must store less, or write"
        " {subject} less often."
    ),
    say(
        "{share} of the database is {keys} in {subject}, with {size} bytes each on "
        "average."
    ),
    say("The database is full."),
    say("The database is at {share} of its quota."),
    say("Compaction should keep the database below its quota."),
    say("The database is full in {duration}."),
    say("Without compaction, the database is full in {duration}."),
    say(
        "The panel renews these certificates unless their CA expires with them. The "
        "Security tab shows why it has not."
    ),
    say(
        "No writes: the database was full. It has free space again ({used} of {quota} "
        "{unit}), but the alarm is still active."
    ),
    say(
        "Compact old revisions, defragment each member, then disarm the alarm. A "
        "member pauses during its defragmentation. If that does not free enough space,"
        " delete keys first: deletes still work."
    ),
    say("No writes: the database is full ({used} of {quota} {unit})."),
    say("No writes: the database has reached its quota."),
    say(
        "Or raise the quota: restart the members one by one with a larger "
        "--quota-backend-bytes, then disarm the alarm."
    ),
    say("Or raise the quota ({command}), which also clears the alarm."),
    say("The database is nearly full: {used} of {quota} {unit}."),
    say("The database is over its quota: {used} of {quota} {unit}."),
    say(
        "Compact old revisions and defragment each member before etcd refuses writes. "
        "A member pauses during its defragmentation."
    ),
    say("Find the keys that fill the database under Keys → Space, or run: {command}."),
    say("Compact, defragment, then disarm the alarm"),
    say("Auto-compaction may stop the growth before that."),
    say(
        "Compact and defragment (etcdpanel cluster free-space {name}) or raise the "
        "quota ({command}). Both clear the alarm."
    ),
    say(
        "Raise the quota ({command}), which also clears the alarm. Or delete keys, "
        "then compact and defragment again."
    ),
    say(
        "Server certificates need replacing: {names}. The first is valid until {date}."
    ),
    say("The panel's client certificate {names} is valid only until {date}."),
    say("The CA {names} is valid only until {date}."),
    say("The test restore of a snapshot failed at {when} UTC. {why}"),
    say(
        "Compact old revisions and defragment the members, or raise the quota. At the "
        "quota, etcd refuses writes."
    ),
    say("At its current growth, it reaches the quota in about {minutes} min."),
    say(
        "Rotate the CAs at once, on the Security tab or with `etcdpanel certificate "
        "rotate-ca NAME --at-once`. Then issue new certificates for all clients."
    ),
    say(
        "The cluster's CA expires on {date}, and with it every certificate that it "
        "signed."
    ),
    say("Rotate the CAs on the Security tab before then."),
    say("{what} {member}: {why}"),
    say("The client certificate {names} is valid only until {date}."),
    say(
        "The client certificates {names} need replacing; the first is valid only until"
        " {date}."
    ),
    say("Changes after {when} UTC are not in the change log. {why}"),
    say("The change log has a new gap. {cause}"),
    say("See the Backups tab. While the cluster serves, a new snapshot follows."),
    say("The last snapshot failed at {when} UTC. {why}"),
    say("No quorum: the only member is not serving."),
    say("No quorum: {serving} of {size} members serving, {needed} needed."),
    say("No quorum: no member that answers the panel can serve reads."),
    say(
        "If only its file {file} is lost, run a recovery drill, and then the repair "
        "that it offers."
    ),
    say(
        "The destination's keys cannot be decrypted. Remove the destination and add it "
        "again."
    ),
)
