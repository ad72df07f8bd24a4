"""ShellCheck accepts every script of `repair` and `restore-commands` as POSIX sh."""

import inspect
from types import SimpleNamespace

import pytest

from clusters.core.repair import survey_scripts
from clusters.core.repair.remote_scripts import MANIFEST, MachineScripts
from clusters.core.repair.restore_commands import ManualRestore
from clusters.core.repair.restore_targets import INSTALLERS, RestoreTarget
from clusters.core.repair.setups import Setup
from clusters.engine.repair.shell import SERVE
from tests.core.repair.test_restore_commands import SOURCE
from tests.shellcheck import check_script

pytestmark = pytest.mark.real
# The shared lines set variables that only some of the scripts use, and `test -ef` is in
# POSIX since 2024.
IGNORED = ("SC2034", "SC3013")
# A value for each type of parameter
VALUES = {str: "a b", int: 1, bool: True}


@pytest.mark.parametrize("installer", INSTALLERS)
def test_the_scripts_of_restore_commands(installer):
    target = RestoreTarget.parse(installer, "")
    restores = (ManualRestore(SOURCE, target, chosen) for chosen in ((), ("a",)))
    steps = (step for restore in restores for step in restore.steps())
    check_each({script.text for step in steps for script in step.scripts})


@pytest.mark.parametrize("is_service", [True, False])
def test_the_scripts_of_repair(is_service):
    unit = SimpleNamespace(name="etcd.service", get={}.get) if is_service else None
    setup = Setup(source=MANIFEST, unit=unit, data_dir="/var/lib/a b")
    scripts = MachineScripts(setup, {MANIFEST: "text"}, tools="/opt/etcd")
    methods = (getattr(scripts, name) for name in dir(scripts) if name[0] != "_")
    check_each(map(call, filter(inspect.ismethod, methods)))


def test_the_scripts_that_reach_and_survey_a_machine():
    survey = survey_scripts.survey_script("etcd.service", ["/etc/a b/*", "/etc/a"])
    check_each([f"mark=1\n{SERVE}", survey_scripts.detect_script(), survey])


def call(method):
    parameters = inspect.signature(method).parameters.items()
    files = {"/etc/a b": "text", MANIFEST: "text"}
    return method(**{n: VALUES.get(one.annotation, files) for n, one in parameters})


def check_each(scripts):
    for script in scripts:
        check_script(script, ignore=IGNORED)
