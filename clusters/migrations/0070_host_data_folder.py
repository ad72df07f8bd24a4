"""Give hosts a data folder and the result of a trial run."""

from django.db import migrations, models


class Migration(migrations.Migration):
    """Existing hosts keep the default folder, and no trial run is due."""

    dependencies = (("clusters", "0069_rehearse_kind"),)

    operations = (
        migrations.AddField(
            model_name="host",
            name="data_folder",
            field=models.CharField(
                db_default="",
                default="",
                editable=False,
                max_length=200,
                verbose_name="data folder",
            ),
        ),
        migrations.AddField(
            model_name="host",
            name="trial_due_at",
            field=models.DateTimeField(editable=False, null=True),
        ),
        migrations.AddField(
            model_name="host",
            name="trial",
            field=models.JSONField(editable=False, null=True),
        ),
    )
