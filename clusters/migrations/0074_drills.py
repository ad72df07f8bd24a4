"""Store the results and the schedule of recovery drills."""

import django.db.models.deletion
import django.utils.timezone
from django.db import migrations, models


class Migration(migrations.Migration):
    """Weekly drills are off for existing destinations."""

    dependencies = (("clusters", "0073_metrics_urls"),)

    operations = (
        migrations.CreateModel(
            name="DrillResult",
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
                ("operation_id", models.UUIDField(unique=True)),
                ("cluster_uuid", models.CharField(max_length=36)),
                ("cluster_name", models.CharField(db_index=True, max_length=40)),
                ("destination", models.CharField(max_length=40)),
                (
                    "finished_at",
                    models.DateTimeField(
                        db_index=True, default=django.utils.timezone.now
                    ),
                ),
                ("actor_name", models.CharField(blank=True, max_length=150)),
                ("is_scheduled", models.BooleanField(default=False)),
                ("passed", models.BooleanField()),
                ("stored_report", models.JSONField()),
            ],
            options={
                "ordering": ["-pk"],
                "default_permissions": (),
            },
        ),
        migrations.AddField(
            model_name="place",
            name="drills_since",
            field=models.DateTimeField(editable=False, null=True),
        ),
        migrations.AddField(
            model_name="place",
            name="files_to_repair",
            field=models.JSONField(editable=False, null=True),
        ),
        migrations.AddField(
            model_name="place",
            name="encrypted_found_key_file",
            field=models.TextField(
                blank=True, db_default="", default="", editable=False
            ),
        ),
        migrations.AddField(
            model_name="place",
            name="is_key_file_tested",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.CreateModel(
            name="DrillState",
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
                ("attempts", models.PositiveIntegerField(default=0)),
                ("attempted_at", models.DateTimeField(null=True)),
                ("queued_at", models.DateTimeField(null=True)),
                ("created_at", models.DateTimeField(default=django.utils.timezone.now)),
                (
                    "cluster",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="drill_states",
                        to="clusters.cluster",
                    ),
                ),
                (
                    "place",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="drill_states",
                        to="clusters.place",
                    ),
                ),
                (
                    "result",
                    models.OneToOneField(
                        null=True,
                        on_delete=django.db.models.deletion.SET_NULL,
                        related_name="state",
                        to="clusters.drillresult",
                    ),
                ),
            ],
            options={
                "default_permissions": (),
                "constraints": [
                    models.UniqueConstraint(
                        fields=("cluster", "place"), name="one_drill_state_at_a_place"
                    )
                ],
            },
        ),
    )
