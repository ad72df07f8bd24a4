"""Add point-in-time snapshots, and the times of revisions."""

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds a column with a default, and an empty table."""

    dependencies = (("clusters", "0056_panel_outages"),)

    operations = (
        migrations.AddField(
            model_name="snapshot",
            name="is_point_in_time",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.AlterField(
            model_name="operation",
            name="kind",
            field=models.CharField(
                choices=[
                    ("create", "create"),
                    ("delete", "delete"),
                    ("repair", "repair"),
                    ("replace", "replace"),
                    ("add", "add a member"),
                    ("remove", "remove a member"),
                    ("resize", "resize"),
                    ("move", "move members"),
                    ("align", "sync members"),
                    ("lead", "move the leader"),
                    ("stop", "stop a member"),
                    ("start", "start a member"),
                    ("restart", "restart members"),
                    ("configure", "change options"),
                    ("upgrade", "upgrade"),
                    ("downgrade", "downgrade"),
                    ("enable_tls", "enable TLS"),
                    ("finish_tls", "finish enabling TLS"),
                    ("undo_tls", "undo enabling TLS"),
                    ("rotate_ca", "rotate the CAs"),
                    ("finish_rotation", "finish rotating the CAs"),
                    ("undo_rotation", "undo rotating the CAs"),
                    ("replace_ca", "replace the CAs"),
                    ("compact", "compact"),
                    ("defragment", "defragment"),
                    ("clear_alarms", "clear alarms"),
                    ("free_space", "compact and defragment"),
                    ("clean_up", "clean-up"),
                    ("snapshot", "snapshot"),
                    ("rewind", "point-in-time snapshot"),
                    ("prove", "verify a snapshot"),
                    ("restore", "restore"),
                    ("recover", "recover"),
                    ("restore_keys", "restore keys"),
                    ("connect", "connect"),
                    ("disconnect", "disconnect"),
                ],
                max_length=20,
                verbose_name="kind",
            ),
        ),
        migrations.CreateModel(
            name="RevisionTime",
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
                ("etcd_id", models.CharField(max_length=16)),
                ("lineage", models.FloatField()),
                ("revision", models.BigIntegerField()),
                ("since", models.FloatField()),
                ("until", models.FloatField()),
                ("expires_at", models.FloatField(null=True)),
                (
                    "cluster",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        to="clusters.cluster",
                    ),
                ),
            ],
            options={
                "default_permissions": (),
                "indexes": [
                    models.Index(
                        fields=["cluster", "expires_at"], name="revision_time_expiry"
                    )
                ],
            },
        ),
    )
