"""Record that a migration's source or target was reset after the cut-over."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Earlier resets are found in the cluster's history before the next copy."""

    dependencies = (("clusters", "0070_host_data_folder"),)

    operations = tuple(
        migrations.AddField(
            model_name="clustermigration",
            name=name,
            field=models.BooleanField(db_default=False, default=False),
        )
        for name in ("is_source_reset", "is_target_reset")
    )
