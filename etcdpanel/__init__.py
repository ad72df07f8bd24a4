"""The Django project: settings, URLs and the launcher, with no cluster logic."""

# The single source of the version, read by packaging and `etcdpanel --version`.
__version__ = "0.9.0.dev0"
