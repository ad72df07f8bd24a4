"""Response serializers for migrations."""

from rest_framework.serializers import CharField, IntegerField, ListField

from clusters.api.responses.base import Answer, dry_run_errors
from clusters.api.responses.derived import derived_from, described
from clusters.core.migration import results
from clusters.core.migration.options import DifferenceCode
from clusters.queries.migration.views import MigrationView


@derived_from(results.Rehearsal)
class MigrationRehearsalAnswer(Answer):
    """A verified copy of the serving source, and the write pause that it predicts."""

    pause_seconds = described("From the request to cut over until its proof ends.")
    largest_value = described("Bytes of the largest key with its value.")
    is_outdated = described("The target's members or hosts have changed.")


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


class MigrationDifferenceAnswer(Answer):
    """One way in which the target does not behave as the source does."""

    code = CharField(help_text=f"One of: {', '.join(DifferenceCode)}.")
    message = CharField()


class _Compared(Answer):
    carried = ListField(
        child=CharField(), help_text="What the cut-over gives the target."
    )
    differences = MigrationDifferenceAnswer(many=True)
    certificate_advice = CharField(help_text="Which clients need new certificates.")


class CutOverPreviewAnswer(_Compared):
    """The dry run of a cut-over. Nothing was changed."""

    keys_now = IntegerField(allow_null=True, help_text="The target's; null if unknown.")
    keys_afterwards = IntegerField(allow_null=True, help_text="The source's keys now.")
    errors = dry_run_errors()


@derived_from(MigrationView)
class MigrationAnswer(_Compared):
    """The move of an external cluster's data into a managed cluster."""

    stage = described(f"One of: {', '.join(results.Stage)}.")
    operation = described("The last rehearsal or cut-over.")
    rehearsal = MigrationRehearsalAnswer(allow_null=True)
    proof = MigrationProofAnswer(allow_null=True)
    revision = described("The source's revision at the cut-over.")
    target_writes = described("The revisions that going back to the source loses.")
    late_writes = LateWriteAnswer(many=True, help_text="Those not copied yet.")
    skipped_writes = LateKeyAnswer(many=True, help_text="Those to keep or overwrite.")
    has_unlisted_writes = described("There are more than `late_writes` lists.")
    is_source_unreadable = described("The source may have writes that are not listed.")
    replaced_cluster = described("Its reset or restore rules out copying; or empty.")
    source_writes_per_second = described("Between its last two health checks.")


@derived_from(results.LateCopy)
class LateCopyAnswer(Answer):
    """A preview or report of copying the source's writes up to its `revision`."""

    keys = LateKeyAnswer(many=True)
    has_unlisted_writes = described("There are more, which cannot be copied.")
    may_recreate_keys = described(
        "The target has compacted its history, so a new key may be one that it has "
        "created and deleted."
    )
    uncopied = described(
        "Keys that remain only on the source, except those whose lease has expired."
    )


@derived_from(results.KeySide)
class KeySideAnswer(Answer):
    """A key in one cluster."""

    preview = described("The start of the value, with binary data escaped.")


@derived_from(results.ConflictingKey)
class ConflictingKeyAnswer(Answer):
    """Both sides of a late write; null where the key does not exist."""

    source = KeySideAnswer(allow_null=True)  # type: ignore[assignment]
    target = KeySideAnswer(allow_null=True)
    keeps_lease = described(
        "The target's key keeps its lease, so a copy would expire with it."
    )
    loses_lease = described("The target lacks its lease, so a copy would not expire.")


@derived_from(results.Conflict)
class ConflictAnswer(Answer):
    """The keys of one late transaction."""

    keys = ConflictingKeyAnswer(many=True)
    is_complete = described("All of its keys are listed, so it can be overwritten.")


class ResolutionAnswer(Answer):
    """The result of keeping or overwriting the target's keys."""

    count = IntegerField(help_text="The keys of the transaction.")
