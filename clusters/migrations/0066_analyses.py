import django.db.models.deletion
import django.db.models.functions.datetime
import uuid
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0065_audit_outcome_started'),
    ]

    operations = [
        migrations.AddField(
            model_name='snapshot',
            name='is_for_analysis',
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.CreateModel(
            name='Analysis',
            fields=[
                ('id', models.UUIDField(default=uuid.uuid4, editable=False, primary_key=True, serialize=False)),
                ('requested_by', models.CharField(blank=True, max_length=150)),
                ('snapshot', models.CharField(default='latest', max_length=36)),
                ('compare_with', models.CharField(blank=True, max_length=36)),
                ('prefix', models.TextField(blank=True)),
                ('refusal', models.JSONField(null=True)),
                ('state', models.CharField(choices=[('queued', 'queued'), ('running', 'running'), ('succeeded', 'succeeded'), ('failed', 'failed')], default='queued', max_length=10)),
                ('stage', models.CharField(blank=True, max_length=10)),
                ('progress', models.FloatField(default=0)),
                ('result', models.JSONField(default=dict)),
                ('owner', models.CharField(blank=True, max_length=120)),
                ('lease_until', models.DateTimeField(null=True)),
                ('attempts', models.PositiveSmallIntegerField(default=0)),
                ('created_at', models.DateTimeField(db_default=django.db.models.functions.datetime.Now())),
                ('updated_at', models.DateTimeField(db_default=django.db.models.functions.datetime.Now(), db_index=True)),
                ('cluster', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='analyses', to='clusters.cluster')),
                ('operation', models.ForeignKey(null=True, on_delete=django.db.models.deletion.SET_NULL, related_name='+', to='clusters.operation')),
            ],
            options={
                'ordering': ['-created_at'],
                'constraints': [models.UniqueConstraint(condition=models.Q(('state__in', ('queued', 'running'))), fields=('cluster',), name='one_unfinished_analysis')],
            },
        ),
    ]
