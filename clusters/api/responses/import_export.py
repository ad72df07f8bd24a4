"""Response serializers for cluster export and Compose import."""

from rest_framework.serializers import CharField, DictField, JSONField

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.plans import PlanAnswer
from clusters.queries.compose.import_preview import ImportLine, ImportView


class FilesAnswer(Answer):
    """An exported cluster, which runs without the panel."""

    format = CharField()
    files = DictField(child=CharField(), help_text="File contents by file name.")


@derived_from(ImportLine)
class ImportLineAnswer(Answer):
    """A note about one location in the file."""

    place = described("Such as `etcd1, etcd2: ports`; otherwise empty.")


@derived_from(
    ImportView, exclude=["request", "problems", "needed", "offers_other_flags"]
)
class ImportAnswer(Answer):
    """The result of reading a Compose file."""

    understood = ImportLineAnswer(many=True)
    changed = ImportLineAnswer(many=True, help_text="Differences from the file.")
    not_understood = ImportLineAnswer(
        many=True, help_text="Parts of the file that are ignored."
    )
    discovery_url = described("Discovery URL in the file.")
    discovery = described("keep or renew, as requested.")
    needs_renewal = described("The token in the file cannot be used again.")
    volumes = described("Volumes that will be created.")
    joining = described(
        "Lines to add to the file so that its other services reach the cluster."
    )


class CheckedImportAnswer(ImportAnswer):
    """The dry run of an import, with its plan. Nothing was created."""

    problems = DictField(
        child=FoundAnswer(many=True),
        help_text="Problems by field. Empty: the cluster can be created.",
    )
    request = DictField(
        child=JSONField(),
        allow_null=True,
        help_text="The body of an equivalent create request. There is none for a file "
        "that turns authentication on.",
    )
    plan = PlanAnswer(allow_null=True)
    check = CharField(
        allow_null=True,
        help_text="URL of the host check. Poll it until its state is `done`.",
    )
