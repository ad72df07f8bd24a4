"""The steps of an operator on the pages, and those of a second client of etcd."""

import json
from itertools import count

from django.core.files.uploadedfile import SimpleUploadedFile
from django.urls import reverse

from clusters.models import Operation
from tests.engine.keyspace.machine.model import Entry, Model
from tests.engine.keyspace.machine.tab import Tab

# Names that are prefixes of each other, and that recur at several depths.
FOLDERS = ("", "db/", "db2/", "db/db/")
NAMES = ("host", "host2", "name")
LEASED_TARGETS = "leased_targets"


class Machine:
    """Runs random steps, each of which changes the model as the user meant."""

    def __init__(self, keys, client, rng):
        self.etcd, self.finish, self.root = keys, keys.finish, keys.prefix
        self.client, self.rng = client, rng
        self.model, self.numbers = Model(), count()
        self.folders = [self.root + folder for folder in FOLDERS]
        self.names = [folder + name for folder in self.folders for name in NAMES]
        self.undos = []  # tabs that were left open after a delete, with its revision
        self.log = []

    def run(self, steps):
        weights = {
            self.put: 1,
            self.delete_key: 2,
            self.delete_prefix: 1,
            self.delete_selected: 1,
            self.undo: 3,
            self.undo_chosen: 2,
            self.import_file: 3,
            self.copy: 2,
            self.rename: 2,
        }
        while steps:
            for _ in range(self.rng.randint(0, 3) + 6 * (len(self.model.keys) < 4)):
                self.other_client()
            (step,) = self.rng.choices(list(weights), list(weights.values()))
            self.log.append(step.__name__)
            if step() is False:
                self.log.pop()
            else:
                steps -= 1
                self.compare()

    def compare(self):
        assert self.stored() == self.model.keys, "\n".join(self.log[-12:])

    def stored(self):
        found = self.etcd.stored().items()
        return {self.root + k: Entry(kv.value.decode(), kv.lease) for k, kv in found}

    def read_revision(self):
        return self.etcd.client.get_response(self.root).header.revision

    def say(self, text):
        self.log.append("  " + text.replace(self.root, "/"))

    def new_value(self):
        return f"v{next(self.numbers)}"

    def chance(self, probability):
        return self.rng.random() < probability

    # The second client.

    def other_client(self):
        model, client = self.model, self.etcd.client
        if model.leases and self.chance(0.08):
            client.revoke_lease(lease := self.rng.choice(model.leases))
            model.revoke(lease, self.read_revision())
            self.say(f"the other client revokes {lease}")
        elif model.keys and self.chance(0.25):
            self.other_delete(self.choose_key())
        else:
            self.other_put(self.rng.choice(self.names))

    def other_delete(self, key):
        self.etcd.client.delete(key)
        self.model.delete([key], self.read_revision())
        self.say(f"the other client deletes {key}")

    def other_put(self, key):
        lease = 0
        if self.chance(0.3):
            if len(self.model.leases) < 2:
                self.model.leases.append(self.etcd.client.lease(3600).id)
            lease = self.rng.choice(self.model.leases)
        self.model.keys[key] = entry = Entry(self.new_value(), lease)
        self.etcd.client.put(key, entry.value, lease=lease)
        self.say(f"the other client puts {key} {entry}")

    def race(self, keys):
        """Sometimes write one of the keys after the preview; return those written."""
        raced = self.rng.sample(sorted(keys), 1) if keys and self.chance(0.25) else []
        for key in raced:
            self.other_put(key)
        return raced

    # The operator.

    def open_folder(self, prefix):
        url = reverse("cluster_keys", args=["prod"], query={"prefix": prefix})
        return Tab(self.client, url)

    def open_key(self, key):
        url = reverse("cluster_keys_key", args=["prod"], query={"key": key})
        return Tab(self.client, url)

    def choose_key(self):
        return self.rng.choice(sorted(self.model.keys) or [None])

    def choose_folder(self):
        return self.rng.choice(
            [f for f in self.folders if self.model.under(f)] or [None]
        )

    def confirm(self, tab, button, **typed):
        """Submit a preview, run what it starts, and check that it named each change."""
        named = {code.text for code in tab.page.all("code")}
        before = self.stored()
        tab.submit(button, **typed)
        for operation in Operation.objects.all():
            if not operation.is_over:
                self.say(str(self.finish(operation).explanation))
        after = self.stored()
        changed = {key for key in before | after if before.get(key) != after.get(key)}
        assert changed <= named, "\n".join(["not in the preview", *self.log[-12:]])

    def put(self):
        key, value = self.rng.choice(self.names), self.new_value()
        self.say(f"{key} {value}")
        if key in self.model.keys:
            tab, typed = self.open_key(key).follow("Edit"), {}
        else:
            tab, typed = self.open_folder(self.root).follow("New key"), {"key": key}
        if not self.race([key]):
            self.model.edit(key, value)
        tab.submit("Save", value=value, **typed)

    def delete_key(self):
        nested = sorted(k for k in self.model.keys if len(self.model.under(k)) > 1)
        if key := self.rng.choice([*nested, self.choose_key()]):
            return self.delete(self.open_key(key).follow("Delete…"), [key])
        return False

    def delete_prefix(self):
        if prefix := self.choose_folder():
            tab = self.open_folder(prefix).follow("Delete prefix…")
            return self.delete(tab, list(self.model.under(prefix)))
        return False

    def delete_selected(self):
        tab = self.open_folder(self.choose_folder() or self.root)
        if boxes := tab.boxes("selected"):
            chosen = self.rng.sample(boxes, self.rng.randint(1, len(boxes)))
            tab.submit("Delete selected keys…", selected=chosen)
            return self.delete(tab, [box.partition(":")[2] for box in chosen])
        return False

    def delete(self, tab, keys):
        self.say(" ".join(keys))
        is_refused = self.race(keys)
        self.confirm(tab, "Delete")
        if not is_refused:
            self.model.delete(keys, revision := str(self.read_revision()))
            self.undos.append((tab, revision))
            for key in self.model.under(keys[0]):  # the likeliest to be mixed up
                self.other_delete(key)

    def undo(self):
        if not self.undos:
            return False
        left_open, revision = self.undos.pop(self.rng.randrange(len(self.undos)))
        self.say(str(deleted := self.model.deletes[revision]))
        tab = left_open.follow("Undo the delete")
        self.race(deleted)
        self.model.undo([revision])
        if tab.buttons("Restore"):
            self.confirm(tab, "Restore")
        return None

    def undo_chosen(self):
        prefix = self.rng.choice(self.folders)
        tab = self.open_folder(prefix).follow("Restore keys…")
        if not (boxes := tab.boxes("delete")[:6]):
            return False
        chosen = self.rng.sample(boxes, self.rng.randint(1, min(3, len(boxes))))
        self.say(f"{prefix} {chosen}")
        tab.submit("Preview this choice", delete=chosen)
        self.model.undo({name for box in chosen for name in _expand(box)}, prefix)
        if tab.buttons("Restore"):
            self.confirm(tab, "Restore")
        return None

    def import_file(self):
        chosen = self.rng.sample(self.names, self.rng.randint(1, 6))
        content = {key: self.new_value() for key in chosen}
        file = SimpleUploadedFile("keys.json", json.dumps(content).encode())
        tab = self.open_folder(self.root).follow("Import…").submit("Preview", file=file)
        prefix = new_prefix = ""
        typed = {}
        if self.chance(0.6):
            fitting = [f for f in self.folders if any(k.startswith(f) for k in content)]
            typed["prefix"] = prefix = new_prefix = self.rng.choice(fitting)
            if self.chance(0.4):
                typed["new_prefix"] = new_prefix = self.rng.choice(self.folders)
        if keeps := self.chance(0.2):
            typed["keep_existing"] = "on"
        self.say(f"{content} {typed}")
        tab.submit("Update the preview", **typed)
        wanted = {
            new_prefix + key.removeprefix(prefix): value
            for key, value in content.items()
            if key.startswith(prefix)
        }
        raced = self.race(wanted)
        for key, value in wanted.items():
            if key not in raced and not (keeps and key in self.model.keys):
                self.model.edit(key, value)
        if tab.buttons("Import"):
            self.confirm(tab, "Import", accept=tab.boxes("accept"))

    def copy(self):
        return self.transfer(is_rename=False)

    def rename(self):
        return self.transfer(is_rename=True)

    def choose_transfer(self):
        """Return a key or a folder, its new name, its page and its keys; or None."""
        if self.chance(0.5):
            old, new = self.choose_key(), self.rng.choice(self.names)
            if old and old != new:
                return old, new, self.open_key(old), {old: self.model.keys[old]}
        else:
            old, new = self.choose_folder(), self.rng.choice(self.folders)
            if old and not (old.startswith(new) or new.startswith(old)):
                return old, new, self.open_folder(old), self.model.under(old)
        return None

    def transfer(self, *, is_rename):
        if not (chosen := self.choose_transfer()):
            return False
        old, new, tab, sources = chosen
        accepts = self.chance(0.5)
        self.say(f"{old} to {new}, accepting: {accepts}")
        tab = tab.follow("Copy or rename…")
        tab.submit("Preview", new_prefix=new, rename=["on"] if is_rename else [])
        targets = {key: new + key.removeprefix(old) for key in sources}
        raced = self.race(targets.values())
        written = []
        for key, entry in sources.items():
            if targets[key] in raced or (entry.lease and not is_rename):
                continue
            if self.model.copy(entry, targets[key], overwrites_leased=accepts):
                written.append(key)
        button = ("Rename",) if is_rename else ("Copy", "Import")
        if tab.buttons(button):
            codes = set(tab.boxes("accept")) - set(() if accepts else [LEASED_TARGETS])
            self.confirm(tab, button, accept=sorted(codes))
        if is_rename and written:
            self.model.delete(written, Operation.objects.latest("created_at").pk)
        return None


def _expand(box):
    """Return the name of a delete, or the revisions of a loop such as `57-60`."""
    if box.count("-") != 1:
        return [box]
    first, last = map(int, box.split("-"))
    return map(str, range(first, last + 1))
