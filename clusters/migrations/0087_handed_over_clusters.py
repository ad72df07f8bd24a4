"""Reserve the names and ports of clusters that were handed over."""

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds a table."""

    dependencies = (("clusters", "0086_step_observations"),)

    operations = (
        migrations.CreateModel(
            name="HandedOverCluster",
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
                ("name", models.CharField(db_index=True, max_length=40)),
                ("installation", models.CharField(max_length=36)),
                ("epoch", models.PositiveBigIntegerField()),
                ("creators", models.JSONField(default=list)),
                ("ports", models.JSONField(default=list)),
                (
                    "host",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="handed_over",
                        to="clusters.host",
                    ),
                ),
            ],
            options={
                "ordering": ["name"],
                "default_permissions": (),
                "constraints": [
                    models.UniqueConstraint(
                        fields=("host", "name"), name="handed_over_once_on_a_host"
                    )
                ],
            },
        ),
    )
