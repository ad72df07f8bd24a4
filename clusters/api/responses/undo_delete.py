"""Response serializers for deletes of keys and their undo."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer
from clusters.api.responses.keyspace import KeyWriteAnswer
from clusters.api.responses.snapshot_keys import KeyRestorePreviewAnswer


class UndoHintAnswer(Answer):
    """How to undo a delete."""

    url = CharField(help_text="POST `body` to it.")
    body = DictField(child=CharField())
    command = CharField()


class KeyDeleteAnswer(KeyWriteAnswer):
    """The result of a delete."""

    undo = UndoHintAnswer(allow_null=True, help_text="Null if no key was deleted.")


class PastDeleteAnswer(Answer):
    """One transaction, a rename, or what looks like a loop of single deletes."""

    id = CharField(help_text="Pass it in `deletes`.")
    at = DateTimeField(allow_null=True, help_text="Null if no check has seen it yet.")
    is_timed = BooleanField(help_text="If false, it was some time before `at`.")
    is_loop = BooleanField(help_text="The panel guessed that these belong together.")
    since = DateTimeField(allow_null=True, help_text="When a loop began.")
    keys = IntegerField(help_text="The number of deleted keys.")
    first_keys = ListField(child=CharField())
    missing = IntegerField(
        help_text="How many are still missing; 0 after an undo. Estimated above 500."
    )


class FoundDeletesAnswer(Answer):
    """The last deletes under a prefix."""

    results = PastDeleteAnswer(many=True, source="deletes")
    is_complete = BooleanField(help_text="If false, the last one may be missing.")
    has_more = BooleanField(help_text="Earlier ones may be missing.")


class DeleteUndoPreviewAnswer(KeyRestorePreviewAnswer):
    """What an undo of deletes would do."""

    deletes = CharField(help_text="The chosen revisions. Pass them in place of `last`.")
    others = PastDeleteAnswer(many=True, help_text="Their keys would stay missing.")
    note = CharField(help_text="What stays missing or is left alone.")
