"""Search the manual's sections, with SQLite's full-text index in memory."""

import sqlite3
import threading
from dataclasses import dataclass

from clusters.manual.pages import INDEX, Manual, Page, Section
from clusters.manual.terms import WORD, to_terms

MAX_RESULTS = 20
_MARK = "\x02"
_EMERGENCY_WEIGHT = 2.5
_CREATE = """
    CREATE VIRTUAL TABLE sections USING fts5(
        title, page, text, url UNINDEXED, weight UNINDEXED, tokenize = porter
    )
"""
# bm25() is negative, and lowest for the best match. Its numbers weigh the columns.
# A query that is the whole title, or one of a row's codes, counts three times.
_SELECT = """
    SELECT url, title, page, snippet(sections, 2, :mark, :mark, '…', 40)
    FROM sections WHERE sections MATCH :terms
    ORDER BY bm25(sections, 8, 2, 1) * weight
        * (1 + 2 * (instr(', ' || lower(title) || ',', :title) > 0))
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
        self._vocabulary: set[str] = set()
        # The index links to whole pages, and to the sections for emergencies.
        index = manual.get_page(INDEX).html
        for name in sorted(manual.sources.keys() - {INDEX}):
            page = manual.get_page(name)
            for one in page.sections:
                url = f"{page.url}#{one.anchor}"
                weight = _EMERGENCY_WEIGHT if f'"{url}"' in index else _weigh(page, one)
                row = (one.title, page.title, one.text, url, weight)
                self._database.execute("INSERT INTO sections VALUES (?,?,?,?,?)", row)
                self._vocabulary.update(WORD.findall(f"{one.title} {one.text}".lower()))

    def search(self, query: str) -> list[Result]:
        if not (terms := to_terms(query, self._vocabulary)):
            return []
        values = {
            "terms": terms,
            "title": f", {query.lower()},",
            "mark": _MARK,
            "limit": MAX_RESULTS,
        }
        with self._lock:
            rows = self._database.execute(_SELECT, values).fetchall()
        return [
            Result(url, title, page, excerpt.split(_MARK))
            for url, title, page, excerpt in rows
        ]


def _weigh(page: Page, section: Section) -> float:
    """Rank guides first, and table rows and the internals last."""
    folder = page.name.partition("/")[0]
    if section.tag == "tr":
        return 0.9 if page.name == "reference/error-codes" else 0.5
    return {"guides": 1.5, "internals": 0.5}.get(folder, 1.0)
