"""Shell lines that ask once for the password of etcdctl.

etcdctl prompts on standard output, so a pipe or a command substitution hides its
prompt. What is typed here reaches neither a command line nor the shell's history.

Each is one line. Nothing that a shell runs separately may follow it, because pasted
text would be read as the password.
"""

_READ = (
    "stty -echo; printf 'etcd password: '; IFS= read -r ETCDCTL_PASSWORD; stty echo; "
    "echo; export ETCDCTL_PASSWORD"
)
# It asks each time, so that a mistyped password can be corrected.
ASK_PASSWORD = f"if [ -t 0 ]; then {_READ}; fi"
ASK_MISSING_PASSWORD = (
    f'if [ -t 0 ] && [ -z "${{ETCDCTL_PASSWORD:-}}" ]; then {_READ}; fi'
)
