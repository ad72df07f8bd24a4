"""Store the keys and leases that the panel counts after its own writes."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Both may be null, so a worker of an earlier release can insert rows."""

    dependencies = (("clusters", "0077_checked_copies"),)

    operations = (
        migrations.AddField(
            model_name="metricscrape",
            name="counted_keys",
            field=models.JSONField(null=True),
        ),
        migrations.AddField(
            model_name="metricscrape",
            name="counted_leases",
            field=models.JSONField(null=True),
        ),
    )
