"""A server that closes each connection with client data still unread.

A TLS server does this when it rejects a plaintext client's first frame and the next
frame arrives before it closes: the kernel then sends a reset instead of a FIN (RFC
2525, section 2.17). Which of the two a client gets depends on timing.
"""

import socket
import threading
from contextlib import suppress

PREFACE = 24  # RFC 9113, section 3.4


def serve_resets(stack) -> str:
    """Start the server and return its address; it stops with `stack`."""
    listener = socket.create_server(("127.0.0.1", 0))
    listener.settimeout(None)
    thread = threading.Thread(target=reset_all, args=(listener,), daemon=True)
    thread.start()
    stack.callback(thread.join)
    stack.callback(listener.close)
    stack.callback(listener.shutdown, socket.SHUT_RDWR)
    host, port = listener.getsockname()
    return f"{host}:{port}"


def reset_all(listener: socket.socket) -> None:
    with suppress(OSError):  # the listener is closed
        while True:
            connection, _ = listener.accept()
            with connection, suppress(ConnectionError):
                # Wait for the second frame: if it hit the reset, the client would log a
                # different error.
                connection.recv(PREFACE + 1, socket.MSG_PEEK | socket.MSG_WAITALL)
