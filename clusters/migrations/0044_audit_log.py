"""The audit log, with a trigger that refuses UPDATE."""

import django.utils.timezone
from django.db import migrations, models

CREATE_TRIGGER = {
    "sqlite": [
        """CREATE TRIGGER audit_entry_no_update BEFORE UPDATE ON clusters_auditentry
        BEGIN SELECT RAISE(ABORT, 'Audit entries cannot be changed.'); END""",
    ],
    "postgresql": [
        """CREATE OR REPLACE FUNCTION audit_entry_no_update() RETURNS trigger AS $$
        BEGIN
            RAISE integrity_constraint_violation
            USING MESSAGE = 'Audit entries cannot be changed.';
        END $$ LANGUAGE plpgsql""",
        """CREATE TRIGGER audit_entry_no_update BEFORE UPDATE ON clusters_auditentry
        FOR EACH ROW EXECUTE FUNCTION audit_entry_no_update()""",
    ],
}
DROP_TRIGGER = {
    "sqlite": "DROP TRIGGER audit_entry_no_update",
    "postgresql": "DROP FUNCTION audit_entry_no_update CASCADE",
}


def create_trigger(apps, schema_editor):
    for statement in CREATE_TRIGGER[schema_editor.connection.vendor]:
        schema_editor.execute(statement, params=None)


def drop_trigger(apps, schema_editor):
    schema_editor.execute(DROP_TRIGGER[schema_editor.connection.vendor])


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0043_metric_samples'),
    ]

    operations = [
        migrations.CreateModel(
            name='AuditEntry',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('at', models.DateTimeField(default=django.utils.timezone.now, verbose_name='time')),
                ('user_name', models.CharField(blank=True, max_length=150, verbose_name='user')),
                ('user_id', models.BigIntegerField(null=True)),
                ('token_name', models.CharField(blank=True, max_length=60, verbose_name='token')),
                ('address', models.CharField(blank=True, max_length=45, verbose_name='address')),
                ('via', models.CharField(choices=[('form', 'web'), ('admin', 'admin site'), ('rest', 'REST'), ('command', 'command line'), ('panel', 'the panel itself')], max_length=10, verbose_name='interface')),
                ('action', models.CharField(max_length=60, verbose_name='action')),
                ('cluster_name', models.CharField(blank=True, max_length=40, verbose_name='cluster')),
                ('cluster_id', models.UUIDField(null=True)),
                ('target', models.CharField(blank=True, max_length=300, verbose_name='target')),
                ('operation_id', models.UUIDField(null=True)),
                ('outcome', models.CharField(choices=[('succeeded', 'succeeded'), ('denied', 'denied'), ('rejected', 'rejected'), ('failed', 'failed')], max_length=10, verbose_name='outcome')),
                ('code', models.CharField(blank=True, max_length=60, verbose_name='code')),
                ('old', models.JSONField(default=dict)),
                ('new', models.JSONField(default=dict)),
            ],
            options={
                'verbose_name': 'audit entry',
                'verbose_name_plural': 'audit entries',
                'ordering': ['-at', '-id'],
                'default_permissions': (),
                'indexes': [models.Index(fields=['at', 'id'], name='audit_by_time'), models.Index(fields=['user_name', 'at', 'id'], name='audit_by_user'), models.Index(fields=['cluster_name', 'at', 'id'], name='audit_by_cluster'), models.Index(fields=['user_id', 'at', 'id'], name='audit_by_user_id'), models.Index(fields=['cluster_id', 'at', 'id'], name='audit_by_cluster_id'), models.Index(fields=['action', 'at', 'id'], name='audit_by_action'), models.Index(fields=['outcome', 'at', 'id'], name='audit_by_outcome'), models.Index(fields=['via', 'at', 'id'], name='audit_by_interface')],
            },
        ),
        migrations.RunPython(create_trigger, drop_trigger),
    ]
