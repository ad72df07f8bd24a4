"""Add the operations that stop and start a cluster, and what a stop records."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """An earlier release can still insert a cluster."""

    dependencies = (("clusters", "0084_protection"),)

    operations = (
        migrations.AddField(
            model_name="cluster",
            name="final_snapshot",
            field=models.CharField(
                db_default="", default="", editable=False, max_length=201
            ),
        ),
        migrations.AddField(
            model_name="cluster",
            name="resumed_at",
            field=models.DateTimeField(editable=False, null=True),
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
                    ("stop_cluster", "stop all members"),
                    ("start_cluster", "start all members"),
                    ("configure", "change options"),
                    ("bind", "change the bind address"),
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
                    ("fix_space", "fix a space shortage"),
                    ("clean_up", "clean-up"),
                    ("snapshot", "snapshot"),
                    ("rewind", "point-in-time snapshot"),
                    ("prove", "verify a snapshot"),
                    ("restore", "restore"),
                    ("rehearse", "rehearse a migration"),
                    ("recover", "recover"),
                    ("restore_keys", "restore keys"),
                    ("import_keys", "import keys"),
                    ("connect", "connect"),
                    ("disconnect", "disconnect"),
                ],
                max_length=20,
                verbose_name="kind",
            ),
        ),
    )
