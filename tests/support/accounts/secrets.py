"""A `.env` with other programs' passwords, and a database dump to find leaks."""

from django.apps import apps
from django.core import serializers

PASSWORD = "hunter2"
# Variables that the etcd service uses, and others that the panel must not store.
ENV_FILE = f"""
POSTGRES_PASSWORD={PASSWORD}
ETCD_TAG=v3.5.36
ETCD_BACKUP_PASSWORD={PASSWORD}
URL="postgres://app:{PASSWORD}@db/app"
"""
# The first service is an etcd that also receives passwords.
SERVICES = """
services:
  etcd:
    image: quay.io/coreos/etcd:${ETCD_TAG}
    labels: {backup: "${URL}"}
    environment:
      - ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
      - ETCD_BACKUP_PASSWORD
      - BACKUP=${URL}
      - PGPASSWORD=${POSTGRES_PASSWORD}
  app:
    image: example/app
    environment: {DATABASE: "${URL}", ETCD: "http://etcd:2379"}
"""


def everything_stored() -> str:
    """Return every row of every table as JSON."""
    rows = (row for model in apps.get_models() for row in model._base_manager.all())
    return serializers.serialize("json", rows)
