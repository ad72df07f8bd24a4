"""The panel's settings, except that SQLite syncs no commit: a benchmark's reference."""

from etcdpanel import settings as _production

globals().update(
    {name: value for name, value in vars(_production).items() if name.isupper()}
)
_options = _production.DATABASES["default"]["OPTIONS"]
_options["init_command"] += "PRAGMA synchronous=NORMAL;"
