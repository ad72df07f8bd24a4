"""Shell commands that an admin runs on a host's machine."""

import shlex

SHOW_FINGERPRINTS = "cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -"


def authorize_key_command(public_key: str) -> str:
    """Return a command that lets the key log in as the user who runs it."""
    # The file's last line may lack its line break.
    append = rf"printf '\n%s\n' {shlex.quote(public_key)} >> ~/.ssh/authorized_keys"
    return f"(umask 077; mkdir -p ~/.ssh; {append})"
