from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0066_analyses'),
    ]

    operations = [
        migrations.AddField(
            model_name='alert',
            name='finding',
            field=models.JSONField(null=True),
        ),
        migrations.AddField(
            model_name='channel',
            name='send_key_names',
            field=models.BooleanField(db_default=False, default=False, verbose_name='names of keys'),
        ),
    ]
