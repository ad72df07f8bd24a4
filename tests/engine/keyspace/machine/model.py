"""What the manual promises about keys, written without any of the product's code."""

from typing import NamedTuple


class Entry(NamedTuple):
    """A key's value, and its lease or 0."""

    value: str
    lease: int = 0


class Model:
    """The keys that the cluster must have, and the leases that are alive."""

    def __init__(self):
        self.keys = {}
        self.leases = []
        self.deletes = {}  # the keys that each revision or rename removed, in order

    def under(self, prefix):
        return {k: entry for k, entry in self.keys.items() if k.startswith(prefix)}

    def revoke(self, lease, revision):
        self.leases.remove(lease)
        if keys := [key for key, entry in self.keys.items() if entry.lease == lease]:
            self.delete(keys, revision)

    def delete(self, keys, name):
        self.deletes[str(name)] = {key: self.keys.pop(key) for key in keys}

    def undo(self, names, prefix=""):
        """Return the missing keys of these deletes, unless their lease has ended."""
        chosen = (keys for name, keys in self.deletes.items() if name in names)
        for key, entry in dict(
            item for keys in chosen for item in keys.items()
        ).items():
            if key.startswith(prefix) and entry.lease in {0, *self.leases}:
                self.keys.setdefault(key, entry)

    def edit(self, key, value):
        """Change a value, as the editor and an import do: the key keeps its lease."""
        self.keys[key] = self.keys.get(key, Entry(""))._replace(value=value)

    def copy(self, source, target, *, overwrites_leased):
        """Write an entry under a new name; return whether it was written."""
        live = self.keys.get(target)
        if live and live.lease:
            if not overwrites_leased:
                return False
            source = source._replace(lease=live.lease)
        self.keys[target] = source
        return True
