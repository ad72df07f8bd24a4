"""The users and roles of a fake cluster, for tests."""

from dataclasses import replace

from clusters.core.auth.calls import AuthCall, Method, predict
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.etcd.credentials import EtcdLogin
from clusters.etcd.fake_client import call_fake


class FakeAuthStore:
    """Keeps the state in the members' data, so that snapshots include it.

    The fake server has authentication on while it knows any user's password.
    """

    def __init__(self, socket_path: str, endpoint: str) -> None:
        self._socket_path = socket_path
        self._endpoint = endpoint

    def read(self) -> AuthState:
        return self._load()[0]

    def apply(self, call: AuthCall) -> None:
        state, passwords = self._load()
        state = predict(state, call)
        has_password = call.method == Method.CHANGE_PASSWORD and passwords[call.user]
        if call.method == Method.ADD_USER or has_password:
            passwords[call.user] = call.password
        passwords = {user: passwords[user] for user in state.users}
        stored = {"state": state.as_json(), "passwords": passwords}
        active = passwords if state.enabled else {}
        call_fake(self._socket_path, "member_set_auth", stored, active, self._endpoint)

    def accepts(self, login: EtcdLogin) -> bool:
        return self._load()[1].get(login.user) == login.password

    def is_folder(self, key: bytes) -> bool:  # noqa: ARG002 (its keys have no names)
        return False

    def _load(self) -> tuple[AuthState, dict[str, str]]:
        stored, active = call_fake(self._socket_path, "member_auth", self._endpoint)
        if not stored:
            users = dict.fromkeys(active, (ROOT,))
            return AuthState(enabled=bool(active), users=users), active
        state = replace(AuthState.from_json(stored["state"]), enabled=bool(active))
        return state, stored["passwords"] | active
