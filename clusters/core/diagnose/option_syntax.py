"""Where and how each installer takes etcd's options, and how they take effect."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from clusters.core.cluster_finding import Remedy
from clusters.core.etcd.flag_releases import as_flag
from clusters.core.repair.restore_targets import INSTALLERS, OTHER, TALOS, Installer
from clusters.core.text import say

_Options = Mapping[str, str]
USE_INSTALLER = say("For your installer's file and syntax, add --installer.")
# roles/etcd/templates/etcd.env.j2 takes all others from etcd_extra_vars.
_KUBESPRAY_VARIABLES = {
    "auto_compaction_retention": "etcd_compaction_retention",
    "election_timeout": "etcd_election_timeout",
    "heartbeat_interval": "etcd_heartbeat_interval",
    "quota_backend_bytes": "etcd_quota_backend_bytes",
}


def is_known_installer(installer: str) -> bool:
    return installer not in {"", OTHER}


def describe_options(installer: str, options: _Options) -> tuple[Remedy, ...]:
    """Return the step that sets the options, and any that makes them last.

    The steps' `commands` are lines to paste into a file.
    """
    if not is_known_installer(installer):
        text = say(
            "Restart the members one at a time with {flags}, or {variables} in their "
            "environment, or {keys} in their --config-file. {hint}",
            flags=" ".join(f"--{pair}" for pair in _pairs(options)),
            variables=" ".join(f"{_variable(n)}={v}" for n, v in options.items()),
            keys=", ".join(f"“{_key(n)}: {v}”" for n, v in options.items()),
            hint=USE_INSTALLER,
        )
        return (Remedy(text=text, options=options),)
    steps = (_apply(INSTALLERS[installer], options), *_keep(installer, options))
    return tuple(replace(step, options=options) for step in steps)


def _apply(installer: Installer, options: _Options) -> Remedy:
    if installer.is_static_pod:
        text = say(
            "On one machine at a time, set these flags under “command” in {file}, in "
            "place of earlier values. The kubelet then restarts etcd; wait until it "
            "serves. Keep no copy of the file in that folder.",
            file=installer.config,
        )
        return Remedy(text=text, commands=tuple(f"- --{p}" for p in _pairs(options)))
    if installer.reset_program == TALOS:
        text = say(
            "On one node at a time, add these to cluster.etcd.extraArgs in its machine "
            "configuration. Reboot it, and wait until etcd serves."
        )
        lines = tuple(f'{_key(name)}: "{value}"' for name, value in options.items())
        return Remedy(text=text, commands=lines)
    restart = f"systemctl restart --no-block {installer.unit}"
    if installer.has_flags_in_unit:
        text = say(
            "On one machine at a time, set these flags in ExecStart of {file}, "
            "in place of earlier values. Run “{restart}”, and wait until etcd serves.",
            file=installer.config,
            restart=f"systemctl daemon-reload && {restart}",
        )
        return Remedy(text=text, commands=tuple(f"--{p}" for p in _pairs(options)))
    if program := installer.reset_program:  # it rewrites etcd's own file at each start
        text = say(
            "On one server at a time, add these to the list etcd-arg in {file}, in "
            "place of earlier values. Run “{restart}”, and wait until etcd serves.",
            file=f"/etc/rancher/{program}/config.yaml",
            restart=restart,
        )
        lines = ("etcd-arg:", *(f'  - "{pair}"' for pair in _pairs(options)))
        return Remedy(text=text, commands=lines)
    text = say(
        "On one machine at a time, set these variables in {file}, in place of earlier "
        "values. Run “{restart}”, and wait until etcd serves.",
        file=installer.config,
        restart=restart,
    )
    lines = tuple(f"{_variable(name)}={value}" for name, value in options.items())
    return Remedy(text=text, commands=lines)


def _keep(installer: str, options: _Options) -> Iterator[Remedy]:
    """Yield the step for an installer that would write the file again."""
    if installer == "kubeadm":
        text = say(
            "So that upgrades keep them, run “{edit}”, and add these to "
            "etcd.local.extraArgs in the ClusterConfiguration. If its version is "
            'v1beta3, write each as name: "value".',
            edit="kubectl edit configmap -n kube-system kubeadm-config",
        )
        items = (f'- name: {_key(n)}\n  value: "{v}"' for n, v in options.items())
        yield Remedy(text=text, commands=tuple(items))
    elif installer == "kubespray":
        text = say(
            "So that the next playbook keeps them, set these in {file} of the "
            "inventory.",
            file="group_vars/all/etcd.yml",
        )
        yield Remedy(text=text, commands=tuple(_kubespray_lines(options)))
    elif installer == "autobase":
        text = say(
            "So that the next playbook keeps them, set them in {file} too.",
            file="roles/etcd/templates/etcd.conf.j2",
        )
        yield Remedy(text=text)


def _kubespray_lines(options: _Options) -> Iterator[str]:
    extra = []
    for name, value in options.items():
        if name in _KUBESPRAY_VARIABLES:
            yield f'{_KUBESPRAY_VARIABLES[name]}: "{value}"'
        else:
            extra.append(f'  {_variable(name)}: "{value}"')
    yield from ("etcd_extra_vars:", *extra) if extra else ()


def _key(name: str) -> str:
    return as_flag(name).removeprefix("--")


def _variable(name: str) -> str:
    return f"ETCD_{name.upper()}"


def _pairs(options: _Options) -> list[str]:
    return [f"{_key(name)}={value}" for name, value in options.items()]
