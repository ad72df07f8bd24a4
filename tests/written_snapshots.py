"""Write the database of a given history, much faster than etcd would."""

from clusters.backups.bbolt_writer import DatabaseWriter
from clusters.etcd.compat import etcdrpc

PAGE = 4096


def write_history(file, changes, leases=None):
    """Write a revision for each (key, value, lease); a value of None deletes the key.

    `leases` maps IDs to TTLs.
    """
    writer = DatabaseWriter(file, PAGE)
    writer.add_bucket(b"key", (_entry(n, *one) for n, one in enumerate(changes, 2)))
    # This request has the two integer fields of a stored lease, with swapped names.
    stored = (
        (n.to_bytes(8), etcdrpc.LeaseGrantRequest(TTL=n, ID=ttl).SerializeToString())
        for n, ttl in sorted((leases or {}).items())
    )
    writer.add_bucket(b"lease", stored)
    writer.add_bucket(b"meta", [])
    writer.finish()


def _entry(revision, key, value, lease=0):
    name = revision.to_bytes(8) + b"_" + bytes(8)
    if value is None:
        return name + b"t", etcdrpc.KeyValue(key=key).SerializeToString()
    numbers = {"create_revision": revision, "mod_revision": revision, "version": 1}
    stored = etcdrpc.KeyValue(key=key, value=value, lease=lease, **numbers)
    return name, stored.SerializeToString()
