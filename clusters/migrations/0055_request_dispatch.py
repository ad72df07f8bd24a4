"""Record when a request for a worker was claimed or enqueued again."""

from typing import ClassVar

from django.db import migrations, models


class Migration(migrations.Migration):
    """Adds one nullable column."""

    dependencies: ClassVar = [("clusters", "0054_cluster_takeover")]

    operations: ClassVar = [
        migrations.AddField(
            model_name="logintrial",
            name="dispatched_at",
            field=models.DateTimeField(editable=False, null=True),
        ),
    ]
