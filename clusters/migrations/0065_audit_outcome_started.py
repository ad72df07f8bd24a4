from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0064_lease_owners'),
    ]

    operations = [
        migrations.AlterField(
            model_name='auditentry',
            name='outcome',
            field=models.CharField(choices=[('succeeded', 'succeeded'), ('denied', 'denied'), ('rejected', 'rejected'), ('failed', 'failed'), ('started', 'started')], max_length=10, verbose_name='outcome'),
        ),
    ]
