from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0024_snapshot_retention'),
    ]

    operations = [
        migrations.AddField(
            model_name='snapshot',
            name='fetched_at',
            field=models.DateTimeField(editable=False, null=True),
        ),
    ]
