"""The worker's consumer, which reconnects whatever a lost connection leaves behind."""

from typing import Any

from celery.worker import consumer


class Consumer(consumer.Consumer):
    """Treats the use of a closed connection as a lost connection.

    A task that runs while Redis restarts keeps its message on the old connection. Kombu
    raises AttributeError when it restores or acknowledges that message, and Celery
    would end the worker. The message is not needed: the work is in the database.
    """

    controller: Any  # the worker

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.connection_errors: tuple[type[Exception], ...] = (
            *self.connection_errors,
            AttributeError,
        )

    @property
    def max_prefetch_count(self) -> int:
        """Count the processes not started yet, or a reconnect would stop all growth."""
        return int(self.controller.max_concurrency or super().max_prefetch_count)

    def on_connection_error_after_connected(self, exc: Exception) -> None:
        # While Celery closes the connection, it tolerates only the errors listed there.
        connection: Any = self.connection
        connection.connection_errors = self.connection_errors
        super().on_connection_error_after_connected(exc)
