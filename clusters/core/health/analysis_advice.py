"""The sentence with which other advice refers to the analysis."""

from clusters.core.text import Text, say


def suggest_analysis(name: str) -> Text:
    return say(
        "Find the keys that fill the database under Keys → Space, or run: {command}.",
        command=f"etcdpanel analyze-cluster {name}",
    )
