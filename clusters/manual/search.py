"""Search the manual's sections, with SQLite's full-text index in memory."""

import re
import sqlite3
import threading
import weakref
from collections import Counter
from dataclasses import dataclass
from math import sqrt

from clusters.core.command_lookup import get_old_name
from clusters.core.command_names import VERBS
from clusters.manual.log_lines import extract_message
from clusters.manual.pages import INDEX, INTERNALS, Manual, Page, Section
from clusters.manual.phrases import list_phrases
from clusters.manual.terms import WORD, drop_stop_words, normalize, to_terms, to_words

MAX_RESULTS = 20
_MARK = "\x02"
_EXCERPT_WORDS = 40
_EMERGENCY_WEIGHT = 1.7
# An error code, a setting, a command or an alert
_NAME = re.compile(r"\b(?:[a-z0-9]++(?:[_-][a-z0-9]++)++|etcd[a-z]{8,})", re.ASCII)
_OLD_NAMES = {get_old_name(verb.module) for verb in VERBS.values()}
_CREATE = """
    CREATE VIRTUAL TABLE sections USING fts5(
        title, page, text, phrases, tokenize = porter
    );
    CREATE VIRTUAL TABLE phrases USING fts5(text, section UNINDEXED, tokenize = porter);
"""
# bm25() is negative, and lowest for the best match. Its numbers weigh the columns.
_SECTIONS = "SELECT rowid, -bm25(sections, 4, 2, 1, 2) FROM sections(?)"
_PHRASES = "SELECT section, -bm25(phrases), highlight(phrases, 0, ?, ?) FROM phrases(?)"
_MATCHES = "SELECT rowid FROM sections(?)"
_EXCERPT = "SELECT snippet(sections, 2, ?, ?, '…', ?) FROM sections(?) WHERE rowid = ?"


@dataclass(frozen=True, slots=True)
class Result:
    """A section that matches. Every second part of `excerpt` is a matching word."""

    url: str
    title: str
    page: str
    excerpt: list[str]


@dataclass(frozen=True, slots=True)
class _Entry:
    """An indexed section. A query with one of its `names` finds it first."""

    url: str
    title: str
    page: Page
    weight: float
    names: set[str]

    @property
    def is_old_name(self) -> bool:
        """Return whether it is a row for a command's former name."""
        name = self.title.partition(" ")[0]
        return "#code-" in self.url and name in _OLD_NAMES


class SearchIndex:
    """Finds any of a query's words, in any inflection; rare words count most.

    A section's score is FTS5's for its text, plus that for its best phrase. It rises
    with the number of the query's words that the section has.
    """

    def __init__(self, manual: Manual) -> None:
        self._lock = threading.Lock()
        self._database = sqlite3.connect(":memory:", check_same_thread=False)
        weakref.finalize(self, self._database.close)
        self._database.executescript(_CREATE)
        self._vocabulary: set[str] = set()
        self._entries: dict[int, _Entry] = {}
        index = manual.get_page(INDEX).html
        for name in sorted(manual.sources.keys() - {INDEX}):
            page = manual.get_page(name)
            for section in page.sections:
                self._add(page, section, index)

    def search(self, query: str, *, with_internals: bool = False) -> list[Result]:
        with self._lock:
            words = to_words(query, self._vocabulary, self._is_found)
        if not words:
            return []
        terms = to_terms(normalize(words), drop_stop_words(words))
        names = {*_NAME.findall(extract_message(query).lower())}
        with self._lock:
            phrases = self._score_phrases(to_terms(normalize(words)))
            counts = self._count_matches(normalize(words))
            ranked = []
            for row, score in self._database.execute(_SECTIONS, [terms]):
                entry = self._entries[row]
                if entry.is_old_name and not names & entry.names:
                    continue
                if with_internals or not entry.page.name.startswith(INTERNALS):
                    total = (score + phrases.get(row, 0)) * entry.weight
                    total *= sqrt(counts[row] or 1)
                    ranked.append((bool(names & entry.names), total, row))
            ranked.sort(reverse=True)
            return [self._to_result(row, terms) for *_, row in ranked[:MAX_RESULTS]]

    def _add(self, page: Page, section: Section, index: str) -> None:
        row, url = len(self._entries) + 1, f"{page.url}#{section.anchor}"
        # The index links to whole pages, and to the sections for emergencies.
        weight = _EMERGENCY_WEIGHT if f'"{url}"' in index else _weigh(page, section)
        written = [one.lower() for one in list_phrases(page, section)]
        names = {one for one in written if _NAME.fullmatch(one)}
        self._entries[row] = _Entry(url, section.title, page, weight, names)
        phrases = [" ".join(normalize(WORD.findall(one))) for one in written]
        self._database.execute(
            "INSERT INTO sections VALUES (?, ?, ?, ?)",
            (section.title, page.title, section.text, " ".join(phrases)),
        )
        self._database.executemany(
            "INSERT INTO phrases VALUES (?, ?)", [(one, row) for one in phrases]
        )
        for text in (section.text.lower(), *written):
            self._vocabulary.update(WORD.findall(text))

    def _score_phrases(self, terms: str) -> dict[int, float]:
        """Score each section's best phrase. A part or a single word counts less."""
        best: dict[int, float] = {}
        for row, score, text in self._database.execute(_PHRASES, (_MARK, _MARK, terms)):
            matched = len(" ".join(text.split(_MARK)[1::2]).split())
            weight = min(matched, 2) * (matched / len(text.split())) ** 2
            best[row] = max(best.get(row, 0), score * weight)
        return best

    def _is_found(self, word: str) -> bool:
        return bool(self._count_matches([word]))

    def _count_matches(self, words: list[str]) -> Counter[int]:
        """Count the words that each section has; BM25 ignores common ones."""
        return Counter(
            row
            for word in set(words)
            for (row,) in self._database.execute(_MATCHES, [to_terms([word])])
        )

    def _to_result(self, row: int, terms: str) -> Result:
        values = (_MARK, _MARK, _EXCERPT_WORDS, terms, row)
        (excerpt,) = self._database.execute(_EXCERPT, values).fetchone()
        entry = self._entries[row]
        return Result(entry.url, entry.title, entry.page.title, excerpt.split(_MARK))


def _weigh(page: Page, section: Section) -> float:
    """Rank guides first, and table rows last."""
    if page.name == "reference/error-codes":  # its headings only group the rows
        return 1.0 if section.tag == "tr" else 0.6
    if section.tag == "tr":
        return 0.6
    return 1.0 if page.name.startswith("reference/") else 1.5
