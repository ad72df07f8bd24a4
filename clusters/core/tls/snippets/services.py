"""The settings of services that keep their state in etcd."""

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.advice import gateway_advice
from clusters.core.tls.snippets.quoting import string_literal
from clusters.core.tls.snippets.target import Snippet, Target


def patroni_snippet(target: Target) -> Snippet:
    settings = {"hosts": ",".join(one.address for one in target.endpoints)}
    if not target.advertises_them:  # or Patroni would switch to the advertised URLs
        settings["use_proxies"] = "true"
    if target.has_tls:
        files = {"cacert": CA_FILE, "cert": CERTIFICATE_FILE, "key": KEY_FILE}
        settings |= {"protocol": "https", **files}
    if target.wants_login:
        user = string_literal(target.user) if target.user else "USER"
        settings |= {"username": user, "password": "PASSWORD"}
    lines = ["etcd3:", *(f"  {name}: {value}" for name, value in settings.items())]
    return Snippet(
        key="patroni",
        title="Patroni",
        text="\n".join(lines),
        help=gateway_advice(target),
        uses_gateway=True,
    )


def patroni_namespace(prefix: str) -> str:
    """Return the setting that keeps Patroni's keys under a prefix, if one can."""
    # Patroni begins its keys with a slash, and joins repeated ones.
    is_path = prefix.startswith("/") and "//" not in prefix
    return f"namespace: {string_literal(prefix)}" if is_path else ""


def kubernetes_snippet(target: Target) -> Snippet | None:
    if target.needs_password:
        return None
    flags = ["--etcd-servers=" + ",".join(one.url for one in target.endpoints)]
    if target.has_tls:
        flags += [
            f"--etcd-cafile={CA_FILE}",
            f"--etcd-certfile={CERTIFICATE_FILE}",
            f"--etcd-keyfile={KEY_FILE}",
        ]
    return Snippet(key="kubernetes", title="kube-apiserver", text="\n".join(flags))
