"""Only pages get marked times, and only in the parameters that hold times."""

import pytest
from django.utils import translation

from clusters.core.text import Text, quote, say
from clusters.queries.message_times import MARKED_UTC, marking_times
from clusters.queries.texts import translate

pytestmark = pytest.mark.quick
AT = "2026-01-31 20:00:00"
STOPPED = say("{member} stopped at {when} UTC. {how}", member="a", when=AT, how="")


@pytest.mark.parametrize("language", ["en", "zh-hans"])
@pytest.mark.parametrize(
    "text",
    [
        STOPPED,
        Text("{member} ended at {when} UTC. {how}", STOPPED.params),
        say("{first} {then}", first="", then=STOPPED),
        say("expired at {time}", time=f"{AT} UTC"),
        say("started {when}", when=AT.replace(" ", "T")),
    ],
)
def test_a_time_is_marked_only_for_a_page(text, language):
    with translation.override(language):
        with marking_times():
            assert AT + MARKED_UTC in translate(text)
        assert MARKED_UTC not in translate(text)


@pytest.mark.parametrize(
    "text",
    [quote(f"{AT} UTC"), say("{key}", key=f"{AT} UTC"), say("Type {time}Z", time=AT)],
)
def test_other_text_is_not_marked(text):
    with marking_times():
        assert translate(text) == str(text)
