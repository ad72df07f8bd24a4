from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("clusters", "0042_notification_channels")]

    operations = []
