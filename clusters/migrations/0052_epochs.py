"""Add the epochs that decide which copy of a panel makes changes."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    """Existing panels get epoch 0, and go on making changes."""

    dependencies: ClassVar = [
        ("clusters", "0051_member_log"),
    ]

    operations: ClassVar = [
        migrations.AddField(
            model_name="installation",
            name="awaits_takeover",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        *(
            migrations.AddField(
                model_name=model,
                name=name,
                field=models.PositiveBigIntegerField(
                    db_default=0, default=0, editable=False
                ),
            )
            for model, name in (
                ("installation", "epoch"),
                ("installation", "seen_epoch"),
                ("host", "epoch"),
                ("place", "epoch"),
                ("operation", "epoch"),
            )
        ),
    ]
