"""Translate Chinese words, and the panel's Chinese messages, into English."""

import re
from collections.abc import Iterator, Mapping
from gettext import GNUTranslations
from importlib.resources import files

PLACEHOLDER = re.compile(r"\{\w*\}|%\(\w+\)[sd]|<[^>]*>")
_RUN = re.compile("[\u4e00-\u9fff]+")
_CATALOG = files("clusters") / "locale/zh_Hans/LC_MESSAGES/django.mo"
# Up to this many characters are a word. More identify a message.
_MAX_WORD_LENGTH = 5


class Translator:
    """Knows `words`, and the labels and messages of the translation catalog."""

    def __init__(self, words: Mapping[str, str]) -> None:
        self._words = dict(words)
        self._messages: dict[str, str] = {}
        labels: dict[str, str] = {}
        for english, chinese in sorted(_read_catalog(), key=lambda one: len(one[0])):
            for run in _RUN.findall(chinese):
                if len(run) > _MAX_WORD_LENGTH:
                    self._messages.setdefault(run, english)
                elif run == chinese and len(run) > 1 and not self._has_word(run):
                    labels.setdefault(run, english)
        self._words |= labels

    def translate(self, text: str) -> str:
        """Replace what is known, and drop the other Chinese characters."""
        return _RUN.sub(
            lambda run: f" {self._messages.get(run[0]) or self._by_word(run[0])} ", text
        )

    def _has_word(self, label: str) -> bool:
        """Tell whether a label would hide one of the given words."""
        return any(label[at : at + 2] in self._words for at in range(len(label) - 1))

    def _by_word(self, run: str) -> str:
        """Split by forward maximum matching: Chinese has no spaces."""
        found, at = [], 0
        while at < len(run):
            starts = (run[at : at + size] for size in range(_MAX_WORD_LENGTH, 0, -1))
            word = next((one for one in starts if one in self._words), run[at])
            found.append(self._words.get(word, ""))
            at += len(word)
        return " ".join(found)


def _read_catalog() -> Iterator[tuple[str, str]]:
    with _CATALOG.open("rb") as file:
        # gettext has no public way to list a catalog; Django reads this attribute too.
        entries = vars(GNUTranslations(file))["_catalog"]
    for key, chinese in entries.items():
        message = key if isinstance(key, str) else key[0]  # with a plural's number
        english = message.rpartition("\x04")[2]  # without its context
        yield PLACEHOLDER.sub("", english), chinese
