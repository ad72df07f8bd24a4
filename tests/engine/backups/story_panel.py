"""The panel of the state machines over backups, with an encrypted folder."""

import random
import shutil
from contextlib import contextmanager

import pytest
from django.db import transaction

from clusters import actions
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.engine import wiring
from clusters.engine.backups import destination_sync
from clusters.models import (
    ChangeSegment,
    Cluster,
    Destination,
    Installation,
    KeptKey,
    Snapshot,
    SnapshotSchedule,
)
from tests.engine.backups.stored_files import PASSPHRASE
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request

NO_CAP, MAX_SYNCS = 1 << 40, 12


class StoryPanel:
    """The cluster `a` and the destination `vault`, and an example's randomness."""

    def __init__(self, number, settings, folder):
        self.random = random.Random(number)
        self.settings, self.folder = settings, folder
        self.home, self.vault = settings.PANEL_HOME / "snapshots", folder / "v"
        self.vault.mkdir(parents=True)
        self.cluster = Cluster.objects.get()
        self.uuid, self.max_bytes = str(self.cluster.pk), NO_CAP

    def _catalog(self):
        catalog = wiring.get_snapshot_catalog()
        catalog.max_bytes = self.max_bytes
        return catalog

    def _sync(self):
        actions.check_destination(ACTOR, "vault")
        for _ in range(MAX_SYNCS):
            self._catalog().maintain()
            if not (due := destination_sync.get_due_destinations()):
                break
            destination_sync.sync_destination(*due, self._catalog(), lambda: False)
            Destination.objects.update(on_panel_disk=False)
        else:
            pytest.fail("The syncs do not end.")
        assert Destination.objects.get().code != "place_error"

    def _add_destination(self, folder=None):
        where = DestinationAddress(address=str(folder or self.vault))
        secrets = DestinationSecrets(passphrase=PASSPHRASE)
        request = destination_request(name="vault", where=where, secrets=secrets)
        actions.add_destination(ACTOR, request)

    @contextmanager
    def as_new_panel(self):
        other, home = self.folder / "other", self.settings.PANEL_HOME
        self.settings.PANEL_HOME = other / "home"
        with transaction.atomic():
            for model in (
                KeptKey,
                Destination,
                Snapshot,
                ChangeSegment,
                SnapshotSchedule,
            ):
                model.objects.all().delete()
            # Without the rows that refer to it, which the rollback keeps anyway.
            Cluster.objects.all()._raw_delete("default")
            Installation.objects.all().delete()
            self._add_destination(shutil.copytree(self.vault, other / "vault"))
            self._sync()
            yield
            transaction.set_rollback(True)
        self.settings.PANEL_HOME = home
        shutil.rmtree(other)

    def _download(self):
        destination = Destination.objects.get()
        destination_sync.sync_destination(
            destination.pk, self._catalog(), lambda: False
        )
