"""Parse and restrict Apprise URLs. Nothing here opens a connection or a file."""

import logging
import re
import smtplib
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from apprise import AppriseAsset, NotifyBase
from apprise.plugins import N_MGR, url_to_dict
from apprise.plugins.email import NotifyEmail
from apprise.plugins.ntfy import NTFY_AUTH, NotifyNtfy

from clusters.core.errors import SpecError
from clusters.core.notifications.addresses import (
    PAGERDUTY,
    ChannelAddress,
    require_allowed_address,
    url_error,
)
from clusters.core.notifications.credentials import encode_credentials, redact_server
from clusters.core.text import say
from clusters.notifications.misreadings import require_server, require_unambiguous

# Apprise's log messages contain parts of the URL.
logging.getLogger("apprise").propagate = False

_LOCAL_SCHEMES = {
    *("blink1", "cups", "cupss", "dbus", "gio", "glib", "gnome", "growl", "kde"),
    *("macosx", "qt", "syslog", "vapid", "windows"),
}
_FILE_OPTIONS = (
    *("template", "keyfile", "subfile", "pgp", "pgpkey", "pgppub", "pgpprv", "wkd"),
    *("pgp_mode", "pgp_key", "pgp_privkey"),
)
# The panel decides the format, escaping and retries, and has to see every failure.
_IGNORED_OPTIONS = ("format", "emojis", "retry", "wait", "optional", "redirect")
# Apprise accepts these URLs without a recipient. ntfy then sends nothing, and Telegram
# sends to whoever has written to the bot.
_RECIPIENT_ATTRIBUTES = {
    **dict.fromkeys(("ntfy", "ntfys"), "topics"),
    **dict.fromkeys(("tgram", "telegram"), "targets"),
}
# Other schemes often have a token where the host would be, so it is not shown.
_SCHEMES_WITH_SERVER = {"mailto", "mailtos", "ntfy", "ntfys"}
_SERVICE_NAMES = {"Pager Duty": PAGERDUTY, "E-Mail": "E-mail", "WeCom Bot": "WeCom"}


def parse_apprise_url(url: str) -> ChannelAddress:
    """Validate a normalized URL, and return it in a form that Apprise reads correctly.

    Raise SpecError otherwise. Stored URLs are loaded without these checks.
    """
    scheme = url.partition("://")[0]
    _require_usable_scheme(scheme)
    url = encode_credentials(url)
    require_unambiguous(url, N_MGR[scheme])
    plugin = load_plugin(url)
    require_server(plugin)
    _require_recipients(scheme, plugin)
    if _needs_implicit_tls(url, plugin):
        url += "&mode=ssl" if "?" in url else "?mode=ssl"
    server = ""
    if scheme in _SCHEMES_WITH_SERVER and plugin.host:
        server = f"{plugin.host}:{plugin.port}/" if plugin.port else f"{plugin.host}/"
    return ChannelAddress(url, _service_name(scheme), f"{redact_server(url, server)}…")


def convert_with_apprise(url: str) -> str | None:
    """Return the Apprise URL for a service's own http(s) address, or else None."""
    # Notica's pattern takes any host whose name begins like its own.
    if re.match(r"https?://notica\.us[^/?]", url, re.IGNORECASE):
        return None
    for plugin in N_MGR.plugins():  # type: ignore[no-untyped-call]
        if options := plugin.parse_native_url(url):
            # ntfy's own `auth` holds credentials; Apprise's names a type of login.
            if plugin is NotifyNtfy and options.get("auth") not in {None, *NTFY_AUTH}:
                return None
            scheme = options["schema"]
            _require_usable_scheme(scheme)
            with _refused_if_invalid(scheme):
                return str(N_MGR[scheme](**_restrict(options)).url(privacy=False))
    return None


def load_plugin(
    url: str, defaults: Mapping[str, str] | None = None, **overrides: Any
) -> NotifyBase:
    """Return the plugin, or raise SpecError. The URL's options win over defaults."""
    scheme = url.partition("://")[0]
    _require_usable_scheme(scheme)
    with _refused_if_invalid(scheme):
        options = _restrict(url_to_dict(url))  # type: ignore[no-untyped-call]
        options |= {k: v for k, v in (defaults or {}).items() if not options.get(k)}
        plugin: NotifyBase = N_MGR[options["schema"]](**options | overrides)
    return plugin


def service_of(url: str) -> str:
    return _service_name(url.partition("://")[0])


@contextmanager
def _refused_if_invalid(scheme: str) -> Iterator[None]:
    try:
        yield
    except SpecError:
        raise
    except Exception:  # noqa: BLE001 (plugins raise anything, with the URL in it)
        text = say(
            "This is not a valid URL for {service}. Its form is described at {link}",
            service=_service_name(scheme),
            link=str(N_MGR[scheme].setup_url),
        )
        raise url_error(text) from None


def _needs_implicit_tls(url: str, plugin: NotifyBase) -> bool:
    """Return whether Apprise would wait for a greeting on the port for implicit TLS."""
    return (
        isinstance(plugin, NotifyEmail)
        and plugin.port == smtplib.SMTP_SSL_PORT
        and plugin.secure_mode != "ssl"
        and not re.search(r"[?&;]mode=\w", url, re.IGNORECASE)
    )


def _require_usable_scheme(scheme: str) -> None:
    if scheme in _LOCAL_SCHEMES:
        text = say(
            "{scheme}:// acts on the panel's own machine, which is not allowed.",
            scheme=scheme,
        )
        raise url_error(text, "url_not_allowed")
    if scheme not in N_MGR:
        raise url_error(
            say(
                "No service has this scheme. Use https:// for a webhook, or an Apprise "
                "URL such as slack://, mailtos:// or pagerduty://."
            )
        )
    if not N_MGR[scheme].enabled:
        raise url_error(
            say(
                "{service} needs a Python package that the panel does not include.",
                service=_service_name(scheme),
            )
        )


def _require_recipients(scheme: str, plugin: NotifyBase) -> None:
    attribute = _RECIPIENT_ATTRIBUTES.get(scheme)
    has_none = attribute is not None and not getattr(plugin, attribute)
    if has_none or getattr(plugin, "invalid_targets", None):
        text = say(
            "A recipient, topic or chat ID is missing or invalid. The form of the URL "
            "is described at {link}",
            link=str(plugin.setup_url),
        )
        raise url_error(text)


def _restrict(options: dict[str, Any]) -> dict[str, Any]:
    for name in _FILE_OPTIONS:
        if options.get(name) or options.get("qsd", {}).get(name):
            text = say(
                "The option {name} can read files on the panel's machine, which is not "
                "allowed.",
                name=name,
            )
            raise url_error(text, "url_not_allowed")
    for name in ("host", "smtp_host"):
        require_allowed_address(options.get(name) or "")
    kept = {k: v for k, v in options.items() if k not in _IGNORED_OPTIONS}
    return kept | {"overflow": "truncate", "asset": _create_asset()}


def _create_asset() -> AppriseAsset:
    return AppriseAsset(
        app_id="etcdpanel",
        app_desc="etcdpanel",
        app_url="",
        image_url_mask="",
        image_url_logo="",
        image_path_mask=False,
        http_redirects=False,
        pgp_autogen=False,
        pem_autogen=False,
    )


def _service_name(scheme: str) -> str:
    name = str(N_MGR[scheme].service_name)
    return _SERVICE_NAMES.get(name, name)
