"""The identity of this panel, which labels everything that it creates."""

import uuid

from django.db import models
from django.utils.translation import gettext_lazy as _


class Installation(models.Model):
    """One row: the identity of this panel, on every label it writes."""

    id = models.UUIDField(_("ID"), primary_key=True, default=uuid.uuid4, editable=False)
    only = models.BooleanField(default=True, unique=True, editable=False)
    # The ID in the snapshot folder's marker file, and the HOST:PATH that registered it.
    snapshot_folder_id = models.CharField(max_length=100, default="", editable=False)
    snapshot_folder_location = models.TextField(default="", editable=False)
    # The last process that had another folder.
    foreign_folder_location = models.TextField(default="", editable=False)
    foreign_folder_seen_at = models.DateTimeField(null=True, editable=False)
    # Cluster UUIDs by retention warning code, each with the time it was raised.
    snapshot_warnings = models.JSONField(default=dict, editable=False)
    # When a worker's pool last ran a periodic task.
    last_task_at = models.DateTimeField(null=True, editable=False)

    class Meta:
        verbose_name = _("panel identity")
        verbose_name_plural = _("panel identity")

    def __str__(self) -> str:
        return str(self.id)

    @classmethod
    def mark(cls) -> str:
        """Return the panel's ID, creating it on first use."""
        row, _is_new = cls.objects.get_or_create(only=True)
        return str(row.id)
