"""Translate a user's question into the manual's words, as an FTS5 query."""

import re
import tomllib
import unicodedata
from collections.abc import Callable, Collection
from difflib import get_close_matches
from functools import cache
from importlib.resources import files
from itertools import pairwise

from clusters.manual.chinese import Translator
from clusters.manual.log_lines import extract_message

# Enough for a log line with a stack trace. Percent-encoded, it fits nginx's 64 kB.
MAX_QUERY_LENGTH = 6000
WORD = re.compile(r"[a-z0-9]+")
_MAX_TERMS = 400
# Anything longer was pasted, and has no typing errors.
_MAX_TYPED_WORDS = 10
_MIN_CORRECTED_LENGTH = 5
_VERSION = re.compile(r"\bv?3\.\d(?:\.\d+)?\b", re.ASCII)
_CAMEL_CASE = re.compile(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})")
# They say nothing about the subject of a question.
_STOP_WORDS = re.compile(
    r"a|an|and|are|at|be|can|do|does|for|from|has|have|how|i|in|is|it|its|me|my|of|on"
    r"|or|our|s|t|the|to|was|we|were|what|when|why|with|about|as|been|but|by|could|if"
    r"|into|just|need|please|should|so|some|someone|that|their|them|there|this|us|want"
    r"|way|will|would|you|your|get|got|make|etcd|any|each|let|like|really|help"
)


def read_lists(name: str) -> dict[str, dict[str, list[str]]]:
    """Read a TOML file of this package whose values are separated by commas."""
    tables = tomllib.loads((files("clusters.manual") / name).read_text("utf-8"))
    return {
        title: {
            key: [" ".join(one.split()) for one in value.split(",")]
            for key, value in table.items()
        }
        for title, table in tables.items()
    }


_VOCABULARY = {
    title: {other: ours for ours, others in table.items() for other in others}
    for title, table in read_lists("vocabulary.toml").items()
}
_SYNONYMS = _VOCABULARY["synonyms"]
_SYNONYM_WORDS = set(" ".join(_SYNONYMS).split())
_SYNONYM = re.compile(rf"\b(?:{'|'.join(sorted(_SYNONYMS, key=len, reverse=True))})\b")


def to_words(
    query: str, known: Collection[str], is_found: Callable[[str], bool]
) -> list[str]:
    """Return the English words of a question or of pasted lines.

    `known` are the manual's words. `is_found` also accepts their inflections.
    """
    text = unicodedata.normalize("NFKC", query)
    text = _VERSION.sub(" version ", extract_message(text) or text)
    if not text.isascii():
        text = _get_translator().translate(text)
    words = []
    for word in re.findall(r"[A-Za-z0-9]+", text):
        # The parts of an unknown alert's or exception's name may be known.
        parts = [word] if word.lower() in known else _CAMEL_CASE.split(word)
        words += [part.lower() for part in parts]
    if len(words) > _MAX_TYPED_WORDS:
        return words
    return [word if is_found(word) else _correct(word, known) for word in words]


def normalize(words: list[str]) -> list[str]:
    """Return the words with synonyms replaced, and without stop words."""
    text = _SYNONYM.sub(lambda found: _SYNONYMS[found[0]], " ".join(words))
    return drop_stop_words(text.split())


def drop_stop_words(words: list[str]) -> list[str]:
    return [word for word in words if not _STOP_WORDS.fullmatch(word)] or words


def to_terms(*wordings: list[str]) -> str:
    """Return a query for each word and pair of words; a pair adds to the rank."""
    terms = [word for words in wordings for word in words]
    terms += [" ".join(pair) for words in wordings for pair in pairwise(words)]
    # In quotes, a word is never an operator.
    return " OR ".join(f'"{term}"' for term in [*dict.fromkeys(terms)][:_MAX_TERMS])


@cache
def _get_translator() -> Translator:
    return Translator(_VOCABULARY["chinese"])


def _correct(word: str, known: Collection[str]) -> str:
    """Return the word, or the manual's nearest one if it seems misspelled."""
    is_known = word in _SYNONYM_WORDS or _STOP_WORDS.fullmatch(word)
    if is_known or not word.isalpha() or len(word) < _MIN_CORRECTED_LENGTH:
        return word
    candidates = [one for one in known if one[0] == word[0]]
    return next(iter(get_close_matches(word, candidates, 1, cutoff=0.82)), word)
