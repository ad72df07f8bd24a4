"""Remember the client ports of the clusters that were last deleted from each host."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """It may be null, so a worker of an earlier release can insert the row."""

    dependencies = (("clusters", "0082_bind_address_changes"),)

    operations = (
        migrations.AddField(
            model_name="host",
            name="freed_ports",
            field=models.JSONField(editable=False, null=True),
        ),
    )
