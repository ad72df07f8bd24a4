"""Record how many voters an external cluster should have."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds a column with a default; the next health check fills it."""

    dependencies = (("clusters", "0091_earlier_credentials"),)

    operations = (
        migrations.AddField(
            model_name="externalcluster",
            name="size_record",
            field=models.JSONField(db_default={}, default=dict, editable=False),
        ),
    )
