"""Record the copies that a download found damaged."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """The database's default lets a worker of an earlier release insert copies."""

    dependencies = (("clusters", "0075_hide_ambiguous_servers"),)

    operations = (
        migrations.AddField(
            model_name="placecopy",
            name="is_damaged",
            field=models.BooleanField(db_default=False, default=False),
        ),
    )
