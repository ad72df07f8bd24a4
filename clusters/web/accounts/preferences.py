"""The color theme preference, stored in a cookie."""

from django.contrib.auth.decorators import login_not_required
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.utils.http import url_has_allowed_host_and_scheme
from django.views.decorators.http import require_POST

THEMES = ("auto", "light", "dark")
_COOKIE = "theme"
_YEAR = 365 * 24 * 3600


def get_theme(request: HttpRequest) -> str:
    choice = request.COOKIES.get(_COOKIE, "")
    return choice if choice in THEMES else THEMES[0]


@login_not_required
@require_POST
def theme(request: HttpRequest) -> HttpResponse:
    """Store the light, dark or system theme in this browser."""
    choice = request.POST.get("theme", "")
    next_url = request.POST.get("next", "/")
    if not url_has_allowed_host_and_scheme(next_url, {request.get_host()}):
        next_url = "/"
    response = HttpResponseRedirect(next_url)
    if choice in THEMES:
        response.set_cookie(
            _COOKIE,
            choice,
            max_age=_YEAR,
            httponly=True,
            samesite="Lax",
            secure=request.is_secure(),
        )
    return response
