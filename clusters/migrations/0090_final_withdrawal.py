"""Store where tokens and password links come from, and when tokens are refused."""

from django.conf import settings  # noqa: TID251 (the user model)
from django.db import migrations, models


def _user(field=models.ForeignKey, **options):
    return field(
        settings.AUTH_USER_MODEL, on_delete=models.CASCADE, related_name="+", **options
    )


class Migration(migrations.Migration):
    """Adds two tables and two columns."""

    dependencies = (
        ("clusters", "0089_certificate_connections"),
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
    )

    operations = (
        migrations.AddField(
            model_name="apitoken",
            name="is_suspended",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.AddField(
            model_name="apitoken",
            name="pauses_at",
            field=models.DateTimeField(editable=False, null=True),
        ),
        migrations.CreateModel(
            name="TokenOrigin",
            fields=[
                (
                    "key",
                    models.CharField(max_length=15, primary_key=True, serialize=False),
                ),
                ("expiry", models.DateTimeField()),
                ("made_with", models.CharField(max_length=15)),
                ("maker", _user()),
                ("maker_name", models.CharField(max_length=60)),
            ],
            options={
                "default_permissions": (),
                "verbose_name": "origin of an API token",
                "verbose_name_plural": "origins of API tokens",
            },
        ),
        migrations.CreateModel(
            name="PasswordLink",
            fields=[
                (
                    "user",
                    _user(models.OneToOneField, primary_key=True, serialize=False),
                ),
                ("salt", models.CharField(blank=True, max_length=32)),
                ("issued_at", models.DateTimeField(auto_now=True)),
                ("issuer", _user(null=True)),
                ("made_with", models.CharField(blank=True, max_length=15)),
            ],
            options={
                "default_permissions": (),
                "verbose_name": "password link",
                "verbose_name_plural": "password links",
            },
        ),
    )
