"""operations.py FOLDER STATES OPERATION...: executes file operations, such as `append a 100`.

Prints the errno of each operation, or 0, and keeps its files open until its input ends. Step N
writes bytes of value N. Unless STATES is `-`, STATES/N gets a copy of the folder after step N.
"""

import contextlib
import ctypes
import errno
import mmap
import os
import sys
import time

CLOCK_REALTIME_COARSE = 5
WAIT_BEFORE, WRITE, WAIT_AFTER = 1, 2, 4
KEEP_SIZE, PUNCH_HOLE = 1, 2
CURRENT_DIRECTORY, EXCHANGE = -100, 2
IS_EXT4 = sys.argv[2] == "-"
libc = ctypes.CDLL(None, use_errno=True)
libc.sync_file_range.argtypes = [ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint]
libc.fallocate.argtypes = [ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64]

# Descriptors by inode. Closing one has effects, so those that only observe are never closed.
writers = {}
observers = {}


def checked(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), "system call failed")


def descriptor(path, create=False):
    """Returns the open descriptor of a file, or opens one."""
    if os.path.exists(path) and os.stat(path).st_ino in writers:
        return writers[os.stat(path).st_ino]
    file = os.open(path, os.O_RDWR | (os.O_CREAT if create else 0))
    writers[os.fstat(file).st_ino] = file
    return file


def write_and_close(path, flags, data):
    file = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    os.write(file, data)
    os.close(file)


def write_mapped(path, offset, data, sync):
    file = descriptor(path)
    data = data[: max(0, os.fstat(file).st_size - offset)]
    if data:
        with mmap.mmap(file, 0) as pages:
            pages[offset : offset + len(data)] = data
            if sync:
                pages.flush()


def append(path, data):
    file = descriptor(path, create=True)
    os.pwrite(file, data, os.fstat(file).st_size)


def close(path):
    os.close(writers.pop(os.fstat(descriptor(path)).st_ino))


def exchange(one, other):
    here = CURRENT_DIRECTORY
    checked(libc.renameat2(here, one.encode(), here, other.encode(), EXCHANGE))


def sync_directory(path):
    directory = os.open(path, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def use_up_space(path):
    with contextlib.suppress(OSError), open(path, "ab", buffering=0) as file:
        while file.write(bytes(4096)):
            pass


def fail_fsync(path):
    """The image of ext4 is sparse, so writes to new blocks fail while its tmpfs is full."""
    marker = "../../failing" if IS_EXT4 else "../failing"
    use_up_space(marker) if IS_EXT4 else write_and_close(marker, 0, b"")
    try:
        os.fsync(descriptor(path))
    except OSError as error:
        raise OSError(errno.EIO, "kernels differ in the error of a loop device") from error
    finally:
        os.unlink(marker)


def fill_disk():
    """Uses up the inodes and blocks of ext4. The model looks for a marker."""
    write_and_close("../full", 0, b"")
    if IS_EXT4:
        for number in range(os.statvfs(".").f_ffree):
            write_and_close(f"../{number}", 0, b"")
        use_up_space("../full")


def require_space():
    if os.statvfs(".").f_bavail == 0:
        raise OSError(errno.ENOSPC, "statvfs shows no space")


def operations(byte):
    """Returns the operations by name. Those that write, write this byte."""
    return {
        "create": lambda path: descriptor(path, create=True),
        "append": lambda path, n: append(path, byte * n),
        "write": lambda path, at, n: os.pwrite(descriptor(path), byte * n, at),
        "rewrite": lambda path, n: write_and_close(path, os.O_TRUNC, byte * n),
        "o_sync": lambda path, n: write_and_close(path, os.O_APPEND | os.O_SYNC, byte * n),
        "o_dsync": lambda path, n: write_and_close(path, os.O_DSYNC, byte * n),
        "mmap": lambda path, at, n: write_mapped(path, at, byte * n, sync=False),
        "msync": lambda path, at, n: write_mapped(path, at, byte * n, sync=True),
        "ftruncate": lambda path, n: os.ftruncate(descriptor(path), n),
        "fallocate": lambda path, n: checked(libc.fallocate(descriptor(path, True), 0, 0, n)),
        "reserve": lambda path, n: checked(libc.fallocate(descriptor(path), KEEP_SIZE, 0, n)),
        "punch": lambda path, at, n: checked(
            libc.fallocate(descriptor(path), KEEP_SIZE | PUNCH_HOLE, at, n)
        ),
        "fail_fsync": fail_fsync,
        "fill": fill_disk,
        "statvfs": require_space,
        "copy": lambda path, to: write_and_close(
            to, os.O_SYNC, os.pread(descriptor(path), 1 << 20, 0)
        ),
        "chmod": lambda path: os.chmod(path, 0o600),
        "close": close,
        "rename": os.rename,
        "exchange": exchange,
        "link": os.link,
        "unlink": os.unlink,
        "mkdir": os.mkdir,
        "rmdir": os.rmdir,
        "fsync": lambda path: os.fsync(descriptor(path)),
        "fdatasync": lambda path: os.fdatasync(descriptor(path)),
        "syncdir": sync_directory,
        "sync_file_range": lambda path: checked(
            libc.sync_file_range(descriptor(path), 0, 0, WAIT_BEFORE | WRITE | WAIT_AFTER)
        ),
    }


def observe(copy):
    """Waits for the writes that the kernel has begun, and starts none. Copies the folder."""
    for folder, _, names in os.walk("."):
        if copy:
            os.makedirs(f"{copy}/{folder}")
        for name in names:
            found = os.stat(f"{folder}/{name}")
            if found.st_ino not in observers:
                observers[found.st_ino] = os.open(f"{folder}/{name}", os.O_RDONLY)
            if copy:
                with open(f"{copy}/{folder}/{name}", "wb") as file:
                    file.write(os.pread(observers[found.st_ino], found.st_size, 0))
    for file in observers.values():
        libc.sync_file_range(file, 0, 0, WAIT_BEFORE)  # It also reports a failed writeback.


def next_tick():
    """Waits until a write changes the time of its file, which decides what fsync commits."""
    before = time.clock_gettime_ns(CLOCK_REALTIME_COARSE)
    while time.clock_gettime_ns(CLOCK_REALTIME_COARSE) == before:
        time.sleep(0.001)


def main(folder, states, *steps):
    os.chdir(folder)
    errors = []
    observe(states != "-" and f"{states}/0")
    # A file that ext4 reads in while a transaction is open counts as changed by it.
    sync_directory(".")
    for step, line in enumerate(steps, start=1):
        name, *words = line.split()
        next_tick()
        try:
            operations(bytes([step]))[name](*[int(w) if w.isdigit() else w for w in words])
            errors.append(0)
        except OSError as error:
            errors.append(error.errno)
        observe(states != "-" and f"{states}/{step}")
    print(errors, flush=True)
    sys.stdin.read()


main(*sys.argv[1:])
