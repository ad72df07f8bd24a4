"""Search the manual's sections, with SQLite's full-text index in memory."""

import re
import sqlite3
import threading
from dataclasses import dataclass
from itertools import pairwise

from clusters.manual.pages import INDEX, Manual, Page, Section

MAX_QUERY_LENGTH = 200
MAX_RESULTS = 20
_MARK = "\x02"
# They say nothing about the subject of a question.
_STOP_WORDS = re.compile(
    r"a|an|and|are|at|be|can|do|does|for|from|has|have|how|i|in|is|it|its|me|my|of|on"
    r"|or|our|s|t|the|to|was|we|were|what|when|why|with"
)
_CREATE = """
    CREATE VIRTUAL TABLE sections USING fts5(
        title, page, text, url UNINDEXED, weight UNINDEXED, tokenize = porter
    )
"""
# bm25() is negative, and lowest for the best match. Its numbers weigh the columns.
_SELECT = """
    SELECT url, title, page, snippet(sections, 2, :mark, :mark, '…', 40)
    FROM sections WHERE sections MATCH :terms
    ORDER BY bm25(sections, 8, 2, 1) * weight * (1 + (title = :query COLLATE NOCASE))
    LIMIT :limit
"""


@dataclass(frozen=True, slots=True)
class Result:
    """A section that matches. Every second part of `excerpt` is a matching word."""

    url: str
    title: str
    page: str
    excerpt: list[str]


class SearchIndex:
    """Finds any of a query's words, in any inflection; rare words count most."""

    def __init__(self, manual: Manual) -> None:
        self._lock = threading.Lock()
        self._database = sqlite3.connect(":memory:", check_same_thread=False)
        self._database.execute(_CREATE)
        for name in sorted(manual.sources.keys() - {INDEX}):
            page = manual.get_page(name)
            rows = (_to_row(page, section) for section in page.sections)
            self._database.executemany("INSERT INTO sections VALUES (?,?,?,?,?)", rows)

    def search(self, query: str) -> list[Result]:
        if not (terms := _to_terms(query)):
            return []
        values = {"terms": terms, "query": query, "mark": _MARK, "limit": MAX_RESULTS}
        with self._lock:
            rows = self._database.execute(_SELECT, values).fetchall()
        return [
            Result(url, title, page, excerpt.split(_MARK))
            for url, title, page, excerpt in rows
        ]


def _to_row(page: Page, section: Section) -> tuple[str, str, str, str, float]:
    """Rank guides and error codes first, and other rows and the internals last."""
    folder, is_row = page.name.partition("/")[0], section.tag == "tr"
    if page.name == "reference/error-codes":
        weight = (
            1.5 if "_" in section.title else 1.0
        )  # a plain word may match by chance
    elif is_row or folder == "internals":
        weight = 0.5
    else:
        weight = 1.5 if folder == "guides" else 1.0
    url = f"{page.url}#{section.anchor}"
    return section.title, page.title, section.text, url, weight


def _to_terms(query: str) -> str:
    """Return an FTS5 query for each word and pair of words; a pair adds to the rank."""
    words = re.findall(r"\w+(?:-\w+)*", query.lower())
    telling = [word for word in words if not _STOP_WORDS.fullmatch(word)] or words
    pairs = (" ".join(pair) for pair in pairwise(words) if {*pair} & {*telling})
    # In quotes, a word is never an operator, and `no_space` is one phrase.
    return " OR ".join(f'"{term}"' for term in dict.fromkeys([*telling, *pairs]))
