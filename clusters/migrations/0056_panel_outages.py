"""Add the table of the panel's own outages."""

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    """Creates an empty table."""

    dependencies = (("clusters", "0055_request_dispatch"),)

    operations = (
        migrations.CreateModel(
            name="Outage",
            fields=[
                (
                    "component",
                    models.CharField(max_length=20, primary_key=True, serialize=False),
                ),
                ("started_at", models.DateTimeField(db_default=Now())),
                ("checked_at", models.DateTimeField(db_default=Now())),
                ("cause", models.JSONField(default=dict)),
                ("next_step", models.JSONField(default=dict)),
            ],
            options={"default_permissions": ()},
        ),
    )
