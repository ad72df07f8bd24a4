from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0063_keep_log_after_schedule_change'),
    ]

    operations = [
        migrations.AddField(
            model_name='installation',
            name='maintenance_owner',
            field=models.CharField(db_default='', default='', editable=False, max_length=100),
        ),
        migrations.AddField(
            model_name='installation',
            name='maintenance_until',
            field=models.DateTimeField(editable=False, null=True),
        ),
        migrations.AddField(
            model_name='rollout',
            name='owner',
            field=models.CharField(db_default='', default='', editable=False, max_length=100),
        ),
        migrations.AddField(
            model_name='tlsdelivery',
            name='owner',
            field=models.CharField(db_default='', default='', editable=False, max_length=100),
        ),
    ]
