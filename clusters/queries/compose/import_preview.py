"""Preview the cluster that a Compose file would create."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from clusters.core.compose.decoding import normalize_text, without_fences
from clusters.core.compose.dotenv import FIELD as ENV_FILE
from clusters.core.compose.dotenv import read_env_file, write_env_file
from clusters.core.compose.environment import apply_env_values
from clusters.core.compose.importer import ComposeImportResult, read_compose
from clusters.core.compose.notes import FIELD, ImportNote
from clusters.core.compose.tokens import (
    TokenChoice,
    needs_renewal,
    resolve_subnet,
    resolve_token,
)
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.options import OTHER_FLAG
from clusters.core.exports.client_networks import join_network_snippet
from clusters.core.hosts.default_host import choose_default_host
from clusters.core.migration.options import format_options
from clusters.core.names import network_name
from clusters.core.provisioning.defaults import DEFAULT_FLAGS, with_source_defaults
from clusters.core.provisioning.versions import resolve_version
from clusters.core.request import ClusterRequest, DiscoveryResources, capabilities_of
from clusters.core.text import say
from clusters.models import DiscoveryToken
from clusters.models.discovery_token import TokenState
from clusters.queries.compose.yaml_io import (
    MAX_COMPOSE_SIZE,
    dump_compose,
    load_compose,
)
from clusters.queries.surroundings import ProvisioningEnvironment, load_environment
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportLine:
    """A note about one location in the file, such as `etcd1, etcd2: ports`."""

    place: str
    text: str


@dataclass(frozen=True, kw_only=True, slots=True)
class ImportView:
    """The parts of a Compose file that were understood, changed or ignored.

    `request` is None if there are `problems`. `needs_renewal` means that the file's
    discovery token cannot be reused. `volumes` are the volumes to be created. `joining`
    holds lines to add to the file so that its other services reach the cluster, empty
    if none are needed. `needed` is the `.env` reduced to the variables that were used.
    """

    request: ClusterRequest | None
    understood: tuple[ImportLine, ...]
    changed: tuple[ImportLine, ...]
    not_understood: tuple[ImportLine, ...]
    problems: tuple[Problem, ...]
    discovery_url: str
    discovery: str
    needs_renewal: bool
    volumes: tuple[str, ...]
    joining: str
    needed: str = ""
    offers_other_flags: bool = False


def read_import(  # noqa: PLR0913 (a form's answers, and what was read for it already)
    text: str,
    *,
    name: str,
    version: str = "",
    hosts: Sequence[str] = (),
    discovery: str = TokenChoice.KEEP,
    env_file: str = "",
    env_path: str = ".env",
    service: str = "",
    bind_address: str = "",
    accept: Sequence[str] = (),
    auto_defragment: bool = DEFAULT_FLAGS["auto_defragment"],
    environment: ProvisioningEnvironment | None = None,
) -> ImportView:
    """Read a Compose file for these hosts; problems are returned in the view.

    `env_file` is the text of its `.env`, or of the file that it lists as `env_path`.
    Only variables that etcd services use are kept. Flags that need an acceptance are
    ignored unless `accept` has it.
    """
    environment = environment or load_environment()
    used: Mapping[str, str] = {}
    named = hosts or (choose_default_host(environment.offers.values()),)
    chosen = [environment.offers[host] for host in named if host in environment.offers]
    repository = next((candidate.image_repository for candidate in chosen), "")
    try:
        document, used = _document(text, env_file, env_path, repository)
    except SpecError as error:
        reading = ComposeImportResult(request=None, problems=error.problems)
    else:
        reading = read_compose(
            document,
            name=name,
            version=resolve_version(version, chosen),
            repository=repository,
            service=service,
            bind_address=bind_address.strip(),
            keeps_other_flags=OTHER_FLAG in accept,
            capabilities=capabilities_of(chosen),
            variables=read_env_file(env_file),
        )
    used_tokens = _used_tokens(reading)
    reading = resolve_subnet(reading, environment.discovery)
    request, problems = _resolve_token(
        reading, discovery, environment.discovery, used_tokens
    )
    added: tuple[ImportLine, ...] = ()
    if (read := request) is not None:
        request = replace(
            with_source_defaults(read),
            hosts=tuple(hosts),
            auto_defragment=auto_defragment and not read.is_store,
        )
        added = tuple(_added_options(read, request))
        if resolve_version(version, chosen) != version:
            # The create resolves it again, and warns if the patch can lose data.
            request = replace(request, version=version)
    return ImportView(
        request=None if problems else request,
        understood=(*_from_env_file(used), *_lines(reading.understood)),
        changed=(*_lines(reading.changed), *added),
        not_understood=_lines(reading.not_understood),
        problems=(*reading.problems, *problems),
        discovery_url=reading.discovery_url,
        discovery=discovery,
        needs_renewal=needs_renewal(reading, used_tokens),
        volumes=reading.volumes,
        joining=_network_snippet(reading),
        needed=write_env_file(used),
        offers_other_flags=reading.offers_other_flags,
    )


def _added_options(
    read: ClusterRequest, request: ClusterRequest
) -> Iterator[ImportLine]:
    if added := dict(request.options.items() - read.options.items()):
        text = say(
            "A new cluster gets {options}, unless the file sets another value.",
            options=", ".join(format_options(added)),
        )
        yield ImportLine(place=request.name, text=translate(text))


def _network_snippet(reading: ComposeImportResult) -> str:
    request = reading.request
    if request is None or not reading.apps:
        return ""
    network = request.network or network_name(request.name)
    apps = {app.name: app.networks for app in reading.apps}
    return dump_compose(join_network_snippet(network, apps, reading.networks))


def _document(
    text: str, env_file: str, env_path: str, repository: str
) -> tuple[Mapping[str, object], Mapping[str, str]]:
    """Return the document with `.env` values substituted, and the values used."""
    if len(env_file) > MAX_COMPOSE_SIZE:
        message = say(
            "The .env is larger than {most} KiB.", most=MAX_COMPOSE_SIZE // 1024
        )
        problem = Problem(field=ENV_FILE, code="env_file_too_large", text=message)
        raise SpecError([problem])
    values = read_env_file(env_file)
    document = load_compose(
        without_fences(normalize_text(text), field=FIELD), repository
    )
    supplied = apply_env_values(document, values, repository, env_path)
    return supplied.document, supplied.used


def _from_env_file(used: Mapping[str, str]) -> Iterator[ImportLine]:
    if used:
        text = say("Provides {names}.", names=", ".join(used))
        yield ImportLine(place=".env", text=translate(text))


def _resolve_token(
    reading: ComposeImportResult,
    discovery: str,
    discovery_context: DiscoveryResources,
    used: frozenset[str],
) -> tuple[ClusterRequest | None, tuple[Problem, ...]]:
    choices = [choice.value for choice in TokenChoice]
    if discovery not in choices:
        text = say("Choose one of: {names}.", names=", ".join(choices))
        problem = Problem(field="discovery", code="choice_unknown", text=text)
        return None, (problem,)
    return resolve_token(reading, TokenChoice(discovery), discovery_context, used)


def _used_tokens(reading: ComposeImportResult) -> frozenset[str]:
    """Return the file's discovery URL and token if they are known to be used."""
    named = [a for a in (reading.discovery_url, reading.discovery_token) if a]
    rows = DiscoveryToken.objects.filter(address__in=named)
    rows = rows.exclude(state__in=(TokenState.FRESH, TokenState.ASKED))
    return frozenset(rows.values_list("address", flat=True))


def _lines(lines: Sequence[ImportNote]) -> tuple[ImportLine, ...]:
    return tuple(
        ImportLine(place=line.place, text=translate(line.text)) for line in lines
    )
