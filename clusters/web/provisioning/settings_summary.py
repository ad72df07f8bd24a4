"""One-line summaries of a form's collapsed settings section."""

from collections.abc import Iterable, Mapping

from django.utils.translation import gettext, ngettext
from django.utils.translation import gettext_lazy as _

from clusters.core.etcd.auto_compaction import auto_compacts, describe_retention
from clusters.core.etcd.default_options import COMPACTION
from clusters.core.spec import BootstrapMode
from clusters.queries.texts import translate
from clusters.web.labels import LazyText
from clusters.web.provisioning.discovery_fields import parse_mode
from clusters.web.provisioning.forms import ClusterForm
from clusters.web.provisioning.store_forms import StoreForm

_MODES: Mapping[str, LazyText] = {
    BootstrapMode.STATIC: _("static member list"),
    BootstrapMode.DISCOVERY_V2: _("v2 discovery store"),
    BootstrapMode.DISCOVERY_PUBLIC: _("public discovery service"),
    BootstrapMode.DISCOVERY_V3: _("v3 discovery store"),
    BootstrapMode.DNS_SRV: _("DNS discovery"),
}
# These are named in the summary rather than counted.
_NAMED_FIELDS = frozenset({"version", "other_version", "client_ports", "client_port"})
_COMPACTION_FIELDS = tuple(f"options.{name}" for name in COMPACTION)


def summarize_cluster_settings(form: ClusterForm, version: str) -> tuple[str, ...]:
    """Summarize a cluster's settings; `version` is the one that would be used."""
    mode = parse_mode(form.data.get("bootstrap", ""))
    others = (n for n in form.changed_settings if not n.startswith("discovery."))
    parts = _summary_parts(
        form.data.get("other_version") or form.data.get("version") or version,
        str(_MODES[mode]),
        form.data.get("client_ports", ""),
        (name for name in others if name not in {"bootstrap", *_COMPACTION_FIELDS}),
    )
    return (*parts, _compaction(form))


def _compaction(form: ClusterForm) -> str:
    options = form.to_request().options
    if not auto_compacts(options):
        return gettext("no auto-compaction")
    retention = translate(describe_retention(options))
    return gettext("auto-compaction: {retention}").replace("{retention}", retention)


def summarize_store_settings(form: StoreForm, version: str) -> tuple[str, ...]:
    """Summarize the settings of a managed discovery store."""
    return _summary_parts(
        form.data.get("version") or version,
        "",
        form.data.get("client_port", ""),
        form.changed_settings,
    )


def _summary_parts(
    version: str, mode: str, ports: str, others: Iterable[str]
) -> tuple[str, ...]:
    count = len([name for name in others if name not in _NAMED_FIELDS])
    more = ngettext("{count} more setting", "{count} more settings", count)
    parts = (
        f"etcd {version[:40]}" if version else "",
        mode,
        gettext("ports {ports}").replace("{ports}", ports[:60])
        if ports.strip()
        else gettext("automatic ports"),
        more.replace("{count}", str(count)) if count else "",
    )
    return tuple(part for part in parts if part)
