"""Translate a user's question into the manual's words, as an FTS5 query."""

import re
from collections.abc import Collection
from difflib import get_close_matches
from itertools import pairwise

# Enough for a pasted line of etcdctl's log.
MAX_QUERY_LENGTH = 2000
WORD = re.compile(r"[a-z0-9_]+(?:-[a-z0-9_]+)*")
_MAX_WORDS = 30
_LOGGED_ERROR = re.compile(r'"error":"(?:[^"]*desc = )?([^"]+)')
# They say nothing about the subject of a question.
_STOP_WORDS = re.compile(
    r"a|an|and|are|at|be|can|do|does|for|from|has|have|how|i|in|is|it|its|me|my|of|on"
    r"|or|our|s|t|the|to|was|we|were|what|when|why|with"
)
# The manual's words for others that people use, also those of the Chinese pages.
_SYNONYMS = {
    "machine": r"\b(?:nodes?|servers?|vms?)\b|机器|节点",
    "gone lost": r"\b(?:died|dead|destroyed)\b|丢失",
    "two of three": r"\b2 ?(?:of|out of|/) ?3\b",
    "quorum": r"\bno leader\b|法定人数",
    "database": r"\bdb\b|数据库",
    "database full": r"\b(?:out of|no) space\b|已满",
    "certificate": r"\bcerts?\b|证书",
    "expires": r"\brenew\b|过期|到期",
    "was deleted restore": r"\b(?:undelete|accidental(?:ly)?)\b|误删",
    "point-in-time": r"\bpitr\b",
    "backup": "备份",
    "restore": "恢复",
    "snapshot": "快照",
    "panel": "面板",
}


def to_terms(query: str, vocabulary: Collection[str]) -> str:
    """Return a query for each word and pair of words; a pair adds to the rank."""
    text = (
        found[1] if (found := _LOGGED_ERROR.search(query := query.lower())) else query
    )
    words = [_correct(word, vocabulary) for word in WORD.findall(text)[:_MAX_WORDS]]
    synonyms = [ours for ours, theirs in _SYNONYMS.items() if re.search(theirs, text)]
    words += " ".join(synonyms).split()
    telling = [word for word in words if not _STOP_WORDS.fullmatch(word)] or words
    pairs = (" ".join(pair) for pair in pairwise(words) if {*pair} <= {*telling})
    # In quotes, a word is never an operator, and `no_space` is one phrase.
    return " OR ".join(
        f'"{term}"' for term in dict.fromkeys([*telling, *pairs, *synonyms])
    )


def _correct(word: str, vocabulary: Collection[str]) -> str:
    """Return the word, or the manual's nearest one if it seems misspelled."""
    if word in vocabulary or not word.isalpha():
        return word
    candidates = [one for one in vocabulary if one[0] == word[0]]
    return next(iter(get_close_matches(word, candidates, 1, cutoff=0.82)), word)
