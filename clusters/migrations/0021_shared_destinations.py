from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0020_cluster_logins'),
    ]

    operations = [
        migrations.AddField(
            model_name='place',
            name='on_panel_disk',
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.AddField(
            model_name='placecopy',
            name='is_foreign',
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name='placecopy',
            name='pinned',
            field=models.BooleanField(null=True),
        ),
    ]
