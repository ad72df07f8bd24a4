"""A sampled run does not collect these tests, so CI need not install their programs."""

from tests.sampling import is_full_run

# pytest still collects a file that is named on its command line.
collect_ignore_glob = [] if is_full_run() else ["test_*.py"]
