from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("clusters", "0041_alerts")]

    operations = []
