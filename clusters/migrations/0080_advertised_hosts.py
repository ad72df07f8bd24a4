"""Store the host of the client URL that each member advertises."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """It has a default, so a worker of an earlier release can insert the row."""

    dependencies = (("clusters", "0079_suspect_copies"),)

    operations = (
        migrations.AddField(
            model_name="member",
            name="advertised_host",
            field=models.CharField(
                db_default="", default="", editable=False, max_length=253
            ),
        ),
    )
