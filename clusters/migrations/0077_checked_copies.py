"""Record what listings show about the copies of snapshots and segments."""

import django.db.models.deletion
from django.db import migrations, models

_TABLE = "clusters_changesegment_places"


def _relation(to, **options):
    return models.ForeignKey(to, django.db.models.deletion.CASCADE, **options)


def _add(model, **fields):
    return [migrations.AddField(model, name, field) for name, field in fields.items()]


class Migration(migrations.Migration):
    """The database's defaults let a worker of an earlier release insert copies."""

    dependencies = (("clusters", "0076_damaged_copies"),)

    operations = (
        # The table of the many-to-many field gets a model, and keeps its rows.
        migrations.SeparateDatabaseAndState(
            state_operations=[
                migrations.CreateModel(
                    "SegmentCopy",
                    [
                        (
                            "id",
                            models.BigAutoField(
                                auto_created=True,
                                primary_key=True,
                                serialize=False,
                                verbose_name="ID",
                            ),
                        ),
                        (
                            "changesegment",
                            _relation("clusters.changesegment", related_name="copies"),
                        ),
                        (
                            "place",
                            _relation("clusters.place", related_name="segment_copies"),
                        ),
                    ],
                    options={
                        "db_table": _TABLE,
                        "default_permissions": (),
                        "unique_together": {("changesegment", "place")},
                    },
                ),
                migrations.AlterField(
                    "changesegment",
                    "places",
                    models.ManyToManyField(
                        related_name="segments",
                        through="clusters.SegmentCopy",
                        to="clusters.place",
                    ),
                ),
            ]
        ),
        *_add(
            "segmentcopy",
            is_damaged=models.BooleanField(db_default=False, default=False),
            listed_size=models.BigIntegerField(null=True),
            refused_at=models.DateTimeField(null=True),
        ),
        *_add(
            "placecopy",
            listed_size=models.BigIntegerField(null=True),
            refused_at=models.DateTimeField(null=True),
            manifest_size=models.BigIntegerField(null=True),
            replaces_original=models.BooleanField(db_default=False, default=False),
        ),
        *_add("place", unreadable_files=models.JSONField(editable=False, null=True)),
    )
