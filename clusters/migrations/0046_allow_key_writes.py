"""Add the permission to write the keys of an external cluster."""

from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0045_limited_api_tokens'),
    ]

    operations = [
        migrations.AddField(
            model_name='externalcluster',
            name='allows_key_writes',
            field=models.BooleanField(default=False, verbose_name='writing keys allowed'),
        ),
    ]
