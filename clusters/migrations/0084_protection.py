"""Let users protect a cluster from being deleted or disconnected."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """It has a database default, so an earlier release can insert the row."""

    dependencies = (("clusters", "0083_freed_ports"),)

    operations = (
        migrations.AddField(
            model_name="cluster",
            name="is_protected",
            field=models.BooleanField(
                db_default=False,
                default=False,
                help_text="The cluster cannot be deleted or disconnected.",
                verbose_name="protected",
            ),
        ),
    )
