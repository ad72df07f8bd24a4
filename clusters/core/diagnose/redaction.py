"""Hide addresses and names. The same one always gets the same placeholder."""

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from urllib.parse import urlsplit

from clusters.core.diagnose.observation import Observation
from clusters.core.errors import SpecError
from clusters.core.text import Text, Value, quote

HIDDEN = "[hidden]"
_ADDRESS = (
    r"(?<=://)(?:\[[^\]\s]+\]|\w(?:[\w.-]*\w)?)"
    r"|(?<![\d.])\d{1,3}(?:\.\d{1,3}){3}(?!\d)"
    r"|(?:\[|%5B)[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*(?:\]|%5D)"
    r"|(?<![\w:])[0-9a-f:]{0,35}::[0-9a-f][0-9a-f:]*(?:%\w+)?"
)
# They identify nobody, and are also words of commands.
_GENERIC = {"", "etcd", "default", "root"}
# The parameters in which messages quote certificates and users
_QUOTED_NAMES = {"issuer", "name", "names", "user"}
_MEMBER_NAMES = {
    *("ids", "links", "member", "name", "names", "one", "other", "others", "revisions")
}


class Redactor:
    """Replaces IP addresses, the hosts of URLs, and the names that it was given."""

    def __init__(self) -> None:
        self._placeholders: dict[str, str] = {}
        self._numbers: dict[str, str] = {}

    def add(self, kind: str, names: Iterable[str]) -> None:
        for name in map(str.lower, names):
            if name.isdigit():
                self._numbers.setdefault(name, f"{kind}-n{len(self._numbers) + 1}")
            elif name not in _GENERIC:
                self._assign(kind, name)

    def add_cluster(self, seen: Observation) -> None:
        settings, members, evidence = seen.settings, seen.survey.members, seen.evidence
        self.add("member", (member.name for member in members))
        advertised = (url for m in members for url in (*m.client_urls, *m.peer_urls))
        for url in (*settings.endpoints, *advertised, *settings.metrics_urls.values()):
            with suppress(ValueError):
                self.add("host", [urlsplit(url).hostname or url])
        self.add("host", [settings.server_name])
        self.add("user", [settings.user])
        certificates = (*evidence.authorities, *evidence.client_certificates)
        self.add("certificate", (one.name for one in certificates))

    def hide(self, value: str) -> str:
        names = sorted(self._placeholders, key=len, reverse=True)
        known = (rf"(?<![a-z0-9]){re.escape(name)}(?![a-z0-9])" for name in names)
        return re.sub(
            "|".join((_ADDRESS, *known)),
            lambda match: self._assign("host", match[0].lower().strip("[]")),
            value,
            flags=re.IGNORECASE,
        )

    def hide_names(self, value: str) -> str:
        """Also hide the names that have only digits, which elsewhere are numbers."""
        names = r"(?:^|(?<=, )|(?<= – )|(?<=\())\d+(?=$|, | – |\))"
        return re.sub(names, lambda m: self._numbers.get(m[0], m[0]), self.hide(value))

    def hide_in_text(self, text: Text) -> Text:
        params = {name: self._hide_value(name, v) for name, v in text.params.items()}
        return Text(text.template, params)

    def _hide_value(self, name: str, value: Value) -> Value:
        if name in {"path", "paths", "examples"}:
            return HIDDEN
        if not isinstance(value, Text):
            hide = self.hide_names if name in _MEMBER_NAMES else self.hide
            return hide(value) if isinstance(value, str) else value
        is_quoted = name in _QUOTED_NAMES and value.template == quote("").template
        return HIDDEN if is_quoted else self.hide_in_text(value)

    def _assign(self, kind: str, name: str) -> str:
        count = sum(one.startswith(kind) for one in self._placeholders.values())
        return self._placeholders.setdefault(name, f"{kind}-{count + 1}")


def hide_input(error: SpecError) -> SpecError:
    """Hide all that an error repeats of an invalid address, which can have any form."""
    return SpecError(
        replace(p, text=hide_strings(p.text))
        if p.field in {"endpoints", "metrics_urls", "server_name", "member"}
        else p
        for p in error.problems
    )


def hide_strings(text: Text) -> Text:
    params = {
        name: hide_strings(value) if isinstance(value, Text) else HIDDEN
        for name, value in text.params.items()
        if isinstance(value, Text | str)
    }
    return replace(text, params={**text.params, **params})
