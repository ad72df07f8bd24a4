"""Hiding the names of keys in an analysis."""

from clusters.core.analysis.prefixes import with_folders
from clusters.core.analysis.redaction import hide_keys
from clusters.core.analysis.results import (
    AnalysisResult,
    HistoryRow,
    RowKind,
    WriteRow,
    WriteScope,
)


def test_hidden_rows_still_nest_and_match_their_writes():
    names = {"kind": RowKind.KEY, "resource": "secrets", "namespace": "secret"}
    rates = {"writes_per_second": 1, "bytes_per_second": 1}
    result = AnalysisResult(
        history=tuple(
            HistoryRow(**names, prefix=f"/secret/{n}", bytes=1) for n in "abc"
        ),
        writes=(WriteRow(**names, **rates, prefix="/secret/b"),),
        write_period=WriteScope(
            source="sample", ended_at=0, seconds=5, prefix="/secret"
        ),
    )
    hidden = hide_keys(result)
    assert "secret" not in repr(hidden)
    assert hidden.writes[0].prefix == hidden.history[1].prefix == "/key-1/key-3"
    assert with_folders(hidden.history, lambda row: row.bytes)[-1].prefix == "/key-1/"
