"""Response serializers for migrations."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.core.migration import results
from clusters.queries.migration.views import MigrationView


@derived_from(results.Rehearsal)
class MigrationRehearsalAnswer(Answer):
    """A verified copy of the serving source, and the write pause that it predicts."""


@derived_from(results.Proof)
class MigrationProofAnswer(Answer):
    """The numbers of what is equal in both clusters at the snapshot's revision."""


@derived_from(results.LateWrite)
class LateWriteAnswer(Answer):
    """The last write to a key of the source after the cut-over."""


@derived_from(results.CopiedKey)
class LateKeyAnswer(Answer):
    """What copying does, or has done, with a late write."""

    outcome = described(f"One of: {', '.join(results.CopyOutcome)}.")


@derived_from(MigrationView)
class MigrationAnswer(Answer):
    """The move of an external cluster's data into a managed cluster."""

    stage = described(f"One of: {', '.join(results.Stage)}.")
    operation = described("The last rehearsal or cut-over.")
    rehearsal = MigrationRehearsalAnswer(allow_null=True)
    proof = MigrationProofAnswer(allow_null=True)
    revision = described("The source's revision at the cut-over.")
    target_writes = described("The revisions that going back to the source loses.")
    late_writes = LateWriteAnswer(many=True, help_text="Those not copied yet.")
    skipped_writes = LateKeyAnswer(many=True)
    has_unlisted_writes = described("There are more than `late_writes` lists.")
    is_source_unreadable = described("The source may have writes that are not listed.")
    replaced_cluster = described("Its reset or restore rules out copying; or empty.")
    certificate_advice = CharField(help_text="Which clients need new certificates.")


@derived_from(results.LateCopy)
class LateCopyAnswer(Answer):
    """A preview or report of copying the source's writes up to its `revision`."""

    keys = LateKeyAnswer(many=True)
    has_unlisted_writes = described("There are more, which cannot be copied.")
