"""Search the manual's sections, with SQLite's full-text index in memory."""

import re
import sqlite3
import threading
from dataclasses import dataclass

from clusters.manual.pages import INDEX, Manual

MAX_QUERY_LENGTH = 200
MAX_RESULTS = 20
_MARK = "\x02"
# They say nothing about the subject of a question.
_STOP_WORDS = re.compile(
    r"a|an|and|are|at|be|can|do|does|for|from|has|have|how|i|in|is|it|its|me|my|of|on"
    r"|or|our|s|the|to|was|we|were|what|when|why|with"
)
# A guide answers a question better than a description of the code.
_WEIGHTS = {"guides": 1.5, "internals": 0.5}
_CREATE = """
    CREATE VIRTUAL TABLE sections USING fts5(
        title, page, text, url UNINDEXED, weight UNINDEXED, tokenize = porter
    )
"""
# bm25() is negative, and lowest for the best match. Its numbers weigh the columns.
_SELECT = """
    SELECT url, title, page, snippet(sections, 2, :mark, :mark, '…', 40)
    FROM sections WHERE sections MATCH :terms
    ORDER BY title = :query COLLATE NOCASE DESC, bm25(sections, 8, 2, 1) * weight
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
            page, weight = manual.get_page(name), _WEIGHTS.get(name.split("/")[0], 1)
            rows = (
                (one.title, page.title, one.text, f"{page.url}#{one.anchor}", weight)
                for one in page.sections
            )
            self._database.executemany("INSERT INTO sections VALUES (?,?,?,?,?)", rows)

    def search(self, query: str) -> list[Result]:
        words = re.findall(r"\w+(?:-\w+)*", query.lower())
        words = [word for word in words if not _STOP_WORDS.fullmatch(word)] or words
        if not words:
            return []
        # In quotes, a word is never an operator, and `no_space` is one phrase.
        terms = " OR ".join(f'"{word}"' for word in dict.fromkeys(words))
        values = {"terms": terms, "query": query, "mark": _MARK, "limit": MAX_RESULTS}
        with self._lock:
            rows = self._database.execute(_SELECT, values).fetchall()
        return [
            Result(url, title, page, excerpt.split(_MARK))
            for url, title, page, excerpt in rows
        ]
