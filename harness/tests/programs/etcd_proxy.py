"""Stands in front of the peer port of a member of etcd, and makes it break one rule of Raft.

etcd_proxy.py ADDRESS MISTAKE listens at port 2380, and the member at 2381. A peer asks the member
for a stream of messages. After each heartbeat or answer to one, the proxy adds a wrong message.
"""

import asyncio
import sys

# Types and fields of `raftpb.Message`, and fields of `raftpb.Entry`.
APPEND, VOTED, HEARTBEAT, ANSWER = 3, 6, 8, 9
TYPE, TO, FROM, TERM, LOG_TERM, INDEX, ENTRIES, COMMIT = range(1, 9)
ENTRY_TERM, ENTRY_INDEX, DATA = 2, 3, 4
FAR = 1_000_000  # Beyond the end of every log, so followers refuse the entry and go on.


def append(seen, data, commit):
    entry = encode({ENTRY_TERM: seen[TERM], ENTRY_INDEX: FAR, DATA: data})
    return {TYPE: APPEND, LOG_TERM: seen[TERM], INDEX: FAR - 1, ENTRIES: entry, COMMIT: commit}


# The message that each mistake follows, and how the wrong one differs from it.
MISTAKES = {
    "none": (HEARTBEAT, lambda seen: {}),
    "second-leader": (ANSWER, lambda seen: {TYPE: HEARTBEAT}),
    "second-vote": (HEARTBEAT, lambda seen: {TYPE: VOTED}),
    "other-entry": (HEARTBEAT, lambda seen: append(seen, b"for %d" % seen[TO], 0)),
    "early-commit": (HEARTBEAT, lambda seen: append(seen, b"for all", FAR)),
    "old-term": (ANSWER, lambda seen: {TERM: seen[TERM] - 1}),
}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(fields):
    return b"".join(
        varint(field << 3 | 2) + varint(len(value)) + value
        if isinstance(value, bytes)
        else varint(field << 3) + varint(value)
        for field, value in fields.items()
    )


def header(message):
    """Returns type, receiver, sender and term, with which every message begins."""
    numbers, number, shift = [], 0, 0
    for byte in message:
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            numbers.append(number)
            number, shift = 0, 0
    return dict(zip((TYPE, TO, FROM, TERM), numbers[1::2]))


async def messages(stream):
    """Yields the messages in a chunked body."""
    data = b""
    while size := int(await stream.readuntil(b"\r\n"), 16):
        data += (await stream.readexactly(size + 2))[:-2]
        while len(data) >= (end := 8 + int.from_bytes(data[:8], "big")):
            yield data[8:end]
            data = data[end:]


def chunk(message):
    return b"%x\r\n%b%b\r\n" % (8 + len(message), len(message).to_bytes(8, "big"), message)


async def copy(source, sink):
    while data := await source.read(1 << 16):
        sink.write(data)


async def falsify(source, sink):
    head = await source.readuntil(b"\r\n\r\n")
    sink.write(head)
    if not head.startswith(b"HTTP/1.1 200"):
        return await copy(source, sink)
    async for message in messages(source):
        sink.write(chunk(message))
        seen = header(message)
        if seen[TYPE] == follows and seen[TERM] > 0:
            sink.write(chunk(encode(seen | wrong(seen))))


async def serve(from_peer, to_peer):
    try:
        request = await from_peer.readuntil(b"\r\n")
        from_member, to_member = await asyncio.open_connection(address, 2381)
        to_member.write(request + b"Connection: close\r\n")  # One request a connection.
        asking = asyncio.create_task(copy(from_peer, to_member))
        is_stream = request.startswith(b"GET /raft/stream/message/")
        await (falsify if is_stream else copy)(from_member, to_peer)
        asking.cancel()
    except (OSError, EOFError):
        pass  # A member starts or ends, and its peers dial again.
    to_peer.close()


async def main():
    await (await asyncio.start_server(serve, address, 2380)).serve_forever()


address, mistake = sys.argv[1:]
follows, wrong = MISTAKES[mistake]
asyncio.run(main())
