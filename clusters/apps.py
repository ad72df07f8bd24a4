"""Register the app with Django."""

from importlib import import_module

from django.apps import AppConfig
from django.utils.translation import gettext_lazy as _


class ClustersConfig(AppConfig):
    """Configuration of the panel's only Django app."""

    name = "clusters"
    verbose_name = _("Clusters")

    def ready(self) -> None:
        """Connect the receivers that end a disabled or deleted user's access."""
        import_module("clusters.models.accounts.withdrawal")
