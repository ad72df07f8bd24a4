"""Requests about etcd users and roles, their last known state, and their log."""

import django.db.models.deletion
import django.db.models.functions.datetime
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("clusters", "0033_key_copies"),
    ]

    operations = [
        migrations.CreateModel(
            name="AuthEvent",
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
                ("text", models.JSONField()),
                ("actor_name", models.CharField(max_length=150)),
                (
                    "via",
                    models.CharField(
                        choices=[
                            ("form", "web"),
                            ("admin", "admin site"),
                            ("rest", "REST"),
                            ("command", "command line"),
                            ("panel", "the panel itself"),
                        ],
                        max_length=10,
                    ),
                ),
                ("is_confirmed", models.BooleanField(default=False)),
                (
                    "at",
                    models.DateTimeField(
                        db_default=django.db.models.functions.datetime.Now()
                    ),
                ),
            ],
            options={
                "ordering": ["-pk"],
                "default_permissions": (),
            },
        ),
        migrations.CreateModel(
            name="AuthObservation",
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
                ("state", models.JSONField()),
                ("seen_at", models.DateTimeField()),
            ],
            options={
                "default_permissions": (),
            },
        ),
        migrations.AddField(
            model_name="logintrial",
            name="change",
            field=models.JSONField(default=dict),
        ),
        migrations.AddField(
            model_name="logintrial",
            name="result",
            field=models.JSONField(default=dict),
        ),
        migrations.AlterField(
            model_name="logintrial",
            name="state",
            field=models.CharField(
                choices=[
                    ("asked", "requested"),
                    ("running", "running"),
                    ("kept", "saved"),
                    ("refused", "refused"),
                ],
                default="asked",
                max_length=10,
                verbose_name="state",
            ),
        ),
        migrations.AddConstraint(
            model_name="logintrial",
            constraint=models.UniqueConstraint(
                condition=models.Q(("state", "running")),
                fields=("cluster",),
                name="one_running_auth_change_for_a_cluster",
            ),
        ),
        migrations.AddField(
            model_name="authevent",
            name="cluster",
            field=models.ForeignKey(
                on_delete=django.db.models.deletion.CASCADE,
                related_name="auth_events",
                to="clusters.cluster",
            ),
        ),
        migrations.AddField(
            model_name="authobservation",
            name="cluster",
            field=models.OneToOneField(
                on_delete=django.db.models.deletion.CASCADE,
                related_name="auth_observation",
                to="clusters.cluster",
            ),
        ),
    ]
