"""Exports of a cluster on three machines, run there in place of the panel's members."""

import json
import re

from tests.machines.bed import in_parallel
from tests.scenarios.machines.observing import keys, put
from tests.up.panels import until


def export(site, name, form):
    output = site.client.manage("export-cluster", name, "--format", form, "--json")
    return json.loads(output)["files"]


def run_instructions(machine, text):
    """Run the commands that a file's header gives."""
    for command in re.findall(r"^#   (.+)$", text, re.MULTILINE):
        machine.run(command)


def assert_serves_old_and_new_keys(endpoints, new):
    for endpoint in endpoints:
        until(lambda: put(endpoint, new), 90)  # noqa: B023 (called at once)
        assert {"key-before", new} <= keys(endpoint)


def test_commands_and_units_take_over_the_data_on_each_machine(site):
    name = site.create_cluster()
    endpoints, machines = site.endpoints(name), site.machines[:3]
    instances = {r["host"]: f"{name}-{r['name']}" for r in site.client.members(name)}
    until(lambda: put(endpoints[0], "key-before"))
    scripts, units = export(site, name, "commands"), export(site, name, "systemd")
    site.client.manage("change-cluster", name, "--repair", "off")
    remove = "docker rm --force {}" if site.kind == "docker" else "systemctl stop {}"

    def run_script(machine):
        script = scripts[f"{name}.{machine.name}.sh"]
        if site.kind == "docker":
            machine.run(remove.format(instances[machine.name]))
        run_instructions(machine, script)
        machine.run("sh -e", stdin=script)

    def install_unit(machine):
        unit = f"{instances[machine.name]}.service"
        machine.run(remove.format(instances[machine.name]))
        machine.run(f"cat > /etc/systemd/system/{unit}", stdin=units[unit])
        machine.run("systemctl daemon-reload")
        run_instructions(machine, units[unit])

    def clean_up(machine):
        instance = instances[machine.name]
        machine.run(
            f"systemctl disable --now {instance}; {remove.format(instance)}; "
            f"rm -f /etc/systemd/system/{instance}.service; systemctl daemon-reload",
        )

    try:
        in_parallel(run_script, machines)
        assert_serves_old_and_new_keys(endpoints, "key-script")
        in_parallel(install_unit, machines)
        assert_serves_old_and_new_keys(endpoints, "key-unit")
    finally:
        in_parallel(clean_up, machines)
