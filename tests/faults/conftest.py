"""The `fault` marker, and a summary table of the faults that were tested."""

from collections import defaultdict

import pytest

passed: defaultdict[str, list[str]] = defaultdict(list)


def pytest_configure(config):
    config.addinivalue_line("markers", "fault(*names): the faults that a test makes")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    if report.when == "call" and (marker := item.get_closest_marker("fault")):
        properties = ", ".join(f"{k} {v}" for k, v in report.user_properties)
        line = f"{report.outcome:7} {report.duration:5.1f} s  {item.name}"
        for name in marker.args:
            passed[name].append(f"{line}  {properties}".rstrip())
    return report


def pytest_terminal_summary(terminalreporter):
    if passed:
        terminalreporter.section("faults")
    for name in sorted(passed, key=lambda name: (name[0], int(name[1:]))):
        for line in passed[name]:
            terminalreporter.write_line(f"{name:4} {line}")
