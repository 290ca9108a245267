"""features.py STEP: uses what ordinary programs use of a disk, and asserts what Linux does."""

import ctypes
import errno
import mmap
import os
import struct
import sys

PAGE = 4096
EXCHANGE, COLLAPSE_RANGE, PUNCH_HOLE_KEEP_SIZE = 2, 8, 3
AIO_READ, AIO_WRITE, AIO_FSYNC = range(3)
libc = ctypes.CDLL(None, use_errno=True)
libc.fallocate.argtypes = [ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64]
here = os.open(".", os.O_RDONLY)


def create(name, content, flags=os.O_CREAT):
    file = os.open(name, os.O_RDWR | flags, 0o644)
    os.write(file, content)
    os.fsync(file)
    return file


def content(name):
    with open(name, "rb") as file:
        return file.read()


def error_of(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return error.errno
    return None


def change(prefix):
    """Swaps two files, names a temporary one, sets an attribute and punches a hole."""
    assert libc.renameat2(here, f"{prefix}-a".encode(), here, f"{prefix}-b".encode(), EXCHANGE) == 0
    temporary = f"/proc/self/fd/{temporaries[prefix]}"
    os.link(temporary, f"{prefix}-named", src_dir_fd=here, follow_symlinks=True)
    os.setxattr(f"{prefix}-a", "user.term", b"2")
    hole = os.open(f"{prefix}-hole", os.O_RDWR)
    assert libc.fallocate(hole, PUNCH_HOLE_KEEP_SIZE, PAGE, PAGE) == 0
    assert os.lseek(hole, 0, os.SEEK_HOLE) == PAGE
    assert os.lseek(hole, PAGE, os.SEEK_DATA) == 2 * PAGE


def state(prefix):
    attributes = [os.getxattr(f"{prefix}-{name}", "user.term") for name in "ab"]
    named = os.path.exists(f"{prefix}-named") and content(f"{prefix}-named")
    return content(f"{prefix}-a"), attributes, named, content(f"{prefix}-hole")[PAGE]


temporaries = {}


def before_power_loss():
    create("queued", bytes(PAGE))
    assert submit(os.open("queued", os.O_RDWR | os.O_DIRECT | os.O_DSYNC), AIO_WRITE) == PAGE
    for prefix in ["synced", "unsynced"]:
        for name in "ab":
            file = create(f"{prefix}-{name}", name.encode())
            os.setxattr(file, "user.term", b"1")
            os.fsync(file)
        create(f"{prefix}-hole", b"\1" * 3 * PAGE)
        temporaries[prefix] = create(".", b"temporary", os.O_TMPFILE)
    os.fsync(here)
    change("synced")
    for name in ["synced-a", "synced-hole", "."]:
        os.fsync(os.open(name, os.O_RDONLY))
    change("unsynced")
    assert state("unsynced") == state("synced")
    assert sorted(os.listdir(here)) == sorted(os.listdir("."))


def after_power_loss():
    assert content("queued") == b"n" * PAGE
    assert state("synced") == (b"b", [b"2", b"1"], b"temporary", 0), state("synced")
    assert state("unsynced") == (b"a", [b"1", b"1"], False, 1), state("unsynced")


def failed_sync():
    """Each descriptor reports the error once, and the cache keeps the data."""
    file = create("log", b"one ", os.O_CREAT | os.O_APPEND)
    other, pages = os.open("log", os.O_RDWR), mmap.mmap(file, 0)
    for write, sync in [
        (lambda: os.write(file, b"lost "), lambda: os.fsync(file)),
        (lambda: pages.write(b"lost"), pages.flush),
    ]:
        write()
        os.rename("log", "log.failing")
        assert error_of(sync) == errno.EIO
        os.rename("log.failing", "log")
        later = os.open("log", os.O_RDWR)
        errors = [error_of(os.fsync, it) for it in [file, later, other, other]]
        assert errors == [None, None, errno.EIO, None], errors
        os.write(file, b"more ")
        os.fsync(file)
    assert (content("log"), pages[:]) == (b"lostlost more more ", b"lost")


def submit(file, command, flags=0):
    """Executes one request of Linux AIO on a page, and returns its result."""
    setup, send, wait = (206, 209, 208) if os.uname().machine == "x86_64" else (0, 2, 4)
    context, page = ctypes.c_ulong(), mmap.mmap(-1, PAGE)
    page[:] = b"n" * PAGE
    assert libc.syscall(setup, 1, ctypes.byref(context)) == 0
    address = ctypes.addressof(ctypes.c_char.from_buffer(page))
    data = (0, 0) if command == AIO_FSYNC else (address, PAGE)
    request = ctypes.c_char_p(struct.pack("QIIHhIQQ24x", 0, 0, flags, command, 0, file, *data))
    event = (ctypes.c_int64 * 4)()
    assert libc.syscall(send, context, 1, ctypes.byref(request)) == 1, ctypes.get_errno()
    assert libc.syscall(wait, context, 1, 1, event, None) == 1
    return event[2]


def asynchronous():
    """Errors reach Linux AIO and mappings."""
    pages = mmap.mmap(create("good", bytes(PAGE)), 0)
    file = os.open("good", os.O_RDWR | os.O_DIRECT)
    assert submit(file, AIO_WRITE, os.RWF_NOWAIT) == PAGE
    for name, command in [("read", AIO_READ), ("write", AIO_WRITE), ("fsync", AIO_FSYNC)]:
        assert submit(file, command) >= 0, name
        os.rename("good", name)
        assert submit(file, command) == -errno.EIO, name
        os.rename(name, "good")
    os.rename("good", "fsync")
    assert os.write(os.open("fsync", os.O_RDWR | os.O_DSYNC), b"no fsync") == 8
    os.rename("fsync", "write")
    pages[0] = 1
    assert error_of(pages.flush) == errno.EIO


def failed_mapping():
    """syncfs reports a failed write once, although another sync has reported it."""
    pages = mmap.mmap(create("good", bytes(PAGE)), 0)
    os.rename("good", "write")
    pages[0] = 1
    assert error_of(pages.flush) == errno.EIO
    assert (libc.syncfs(here), libc.syncfs(here)) == (-1, 0)


def refused():
    file = create("refused", bytes(3 * PAGE))
    libc.fallocate(file, COLLAPSE_RANGE, 0, PAGE)
    os.rename("refused", "allowed")
    error_of(os.rename, "allowed", "../outside")
    libc.syscall(425, 1, None)  # io_uring_setup, which is allowed


def read_and_short_write():
    file, copy = create("unreadable", b"text"), create("copy", b"")
    for call in [
        lambda: os.read(file, 1),
        lambda: os.pread(file, 1, 0),
        lambda: os.preadv(file, [bytearray(1)], 0),
        lambda: os.sendfile(copy, file, 0, 1),
        lambda: os.copy_file_range(file, copy, 1, 0),
    ]:
        assert error_of(call) == errno.EIO
    file = os.open("short", os.O_RDWR | os.O_CREAT)
    assert os.writev(file, [b"a", b"", b"bcdef"]) == 3
    assert os.pwritev(file, [b"gh", b"ij"], 3, os.RWF_DSYNC) == 2
    assert (content("short"), os.lseek(file, 0, os.SEEK_CUR)) == (b"abcgh", 3)


globals()[sys.argv[1]]()
