"""Run `diagnose` or `repair` with fixed settings: no home, database or secret key."""

from django.conf import settings  # noqa: TID251 (it defines them)

from etcdpanel.invocation import find_program
from etcdpanel.management_utility import execute


def main(arguments: list[str], command: str = "diagnose") -> int:
    settings.configure(
        # The commands' base class imports the models. Any query would fail.
        INSTALLED_APPS=[
            "django.contrib.auth",
            "django.contrib.contenttypes",
            "knox",
            "clusters",
        ],
        KNOX_TOKEN_MODEL="clusters.ApiToken",  # noqa: S106 (a model, not a password)
        LANGUAGE_CODE="en",
        LANGUAGES=[("en", "English"), ("zh-hans", "Simplified Chinese")],
        LOGGING_CONFIG=None,
        PANEL_COMMAND=find_program(),
        TIME_ZONE="UTC",
    )
    return execute(["etcdpanel", command, *arguments])
