"""How a shell on the panel's machine runs the panel's commands."""

from django.conf import settings  # noqa: TID251 (the project knows its installation)


def get_local_program() -> str:
    """Return the shell words that stand for `etcdpanel`. They can name server paths."""
    return str(settings.PANEL_COMMAND)
