"""The phrases that lead to a section: its heading, messages and keywords."""

from collections import defaultdict
from functools import cache

from clusters.core.alerts.rules import RULES
from clusters.core.command_names import VERBS
from clusters.core.health.diagnosis import ALL_CAUSES
from clusters.manual.chinese import PLACEHOLDER
from clusters.manual.pages import Page, Section
from clusters.manual.terms import read_lists


def list_phrases(page: Page, section: Section) -> list[str]:
    if section.tag == "tr":
        titles = section.title.split(", ")
        anchors = [f"code-{code}" for code in titles]
    else:
        titles, anchors = [section.title], [section.anchor]
    if verb := VERBS.get(section.title.removeprefix("etcdpanel ")):
        titles.append(verb.module.replace("_", "-"))  # the command's old name
    keywords = (_get_keywords().get((page.name, one), ()) for one in anchors)
    return [*titles, *section.messages, *(one for some in keywords for one in some)]


@cache
def _get_keywords() -> dict[tuple[str, str], list[str]]:
    """Return the keywords, and the panel's wording of codes, by page and anchor."""
    found: dict[tuple[str, str], list[str]] = defaultdict(list)
    for page, table in read_lists("keywords.toml").items():
        for anchor, keywords in table.items():
            found[page, anchor] += keywords
    for cause in ALL_CAUSES:
        text = PLACEHOLDER.sub("", cause.text.template)
        found["reference/error-codes", f"code-{cause.code}"].append(text)
    for name, rule in RULES.items():
        found["reference/alert-rules", f"code-{name}"].append(str(rule.title))
    return found
