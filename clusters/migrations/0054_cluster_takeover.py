"""Record which panel created a cluster, and which one has taken it over."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    """Existing clusters were created by this panel, which still manages them."""

    dependencies: ClassVar = [
        ("clusters", "0053_panel_archives"),
    ]

    operations: ClassVar = [
        *(
            migrations.AddField(
                model_name="cluster",
                name=name,
                field=models.CharField(
                    db_default="", default="", editable=False, max_length=36
                ),
            )
            for name in ("installation", "taken_over_by")
        ),
        migrations.AddField(
            model_name="cluster",
            name="epoch",
            field=models.PositiveBigIntegerField(
                db_default=0, default=0, editable=False
            ),
        ),
    ]
