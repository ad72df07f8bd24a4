"""Import of etcd options from a Compose file, and notes on unsupported ones."""

from collections.abc import Iterator, Mapping, Sequence

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.compose.peers import Peer, urls_of
from clusters.core.compose.services import Service
from clusters.core.compose.settings import note_repeated
from clusters.core.compose.variables import interpolate
from clusters.core.etcd.fixed_flags import is_fixed
from clusters.core.etcd.flag_releases import (
    FEATURE_GATES,
    GATES,
    format_value,
    read_setting,
)
from clusters.core.etcd.option_input import (
    MAX_INPUT_LENGTH,
    is_flag,
    option_value,
    read_option,
)
from clusters.core.etcd.option_values import Value, parse_flag_value
from clusters.core.etcd.options import (
    ALL_OPTIONS,
    OTHER_FLAG,
    Option,
    conflict_problems,
    describe_unsupported,
    needs_acceptance,
    option_error,
)
from clusters.core.etcd.releases import NEWEST, Version
from clusters.core.spec import CLIENT_PORT, PEER_PORT
from clusters.core.text import Text, say

_DATA_DIR = "/var/lib/etcd"
_OLDEST = Version(3, 4, 0)
# An invalid value of these stops the import. Any other option is then ignored.
_CHECKED = """
    auto_compaction_mode auto_compaction_retention election_timeout heartbeat_interval
    log_level max_learners max_request_bytes max_snapshots max_txn_ops max_wals metrics
    pre_vote quota_backend_bytes snapshot_count
"""

# Settings that are handled elsewhere or do not affect the members.
_HANDLED = frozenset(
    {
        "advertise_client_urls",
        "data_dir",
        "experimental_peer_skip_client_san_verification",
        "discovery",
        "discovery_endpoints",
        "discovery_fallback",
        "discovery_srv",
        "discovery_srv_name",
        "discovery_token",
        "initial_advertise_peer_urls",
        "initial_cluster",
        "initial_cluster_state",
        "initial_cluster_token",
        "listen_client_urls",
        "listen_peer_urls",
        "log_outputs",
        "logger",
        "name",
        "peer_skip_client_san_verification",
        "proxy",
        "root_password",
        "root_password_file",
    }
)
# Each also counts with the prefix `peer_`.
_TLS_FILES = frozenset(
    {
        "ca_file",
        "cert_file",
        "client_cert_file",
        "client_crl_file",
        "client_key_file",
        "crl_file",
        "key_file",
        "trusted_ca_file",
    }
)
_TLS_SWITCHES = frozenset({"auto_tls", "client_cert_auth"})
_URLS = (
    "advertise_client_urls",
    "initial_advertise_peer_urls",
    "listen_client_urls",
    "listen_peer_urls",
    "initial_cluster",
)


def unusable_options(
    members: Sequence[Peer], release: str, *, is_local: bool
) -> dict[str, Text]:
    """Return why options are left out: they do not fit the release, or conflict.

    Without a release, local processes run whichever one is installed.
    """
    version = Version.parse(release)
    versions = [version] if version else [NEWEST, *[_OLDEST] * is_local]
    found = [each for peer in reversed(members) for each in _options_of(peer.service)]
    invalid = {
        option.name: why
        for option, value, _ in found
        for each in versions
        if (why := option_error(option.name, value, each))
    }
    values = {o.name: value for o, value, _ in found if o.name not in invalid}
    for problem in conflict_problems(values):
        invalid[problem.field.removeprefix("options.")] = problem.text
    return {name: why for name, why in invalid.items() if name not in _CHECKED.split()}


def _options_of(service: Service) -> Iterator[tuple[Option, Value, str]]:
    """Yield each option with its value, parsed and as written."""
    for setting in service.settings.values.items():
        for name, written in _read_setting(*setting).items():
            if written and (option := ALL_OPTIONS.get(name)):
                yield option, _parse(option, written), written


def _parse(option: Option, written: str) -> Value:
    """Keep the meaning of what etcd can parse, such as an octal number."""
    value = parse_flag_value(option, written)
    is_text = isinstance(value, str) and len(written) <= MAX_INPUT_LENGTH
    return option_value(option.name, written) if is_text else value


def _read_setting(name: str, written: str) -> dict[str, str]:
    if name == FEATURE_GATES:
        written = str(option_value(name, written))
    # No release has this flag, so etcd only warns of the variable.
    return {} if name == "experimental_max_learners" else read_setting(name, written)


def read_options(
    members: Sequence[Peer], notes: ImportNotes, unusable: Mapping[str, Text]
) -> dict[str, str | int | bool]:
    """Return the options to import; the first member's value wins a conflict."""
    options: dict[str, str | int | bool] = {}
    for peer in members:
        own: dict[str, Value] = {}
        _note_repeated_gates(peer.service, notes)
        for option, value, written in _options_of(peer.service):
            name = option.name
            if name in unusable or _lacks_acceptance(name, value, notes):
                continue
            if own.setdefault(name, value) != value:
                note_repeated(
                    notes, (peer.service.name, option.flag), name, options[name]
                )
            elif options.setdefault(name, value) != value:
                text = say(
                    "{flag} is {value} here but {taken} in an earlier service. All "
                    "members share one value: {taken}.",
                    flag=option.flag,
                    value=quote_value(written),
                    taken=quote_value(options[name]),
                )
                notes.note_changed(peer.service.name, option.flag, text)
            else:
                text = say(
                    "{flag} is {value}.",
                    flag=option.flag,
                    value=quote_value(format_value(value)),
                )
                notes.note_imported(peer.service.name, option.flag, text)
    return options


def _note_repeated_gates(service: Service, notes: ImportNotes) -> None:
    gates = list(read_option(FEATURE_GATES, service.settings.get(FEATURE_GATES)))
    used, location = dict(gates), (service.name, _key(service, FEATURE_GATES))
    for name, value in gates:
        if name in GATES and value != used[name]:
            note_repeated(notes, location, name, used[name])


def _lacks_acceptance(name: str, value: object, notes: ImportNotes) -> bool:
    return needs_acceptance(name, value) and not notes.keeps_other_flags


def _note_option(
    service: Service, name: str, notes: ImportNotes, unusable: Mapping[str, Text]
) -> None:
    """Report a setting unless all that it sets is imported."""
    key, names = _key(service, name), _read_setting(name, service.settings.get(name))
    if not names and name in ALL_OPTIONS:
        text = say(
            "Ignored: etcd has no flag of this name. Use --feature-gates={gate}=true.",
            gate=GATES[name],
        )
        notes.warn(service.name, key, text)
    elif not names or not all(map(is_flag, names)):
        notes.ignore(service.name, key)
    for each in filter(is_flag, names):
        value = option_value(each, names[each] or each)
        why = (
            unusable.get(each)
            if each in ALL_OPTIONS
            else describe_unsupported(each, value)
        )
        if each in ALL_OPTIONS and not names[each]:
            why = option_error(each, "", None)
        if is_fixed(each, value, has_tls=notes.has_tls):
            text = say("The members have this value anyway.")
            notes.note_imported(service.name, key, text)
        elif why:
            notes.warn(service.name, key, say("Ignored: {reason}", reason=why))
        elif _lacks_acceptance(each, value, notes):
            notes.offers_other_flags = True
            text = say(
                "Ignored: {flag} is imported only if you accept {code}.",
                flag=ALL_OPTIONS[each].flag,
                code=OTHER_FLAG,
            )
            notes.warn(service.name, key, text)


def check_settings(
    service: Service, notes: ImportNotes, unusable: Mapping[str, Text]
) -> None:
    """Add a note or a problem for each setting that is not imported."""
    settings = service.settings
    _note_tls(service, notes)
    for name, value in settings.values.items():
        key = _key(service, name)
        if name == "config_file" and value:
            text = say(
                "With this option, etcd reads all its settings from a "
                "configuration file, which is not available here."
            )
            notes.reject(service.name, key, "compose_config_file", text)
        elif name == "initial_cluster_state" and _joins_existing(value):
            text = say(
                "“{value}” joins an existing cluster. An import creates a new one.",
                value=quote_value(value),
            )
            notes.reject(service.name, key, "compose_state_existing", text)
        elif name == "discovery_fallback" and value == "proxy":
            text = say("Members become proxies only if extra members are requested.")
            notes.note_changed(service.name, key, text)
        elif name == "enable_v2" and option_value(name, value):
            text = say("Only discovery stores serve the v2 API.")
            notes.note_changed(service.name, key, text)
        elif _is_unhandled(name, value) and not _is_tls(name, value):
            _note_option(service, name, notes, unusable)
    _check_data_dir_and_urls(service, notes)


def uses_tls(service: Service) -> bool:
    """Return whether a service has a TLS flag or an https URL of its own."""
    return any(_is_tls(*setting) for setting in service.settings.values.items())


def _note_tls(service: Service, notes: ImportNotes) -> None:
    """Report all TLS settings of a service in one note."""
    if not notes.has_tls:
        return
    settings = service.settings.values.items()
    keys = [_key(service, n) for n, value in settings if _is_tls(n, value)]
    text = say(
        "The cluster gets mutual TLS for clients and peers, with new certificates from "
        "new CAs. The file's certificates are not used: issue a new one for each "
        "client."
    )
    location = ", ".join(key.removeprefix("environment: ") for key in keys)
    notes.note_changed(service.name, location, text)


def _joins_existing(state: str) -> bool:
    """Return whether the state joins an existing cluster.

    An unset variable does not count: it is reported once, where it is used.
    """
    return state not in {"", "new"} and not interpolate(state).missing


def _is_unhandled(name: str, value: str) -> bool:
    is_switch_off = name.removeprefix("peer_") in _TLS_SWITCHES
    return bool(value) and not (name in _HANDLED or is_switch_off)


def _key(service: Service, name: str) -> str:
    if name in service.settings.by_environment:
        return f"environment: ETCD_{name.upper()}"
    return f"--{name.replace('_', '-')}"


def _is_tls(name: str, value: str) -> bool:
    if name in _URLS:
        return "https://" in value or "unixs://" in value
    named = name.removeprefix("peer_")
    return (named in _TLS_FILES and bool(value)) or (
        named in _TLS_SWITCHES and bool(option_value(name, value))
    )


def _check_data_dir_and_urls(service: Service, notes: ImportNotes) -> None:
    """Note a data directory or listen URLs that differ from the panel's fixed ones."""
    if not notes.capabilities.containers:
        return
    data_dir = service.settings.get("data_dir", _DATA_DIR)
    if data_dir.rstrip("/") != _DATA_DIR:
        text = say(
            "In its container, the data directory is {path}, not {old}.",
            path=_DATA_DIR,
            old=quote_value(data_dir),
        )
        notes.note_changed(service.name, _key(service, "data_dir"), text)
    if service.networks.is_host:
        return
    for name, port in (
        ("listen_client_urls", CLIENT_PORT),
        ("listen_peer_urls", PEER_PORT),
    ):
        urls = urls_of(service, name)
        url = f"{notes.scheme}://0.0.0.0:{port}"
        if urls and urls != [url]:
            text = say(
                "In its container, it listens on {url}, not on {old}.",
                url=url,
                old=quote_value(urls),
            )
            notes.note_changed(service.name, _key(service, name), text)
