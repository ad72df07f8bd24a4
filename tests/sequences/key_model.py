"""Model of the acknowledged writes that a cluster must hold (guarantees 1 and 2)."""

from dataclasses import dataclass

from tests.sequences.failures import GuaranteeError, summarize_keys

# The revision at which each key was written. No key is written twice.
Keys = dict[str, int]


@dataclass(frozen=True)
class Write:
    """An acknowledged put."""

    key: str
    revision: int
    cluster_id: int


def missing(wanted: Keys, found: Keys) -> list[str]:
    return [key for key, revision in wanted.items() if found.get(key) != revision]


class KeyModel:
    """The model of one cluster's keys. The writer's lock protects it."""

    def __init__(self) -> None:
        self.verified: Keys = {}  # as of the last check
        self.writes: list[Write] = []  # since the last check
        self.unanswered: set[str] = set()  # may or may not have been applied
        self.highest = 0
        self.total = 0

    def acknowledge(self, write: Write) -> None:
        self.unanswered.discard(write.key)
        self.writes.append(write)
        self.total += 1

    def expected(self) -> Keys:
        return self.verified | {write.key: write.revision for write in self.writes}

    def replace(self, keys: Keys, cluster_id: int, *, may_go_down: bool) -> Keys:
        """Record a confirmed restore, and return the keys that it replaced.

        A restored cluster has a new ID, which tells on which side a write was made.
        """
        before = [write for write in self.writes if write.cluster_id != cluster_id]
        self.writes = [write for write in self.writes if write.cluster_id == cluster_id]
        self._check_revisions(before)
        replaced = self.verified | {write.key: write.revision for write in before}
        self.verified = dict(keys)
        if may_go_down:
            self.highest = 0
        return replaced

    def check(self, member: str, found: Keys, revision: int) -> None:
        """Compare a linearizable read with the model."""
        expected = self.expected()
        if lost := missing(expected, found):
            raise GuaranteeError(
                1, f"{member} lacks acknowledged writes: {summarize_keys(lost)}"
            )
        if extra := found.keys() - expected.keys() - self.unanswered:
            raise GuaranteeError(
                1, f"{member} has keys that were gone: {summarize_keys(extra)}"
            )
        self._check_revisions(self.writes)
        self._advance(revision, at_least=self.highest)
        self.verified, self.writes = dict(found), []

    def _check_revisions(self, writes: list[Write]) -> None:
        for write in writes:
            self._advance(write.revision, at_least=self.highest + 1)

    def _advance(self, revision: int, at_least: int) -> None:
        if revision < at_least:
            what = f"the revision went from {self.highest} to {revision}"
            raise GuaranteeError(2, what)
        self.highest = revision
