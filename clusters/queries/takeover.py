"""Whether this panel makes changes, and where its epoch is recorded."""

from dataclasses import dataclass

from clusters.core.epochs import PanelStatus
from clusters.models import Host, Place
from clusters.models.panel_state import get_panel_state
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class EpochRecord:
    """The epoch last found on a host or destination, compared with the panel's."""

    name: str
    epoch: int
    is_higher: bool
    is_pending: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class Takeover:
    """The panel's status. `cause` and `next_step` are empty while it makes changes."""

    status: PanelStatus
    epoch: int
    seen_epoch: int
    cause: str
    next_step: str
    hosts: tuple[EpochRecord, ...]
    destinations: tuple[EpochRecord, ...]


def takeover_notice() -> str:
    """Return why the panel makes no changes, or "" if it does."""
    return translate(get_panel_state().cause)


def takeover_status() -> Takeover:
    state = get_panel_state()

    def list_records(model: type[Host | Place]) -> tuple[EpochRecord, ...]:
        return tuple(
            EpochRecord(
                name=name,
                epoch=epoch,
                is_higher=epoch > state.epoch,
                is_pending=epoch < state.epoch and state.may_make_changes,
            )
            for name, epoch in model.objects.values_list("name", "epoch")
        )

    return Takeover(
        status=state.status,
        epoch=state.epoch,
        seen_epoch=max(state.epoch, state.seen_epoch),
        cause=translate(state.cause),
        next_step=translate(state.advice),
        hosts=list_records(Host),
        destinations=list_records(Place),
    )
