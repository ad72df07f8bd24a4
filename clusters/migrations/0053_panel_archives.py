"""The approval of a destination for panel archives, and their state."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds only columns with defaults."""

    dependencies: ClassVar = [
        ("clusters", "0052_epochs"),
    ]

    operations: ClassVar = [
        migrations.AddField(
            model_name="place",
            name="approved_for_archives",
            field=models.BooleanField(
                db_default=False,
                default=False,
                editable=False,
                verbose_name="approved for panel archives",
            ),
        ),
        migrations.AddField(
            model_name="place",
            name="archive_count",
            field=models.PositiveIntegerField(db_default=0, default=0, editable=False),
        ),
        migrations.AddField(
            model_name="place",
            name="archived_at",
            field=models.DateTimeField(editable=False, null=True),
        ),
        migrations.AddField(
            model_name="place",
            name="archives_withdrawn",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.AddField(
            model_name="place",
            name="last_archive",
            field=models.JSONField(editable=False, null=True),
        ),
    ]
