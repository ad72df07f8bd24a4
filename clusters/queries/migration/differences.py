"""What a cut-over gives the target, and how the target then differs from the source."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from clusters.core.errors import Problem, advisory_problem, warning_problem
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.etcd.default_options import COMPACTION, CORS, NARROW_CORS
from clusters.core.etcd.options import other_flag_warnings
from clusters.core.migration.options import (
    Difference,
    DifferenceCode,
    SourceSettings,
    access_differences,
    find_carried_options,
    find_network_hosts,
    format_options,
    list_differences,
    read_options,
)
from clusters.core.reconfiguration.options import QUOTA, Options
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, join_sentences, say
from clusters.models import CheckupEvidence, Cluster, ClusterMigration
from clusters.models.external_clusters.migrated_settings import (
    DifferentSetting,
    compare_settings,
)
from clusters.models.operation import Operation, OperationKind
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.texts import translate

# A page asks to accept these before the cut-over.
_WARNED = (
    DifferenceCode.LOWER_REQUEST_LIMIT,
    DifferenceCode.VALUE_TOO_LARGE,
    DifferenceCode.CONTINUOUS_BACKUP_ENDS,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Comparison:
    """The `options` and `settings` that a cut-over adds, and what then differs."""

    options: Options
    settings: tuple[DifferentSetting, ...]
    differences: tuple[Difference, ...]

    @property
    def carried(self) -> list[str]:
        carried = [one for one in self.settings if one.is_carried]
        labels = [one.label for one in carried]
        if any(one.values.get("continuous") for one in carried):
            labels.append(say("continuous backup"))
        return [*format_options(self.options), *map(translate, labels)]

    @property
    def warnings(self) -> list[Problem]:
        found = (one for one in self.differences if one.code in _WARNED)
        return [
            *(warning_problem("accept", one.code.value, one.text) for one in found),
            *warn_of_other_flags(self.options),
        ]


def warn_of_other_flags(options: Options) -> list[Problem]:
    """They are advisory here, since the source already runs with them."""
    found = other_flag_warnings(options, {})
    return [advisory_problem("accept", one.code, one.text) for one in found]


def load_source_settings(source: Cluster) -> SourceSettings:
    """Join the rehearsal's findings with those of the check-up and health checks."""
    evidence, facts = CheckupEvidence.read(source), observed_facts(source)
    rows = ClusterMigration.objects.filter(source=source)
    rehearsal = rows.values_list("rehearsal", flat=True).first() or {}
    options = {**rehearsal.get("options", {}), **read_options(evidence.flags)}
    if facts.get("is_quota_known") and facts["space"]:
        options[QUOTA] = facts["space"]["quota"] or -1
    elif evidence.quota:
        options[QUOTA] = max(evidence.quota, -1)
    unsupported = {*rehearsal.get("unsupported", ()), *evidence.unsupported_flags}
    return SourceSettings(
        version=source.version,
        options=options,
        unsupported=tuple(sorted(unsupported)),
        is_compacted=rehearsal.get("is_compacted")
        or bool(evidence.history and evidence.history.oldest > 1),
        largest_value=rehearsal.get("largest_value", 0),
        network_hosts=_network_hosts(source),
    )


def _network_hosts(source: Cluster) -> tuple[str, ...]:
    if source.is_managed:
        return ()
    advertised = (url for one in source.external.members for url in one.client_urls)
    return find_network_hosts(source.external.endpoints, advertised)


def compare_clusters(
    source: Cluster, target: Cluster, *, is_switched: bool = False
) -> Comparison:
    """Once it `is_switched`, nothing is left to carry."""
    known, spec = load_source_settings(source), target.to_spec()
    carried = {} if is_switched else _find_carried(known, target, spec)
    settings = tuple(
        one._replace(is_carried=one.is_carried and not is_switched)
        for one in compare_settings(source, target)
    )
    options = {**spec.options, **carried}
    return Comparison(
        options=carried,
        settings=settings,
        differences=(
            *access_differences(known, spec),
            *list_differences(known, spec.name, spec.version, options),
            *_kept_settings(target.name, settings),
        ),
    )


def _find_carried(known: SourceSettings, target: Cluster, spec: ClusterSpec) -> Options:
    """The source's auto-compaction and `cors` replace the defaults of a new cluster."""
    own = spec.options
    for group, is_set in (
        (COMPACTION, auto_compacts(known.options)),
        (NARROW_CORS, CORS in known.options),
    ):
        if is_set and _has_had_from_start(target, group):
            own = {n: value for n, value in own.items() if n not in group}
    found = find_carried_options(known, replace(spec, options=own))
    return {n: value for n, value in found.items() if spec.options.get(n) != value}


def _has_had_from_start(target: Cluster, defaults: Options) -> bool:
    creates = Operation.objects.filter(cluster=target, kind=OperationKind.CREATE)
    request = creates.values_list("request", flat=True).first() or {}
    return all(
        defaults.items() <= options.items()
        for options in (request.get("options", {}), target.options)
    )


def _kept_settings(
    name: str, settings: tuple[DifferentSetting, ...]
) -> Iterator[Difference]:
    for one in (each for each in settings if not each.is_carried):
        fields = {
            f for f in {*one.values, *one.own} if one.values.get(f) != one.own.get(f)
        }
        if "continuous" in fields and one.values.get("continuous"):
            fields.remove("continuous")
            text = say(
                "The source has continuous backup, and {name} does not. To keep it, "
                "run `etcdpanel snapshot set-schedule {name} --continuous`.",
                name=name,
            )
            yield Difference(DifferenceCode.CONTINUOUS_BACKUP_ENDS, text)
        if fields:
            yield Difference(DifferenceCode.SETTING_KEPT, _describe(name, one, fields))


def _describe(name: str, setting: DifferentSetting, fields: set[str]) -> Text:
    """Give the values where they are plain numbers."""
    sides = [{f: side.get(f) for f in fields} for side in (setting.own, setting.values)]
    text = say(
        "{name} keeps its own setting, which differs from the source's: {setting}.",
        name=name,
        setting=setting.label,
    )
    if not all(isinstance(value, int) for side in sides for value in side.values()):
        return text
    own, source = (", ".join(format_options(side)) for side in sides)
    values = say(
        "The source has {setting}; {name} has {value}.",
        setting=source,
        name=name,
        value=own,
    )
    return join_sentences(text, values)
