"""Record whether a revoked certificate may still have open connections."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    """Earlier revocations get no state, so that the upgrade restarts no member."""

    dependencies: ClassVar = [("clusters", "0088_kept_keys")]

    operations: ClassVar = [
        migrations.AddField(
            model_name="clientcertificate",
            name="connections",
            field=models.CharField(
                blank=True, db_default="", db_index=True, default="", max_length=10
            ),
        ),
    ]
