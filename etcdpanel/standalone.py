"""Run the commands that need Django neither with a local nor with a remote panel."""

from etcdpanel.remote.selection import split_url_option


def run_standalone(args: list[str]) -> int | None:
    """Return the exit code, or None if `args` names another command."""
    if args[:1] == ["__complete"]:
        from etcdpanel.completion.main import print_candidates

        return print_candidates(args[1:])
    url, rest = split_url_option(args)
    match rest:
        case ["help", "completion" | "etcdctl" as command]:
            return run_standalone([command, "--help"])
        case ["completion", *arguments]:
            from etcdpanel.completion.main import print_script

            return print_script(arguments)
        case ["etcdctl", *arguments]:
            from etcdpanel.etcdctl.main import main

            return main(arguments, url)
        case _:
            return None
