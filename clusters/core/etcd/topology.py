"""Quorum arithmetic and the layout of ports."""

from collections.abc import Collection, Iterator, Sequence

SIZES = (1, 3, 5, 7)
MAX_SIZE = 7
# Members per port block, including proxies.
BLOCK_MEMBERS = 9

# Below the ephemeral range of Linux (32768-60999), where an outgoing connection
# may hold any port. The first block gives 23791-3 and 23801-3.
FIRST_CLIENT_PORT = 23791
PEER_OFFSET = 10
BLOCK = 20
LAST_PORT = 32767
FIRST_PORT = 1024


def quorum(voters: int) -> int:
    """Return the majority of `voters`."""
    return voters // 2 + 1


def failures_survived(voters: int) -> int:
    """Return how many voters can fail without losing the quorum."""
    return voters - quorum(voters)


def port_blocks(size: int) -> Iterator[tuple[tuple[int, int], ...]]:
    """Return all blocks of (client, peer) port pairs for a cluster of this size."""
    last = LAST_PORT - BLOCK
    return (
        tuple((base + n, base + PEER_OFFSET + n) for n in range(size))
        for base in range(FIRST_CLIENT_PORT, last, BLOCK)
    )


def free_block(size: int, taken: Collection[int]) -> tuple[tuple[int, int], ...] | None:
    """Return the first block with no port in `taken`, or None."""
    busy = set(taken)
    for block in port_blocks(size):
        if not any(port in busy for pair in block for port in pair):
            return block
    return None


def failures_left(size: int, serving: int) -> int:
    """Return how many more members can fail while `serving` of `size` serve."""
    return min(max(serving - quorum(size), 0), failures_survived(size))


def member_ports(ports: Sequence[int], count: int) -> tuple[int, ...]:
    """Return the port of each member: a single port applies to all of them."""
    return tuple(ports) * count if len(ports) == 1 else tuple(ports)
