"""Response serializers for a cluster's logs."""

from clusters.actions.logs.batch import LogBatch, LogNotice, MemberLine
from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described


@derived_from(MemberLine)
class MemberLineAnswer(Answer):
    """A log line, or a panic with its stack trace."""

    level = described("debug, info, warn, error, fatal, or empty if unknown.")
    fields = described("etcd's other fields, as text.")
    raw = described("The line as etcd wrote it.")


@derived_from(LogNotice)
class LogNoticeAnswer(Answer):
    """A message of the panel about a log."""

    member = described("Empty if it concerns all members.")
    dropped = described("For `lines_dropped`: the number of lines.")
    time = described("If set, it belongs before the first line of this time or later.")


@derived_from(LogBatch)
class LogsAnswer(Answer):
    """Log lines of a cluster's members."""

    lines = MemberLineAnswer(many=True, help_text="Oldest first.")
    notices = LogNoticeAnswer(
        many=True, help_text="Why lines are missing, and where a log begins."
    )
    failures = LogNoticeAnswer(many=True, help_text="Logs that cannot be read now.")
    members = described("All members of the cluster.")
    cursor = described("Pass it as `cursor` to get the lines that follow.")
