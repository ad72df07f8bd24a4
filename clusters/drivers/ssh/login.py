"""Log in to one SSH server, checking its host key against the pin."""

import asyncio
from collections.abc import Callable

import asyncssh

from clusters.core.errors import BackendError
from clusters.drivers.ssh import errors
from clusters.drivers.ssh.values import Server

CONNECT_SECONDS = 5.0
LOGIN_SECONDS = 10.0
# The connection is closed after (count + 1) intervals without a response.
KEEPALIVE_SECONDS = 2.0
KEEPALIVE_COUNT = 4

# Signature algorithms by key type, in order of preference.
_ALGORITHMS = {
    "ssh-ed25519": ("ssh-ed25519",),
    "ecdsa-sha2-nistp256": ("ecdsa-sha2-nistp256",),
    "ecdsa-sha2-nistp384": ("ecdsa-sha2-nistp384",),
    "ecdsa-sha2-nistp521": ("ecdsa-sha2-nistp521",),
    "ssh-rsa": ("rsa-sha2-512", "rsa-sha2-256"),
}


class _Attempt(asyncssh.SSHClient):
    """One connection attempt, which records the host key that the server presents."""

    def __init__(self, pin: str, deadline: asyncio.Timeout) -> None:
        self._pin = pin
        self._deadline = deadline
        self.connection: asyncssh.SSHClientConnection | None = None
        self.key: asyncssh.SSHKey | None = None
        self.on_lost: Callable[[Exception | None], None] | None = None

    def connection_made(self, conn: asyncssh.SSHClientConnection) -> None:
        self.connection = conn
        if not self._deadline.expired():
            self._deadline.reschedule(asyncio.get_running_loop().time() + LOGIN_SECONDS)

    def found_no_key(self, error: Exception) -> bool:
        """Return whether the server answered but has no key of the requested types."""
        is_cut_off = isinstance(error, TimeoutError) or not self.has_greeting
        return self.key is None and not is_cut_off

    @property
    def has_greeting(self) -> bool:
        connection = self.connection
        return bool(connection and connection.get_extra_info("server_version"))

    def connection_lost(self, exc: Exception | None) -> None:
        if self.on_lost is not None:
            self.on_lost(exc)

    def validate_host_public_key(
        self,
        host: str,  # noqa: ARG002 (asyncssh's signature)
        addr: str,  # noqa: ARG002
        port: int,  # noqa: ARG002
        key: asyncssh.SSHKey,
    ) -> bool:
        self.key = key
        # Without a pin the first key is accepted, and must stay when rekeying.
        self._pin = self._pin or key.get_fingerprint()
        return key.get_fingerprint() == self._pin


class Login:
    """Logs in to a server. `fingerprint` is the host key that it last presented."""

    def __init__(self, server: Server, private_key: str) -> None:
        self.server = server
        self.fingerprint = ""
        self._private_key = private_key
        self._key_types = list(_ALGORITHMS)

    async def connect(
        self,
        on_lost: Callable[[Exception | None], None],
        tunnel: asyncssh.SSHClientConnection | None = None,
    ) -> asyncssh.SSHClientConnection:
        """Connect and authenticate; raise BackendError if that fails.

        A server shows one key per connection, but the pin may be of any of its keys.
        After a mismatch, the remaining key types are therefore requested in turn.
        """
        remaining = list(self._key_types)
        rejected: dict[str, str] = {}
        while remaining:
            deadline = asyncio.timeout(CONNECT_SECONDS)
            attempt = _Attempt(self.server.pin, deadline)
            try:
                async with deadline:
                    connection = await self._open(attempt, remaining, tunnel)
            except asyncssh.HostKeyNotVerifiable as error:
                if attempt.key is None:
                    raise errors.protocol_error(self.server, error.reason) from error
                rejected[attempt.key.get_algorithm()] = attempt.key.get_fingerprint()
                remaining.remove(attempt.key.get_algorithm())
            except (asyncssh.Error, OSError) as error:
                if rejected and attempt.found_no_key(error):
                    break
                self._remember(attempt.key)
                raise self._translate(error, attempt) from error
            else:
                self._remember(attempt.key)
                attempt.on_lost = on_lost
                return connection
        self.fingerprint = next(rejected[t] for t in _ALGORITHMS if t in rejected)
        raise errors.host_key_error(self.server, self.fingerprint)

    def _remember(self, key: asyncssh.SSHKey | None) -> None:
        """Record an accepted key, and request its type first from now on."""
        if key is not None:
            self.fingerprint = key.get_fingerprint()
            self._key_types.sort(key=lambda name: name != key.get_algorithm())

    async def _open(
        self,
        attempt: _Attempt,
        key_types: list[str],
        tunnel: asyncssh.SSHClientConnection | None,
    ) -> asyncssh.SSHClientConnection:
        try:
            key = asyncssh.import_private_key(self._private_key)
        except ValueError as error:
            raise errors.key_invalid_error() from error
        # Nothing comes from the worker's own ~/.ssh or agent.
        return await asyncssh.connect(
            self.server.host,
            self.server.port,
            tunnel=tunnel,
            config=None,
            client_factory=lambda: attempt,
            username=self.server.user,
            client_keys=[key],
            preferred_auth="publickey",
            agent_path=None,
            gss_host=None,
            x509_trusted_certs=None,
            known_hosts=([], [], []),
            server_host_key_algs=[a for name in key_types for a in _ALGORITHMS[name]],
            compression_algs=["none"],
            encryption_algs="^aes128-gcm@openssh.com,aes256-gcm@openssh.com",
            keepalive_interval=KEEPALIVE_SECONDS,
            keepalive_count_max=KEEPALIVE_COUNT,
        )

    def _translate(self, error: Exception, attempt: _Attempt) -> BackendError:
        if attempt.connection is None:
            return self._translate_unconnected(error)
        if not attempt.has_greeting:
            return errors.not_ssh_error(self.server)
        return self._translate_handshake(error)

    def _translate_handshake(self, error: Exception) -> BackendError:
        if isinstance(error, asyncssh.PermissionDenied):
            return errors.login_error(self.server)
        if isinstance(error, TimeoutError):
            return errors.timeout_error(self.server)
        if isinstance(error, asyncssh.ConnectionLost | OSError):
            return errors.unreachable_error(self.server, str(error))
        return errors.protocol_error(self.server, str(error))

    def _translate_unconnected(self, error: Exception) -> BackendError:
        if isinstance(error, TimeoutError):
            return errors.timeout_error(self.server)
        if isinstance(error, OSError):
            return errors.translate_os_error(self.server, error)
        # A jump host passes on the text of its own OS error.
        if "refused" in str(error).lower():
            return errors.refused_error(self.server)
        return errors.unreachable_error(self.server, str(error))


def is_prohibited(error: BaseException | None) -> bool:
    """Return whether a server's configuration forbade opening a channel."""
    return (
        isinstance(error, asyncssh.ChannelOpenError)
        and error.code == asyncssh.OPEN_ADMINISTRATIVELY_PROHIBITED
    )
