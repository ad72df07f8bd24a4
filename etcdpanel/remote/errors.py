"""Errors that end the remote client."""

# As in `ExitCode`, which cannot be imported without Django
FAILED = 1
BAD_INPUT = 2
INTERRUPTED = 130


class ClientError(Exception):
    """A message for the user, with an exit code and an error code for `--json`."""

    def __init__(
        self, detail: str, advice: str = "", *, code: str, exit_code: int = FAILED
    ) -> None:
        super().__init__(detail)
        self.detail = detail
        self.advice = advice
        self.code = code
        self.exit_code = exit_code
        self.retry_seconds = 0  # from `Retry-After`


def connection_lost_error(panel: str) -> ClientError:
    return ClientError(
        f"The connection to {panel} was lost.",
        "An operation that has started continues. Check it with: etcdpanel "
        "operation list",
        code="connection_lost",
    )


def usage_error(detail: str, advice: str = "") -> ClientError:
    return ClientError(detail, advice, code="client_usage", exit_code=BAD_INPUT)
