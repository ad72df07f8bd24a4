"""Keep the keys of removed destinations, and note copies that have another key."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds a table, and a column with a default."""

    dependencies = (("clusters", "0087_handed_over_clusters"),)

    operations = (
        migrations.CreateModel(
            name="KeptKey",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True,
                        primary_key=True,
                        serialize=False,
                        verbose_name="ID",
                    ),
                ),
                ("address", models.TextField()),
                ("server", models.TextField(blank=True)),
                ("sealed_secrets", models.TextField(editable=False)),
                ("is_key_file_tested", models.BooleanField()),
                ("needs_admin", models.BooleanField()),
            ],
            options={"ordering": ["pk"], "default_permissions": ()},
        ),
        migrations.AddField(
            model_name="place",
            name="has_other_key",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
    )
