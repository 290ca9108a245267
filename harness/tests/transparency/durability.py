"""What is durable, for every way to write: one table for `power_loss` and for `lose: true`.

durability.py write|fail   changes a file in each way. `fail` then renames it to NAME.failing, and
                           expects its fsync to fail.
durability.py check DIR    prints the ways whose file is not what the table says.

Each file starts as OLD, which is durable.
"""

import ctypes
import errno
import fcntl
import mmap
import os
import sys

PAGE = 4096
OLD, NEW = b"o" * 2 * PAGE, b"n" * PAGE
OVERWRITTEN, APPENDED, HOLE = NEW + OLD[PAGE:], OLD + NEW, bytes(PAGE) + OLD[PAGE:]
KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE = 1, 2, 16
libc = ctypes.CDLL(None, use_errno=True)
libc.fallocate.argtypes = [ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64]
libc.sync_file_range.argtypes = [ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint]


def reopen(file, flags=0):
    return os.open(f"/proc/self/fd/{file}", os.O_RDWR | flags)


def append(file):
    fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
    os.write(file, NEW)


def source():
    file = os.open("source", os.O_RDWR | os.O_CREAT)
    os.pwrite(file, NEW, 0)
    return file


def splice(file):
    reader, writer = os.pipe()
    os.write(writer, NEW)
    os.splice(reader, file, PAGE)


def mapped(file):
    pages = mmap.mmap(file, 0)
    pages[:PAGE] = NEW
    return pages


def direct(file):
    aligned = mmap.mmap(-1, PAGE)
    aligned[:] = NEW
    os.write(reopen(file, os.O_DIRECT), aligned)


def in_child(act):
    if (child := os.fork()) == 0:
        act()
        os._exit(0)
    os.waitpid(child, 0)


def then(*steps):
    return lambda file: [step(file) for step in steps]


def write(file):
    os.write(file, NEW)


def overwrite_again(file):
    os.pwrite(file, b"x" * PAGE, 0)


def allocate(mode, offset):
    return lambda file: libc.fallocate(file, mode, offset, PAGE)


# The way, and what the file holds afterwards. A sync of all files must come first.
TABLE = {
    "sync": (then(write, lambda _: os.sync()), OVERWRITTEN),
    # A fault on the syncs of any file also fails `syncfs`.
    "syncfs": (then(write, lambda file: libc.syncfs(file) == 0 or os.sync()), OVERWRITTEN),
    "write": (write, OLD),
    "append": (append, OLD),
    "pwrite": (lambda file: os.pwrite(file, NEW, PAGE + 100), OLD),
    "writev": (lambda file: os.writev(file, [NEW, OLD]), OLD),
    "pwritev2": (lambda file: os.pwritev(file, [NEW, NEW], PAGE), OLD),
    "sendfile": (lambda file: os.sendfile(file, source(), 0, PAGE), OLD),
    "copy_file_range": (lambda file: os.copy_file_range(source(), file, PAGE), OLD),
    "splice": (splice, OLD),
    "mmap": (mapped, OLD),
    "o_direct": (direct, OLD),
    "sync_file_range": (then(write, lambda file: libc.sync_file_range(file, 0, 0, 7)), OLD),
    "other-descriptor": (lambda file: write(reopen(file)), OLD),
    "child": (lambda file: in_child(lambda: write(file)), OLD),
    "fsync": (then(write, os.fsync), OVERWRITTEN),
    "fdatasync": (then(append, os.fdatasync), APPENDED),
    "fsync-then-write": (then(write, os.fsync, overwrite_again), OVERWRITTEN),
    "fsync-of-other-descriptor": (then(write, lambda file: os.fsync(reopen(file))), OVERWRITTEN),
    "fsync-in-child": (then(write, lambda file: in_child(lambda: os.fsync(file))), OVERWRITTEN),
    "msync": (lambda file: mapped(file).flush(), OVERWRITTEN),
    "write-then-msync": (then(write, lambda file: mmap.mmap(file, 0).flush()), OVERWRITTEN),
    "o_sync": (lambda file: write(reopen(file, os.O_SYNC)), OVERWRITTEN),
    "o_dsync": (lambda file: write(reopen(file, os.O_DSYNC | os.O_APPEND)), APPENDED),
    "o_dsync-then-write": (then(lambda file: write(reopen(file, os.O_DSYNC)), append), OVERWRITTEN),
    "o_dsync-sendfile": (
        lambda file: os.sendfile(reopen(file, os.O_DSYNC), source(), 0, PAGE),
        OVERWRITTEN,
    ),
    "rwf_dsync": (lambda file: os.pwritev(file, [NEW], 0, os.RWF_DSYNC), OVERWRITTEN),
    "rwf_sync": (lambda file: os.pwritev(file, [NEW], 0, os.RWF_SYNC), OVERWRITTEN),
    # A failed sync leaves sizes and holes alone, and `write` commits them before the power fails.
    "truncate": (then(write, lambda file: os.ftruncate(file, PAGE)), OLD[:PAGE]),
    "extend": (then(lambda file: os.ftruncate(file, 3 * PAGE), write), OLD + bytes(PAGE)),
    "fallocate": (then(allocate(0, 2 * PAGE), write), OLD + bytes(PAGE)),
    "punch-hole": (then(allocate(PUNCH_HOLE | KEEP_SIZE, 0), write), HOLE),
    "zero-range": (allocate(ZERO_RANGE, 0), HOLE),
}


def fails(file):
    try:
        os.fsync(file)
    except OSError as error:
        return error.errno == errno.EIO
    return False


def change(must_fail):
    files = {name: os.open(name, os.O_RDWR | os.O_CREAT) for name in TABLE}
    for file in files.values():
        os.pwrite(file, OLD, 0)
        os.fsync(file)
    for name, (act, _) in TABLE.items():
        act(files[name])
        if must_fail:
            size = os.fstat(files[name]).st_size
            os.rename(name, f"{name}.failing")
            assert fails(files[name]), name
            os.rename(f"{name}.failing", name)
            assert os.fstat(files[name]).st_size == size, name
            assert not fails(files[name]), f"the next sync succeeds: {name}"
            open(f"{name}.failed", "wb").close()
    os.fsync(os.open(".", os.O_RDONLY))


def check(directory):
    for name, (_, expected) in TABLE.items():
        with open(f"{directory}/{name}", "rb") as file:
            content = file.read()
        # After a failed sync, a lost append leaves zeros.
        size = len(content) if os.path.exists(f"{directory}/{name}.failed") else 0
        if content != expected.ljust(size, b"\0"):
            print(name)


if __name__ == "__main__":
    check(sys.argv[2]) if sys.argv[1] == "check" else change(sys.argv[1] == "fail")
