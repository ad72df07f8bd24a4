"""What templates know of the user's role."""

from django.http import HttpRequest
from django.utils.functional import SimpleLazyObject

from clusters.models.roles import is_viewer


def role(request: HttpRequest) -> dict[str, object]:
    """`is_viewer` is true for a user who may look and change nothing.

    The database is asked when a template asks, so other pages pay nothing.
    """
    user = getattr(request, "user", None)
    restricted = SimpleLazyObject(lambda: user is not None and is_viewer(user))
    return {"is_viewer": restricted}
