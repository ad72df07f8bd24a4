"""pytest plugin that lets fixtures clean up after Ctrl-C."""

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_sessionfinish(session):
    """Tear down what is left before pytest removes the temporary folders.

    A panel's home lists its processes, which would keep running without it.
    """
    runner = session.config.pluginmanager.get_plugin("runner")
    try:
        runner.pytest_sessionfinish(session)
    finally:
        yield  # the reports are written even if a fixture fails
