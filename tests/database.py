"""Test database fixtures that skip Django's slow repeated setup."""

import pytest
from django.contrib.auth.models import Permission
from django.contrib.contenttypes.models import ContentType
from django.core.management.commands import flush
from django.db import connection

from tests.prepared import put_tables


@pytest.fixture(scope="session")
def django_db_keepdb(django_db_keepdb, django_db_modify_db_settings):
    """Reuse the tables prepared for all suites, because migrating takes seconds."""
    own = connection.settings_dict["TEST"]
    if connection.vendor == "sqlite" and put_tables(own["NAME"]):
        own["MIGRATE"] = False
        return True
    return django_db_keepdb


@pytest.fixture(scope="session")
def django_db_setup(django_db_setup, django_db_blocker):
    """Restore content types and permissions from memory after each flush.

    Transactional tests empty the tables, and regenerating these rows takes longer than
    many tests.
    """
    with django_db_blocker.unblock():
        types, permissions = (
            list(ContentType.objects.all()),
            list(Permission.objects.all()),
        )

    def put_back(*_):
        ContentType.objects.bulk_create(types)
        Permission.objects.bulk_create(permissions)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(flush, "emit_post_migrate_signal", put_back)
        yield
