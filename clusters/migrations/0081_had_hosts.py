"""Record that the default hosts were added, apart from the panel's identity."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """The database has the default, so an earlier release can insert the row."""

    dependencies = (("clusters", "0080_advertised_hosts"),)

    operations = (
        migrations.AddField(
            model_name="installation",
            name="had_hosts",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
    )
