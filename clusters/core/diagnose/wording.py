"""Reword the shared messages that speak of a panel, for a reader who has none."""

from clusters.core.alerts.conditions import join_sentences
from clusters.core.text import NOTHING, Text, say

# By the beginning of a template. The replacement gets the same parameters.
REWORDED = {
    "Compaction would free {size}, by": say(
        "Beyond the free pages, compaction would free {size} of old revisions."
    ),
    "The panel can do this once": NOTHING,
    "Or run these commands one at a time": NOTHING,
    "The panel has seen no regular compaction": NOTHING,
    "No quorum: no member that answers the panel": say(
        "No quorum: no member that answers can serve reads."
    ),
    "The members that the panel cannot reach": say(
        "The members that were not reached may still have a quorum."
    ),
    "The cluster has a quorum. The panel sees": say(
        "The cluster has a quorum. {serving} of {size} members were seen serving."
    ),
    "Only learners answer the panel": say(
        "Only learners answer, which cannot prove a quorum."
    ),
    "Check etcd on that machine, and the network from": say(
        "Check etcd on that machine, and the network to it."
    ),
    "The other members are still connected to it. Check that its": say(
        "The other members are still connected to it. Its process may be frozen, or "
        "its client port cannot be reached from here."
    ),
    "Names of containers and pods resolve only": say(
        "Names of containers and pods resolve only in their own network. Give an "
        "address that can be reached from here."
    ),
    "Check that etcd is running and that --listen-client-urls": say(
        "Check that etcd runs and that --listen-client-urls includes this address. If "
        "it listens only on loopback, run diagnose on its machine."
    ),
    "Check the address, the machine and its firewall, or": say(
        "Check the address, the machine and its firewall."
    ),
    "If you restored or recreated the cluster, accept": say(
        "This report does not cover it. Diagnose each cluster separately."
    ),
    "Connect each cluster separately": say("Diagnose each cluster separately."),
    "{url} uses --auto-tls.": say(
        "{url} uses --auto-tls, whose P-521 key diagnose does not support."
    ),
    "The certificate of {url} has a key of the type": say(
        "diagnose does not support the {key_type} key of {url}."
    ),
    "Use one of these names in the endpoint, or give": say(
        "Use one of these names in the endpoint, or as --server-name."
    ),
    "Use a matching name, such as": say(
        "Use a name such as {name} in the endpoint, or as --server-name."
    ),
    "Renew the member's certificate, or correct": say(
        "Replace the files of the member's --cert-file and --key-file, or correct this "
        "machine's clock."
    ),
    "Give the renewed CA, or correct the panel": say(
        "Give the renewed CA, or correct this machine's clock."
    ),
    "Put the renewed CA where the old one is": say(
        "Put the renewed CA in the member's --cert-file or in the file of --cacert, or "
        "correct this machine's clock."
    ),
    "The panel always verifies the server's": say(
        "diagnose always verifies the server's certificate. Instead of "
        "--insecure-skip-tls-verify, give --cacert and, if needed, --server-name."
    ),
    "The panel does not look up SRV records": say(
        "diagnose does not look up SRV records. Give --endpoints."
    ),
    "The CA has more than {max_length} characters": say(
        "The CA exceeds {max_length} characters. Give only etcd's CA, or none to use "
        "this machine's."
    ),
    "This key is protected by a passphrase, which the panel": say(
        "Remove the passphrase from a copy of this key: {command}"
    ),
    "etcd's response is larger than the panel": say("etcd's response exceeds 64 MiB."),
    "No member reported this at the last check": say("No member reported this."),
    "The panel has no advisories for": say(
        "This version of etcdpanel does not know etcd {version}."
    ),
    "The panel has not read the compact revision": say(
        "Reading the compact revision needs a quorum and read access to all keys."
    ),
    "The cluster was compacted at revision {revision}. The panel": say(
        "The last compaction was at revision {revision}. One run cannot tell whether "
        "it is repeated."
    ),
    "The members do not report their quota": say(
        "The quota is unknown, so the database of {size} was compared with etcd's "
        "default of {quota}. If metrics have their own port, give --metrics-url."
    ),
    "The panel does not dial peer ports": say(
        "Peer ports are not dialed. On each member, check the file of "
        "--peer-cert-file: {command}"
    ),
    "All known URLs are on loopback, but the panel": say(
        "The members may listen beyond loopback. Check their --listen-client-urls."
    ),
    "The panel's client certificate": say("Your client certificate"),
    "Get a new client certificate and change the connection": say(
        "Replace the files of --cert and --key, for every client that uses them."
    ),
    "Renew the intermediate CA, and replace it": say(
        "Renew the intermediate CA in each member's --cert-file and in every CA file. "
        "If it gets a new key, replace the certificates that it signed too."
    ),
    "Add a new CA to the file of --trusted-ca-file": say(
        "Add a new CA to the files of --trusted-ca-file and of all clients, then "
        "replace all certificates."
    ),
    "Give the name and password of an etcd user with the root": say(
        "Give an etcd user with the root role as --user, and its password."
    ),
    "Then run etcdctl alarm disarm": say("Then disarm the alarm."),
}


def without_panel(text: Text) -> Text:
    params = {
        name: without_panel(value) if isinstance(value, Text) else value
        for name, value in text.params.items()
    }
    parts = [value for value in params.values() if isinstance(value, Text)]
    if text.template == "{first} {second}" and len(parts) == len(params):
        return join_sentences(*parts)
    found = (new for old, new in REWORDED.items() if text.template.startswith(old))
    return Text(next(found, text).template, params)
