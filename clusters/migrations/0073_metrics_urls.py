"""Give the endpoints of external clusters metrics URLs."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Existing connections have none, and keep reading the client port."""

    dependencies = (("clusters", "0072_fix_space_kind"),)

    operations = (
        migrations.AddField(
            model_name="externalcluster",
            name="metrics_urls",
            field=models.JSONField(
                blank=True, db_default={}, default=dict, verbose_name="metrics URLs"
            ),
        ),
    )
