"""Store what each step observed of the members."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """The database's default lets a worker of an earlier release insert steps."""

    dependencies = (("clusters", "0085_stop_and_start"),)

    operations = (
        migrations.AddField(
            model_name="steprecord",
            name="observed",
            field=models.JSONField(db_default={}, default=dict),
        ),
    )
