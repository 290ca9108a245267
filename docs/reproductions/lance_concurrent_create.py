"""Several writers create one Lance dataset at once. More than one succeeds, and rows are lost.

usage: lance_concurrent_create.py    (needs pylance; exits with 0 if reproduced)
"""

import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import lance
import pyarrow

WRITERS = 16


def create(path: str, value: int) -> bool:
    try:
        lance.write_dataset(pyarrow.table({"v": [value]}), path, mode="create")
    except OSError:
        return False
    return True


for attempt in range(1, 51):
    with tempfile.TemporaryDirectory() as path, ThreadPoolExecutor(WRITERS) as pool:
        results = pool.map(partial(create, path), range(WRITERS))
        acknowledged = [value for value, is_ok in enumerate(results) if is_ok]
        stored = lance.dataset(path).to_table()["v"].to_pylist()
    if len(acknowledged) > len(stored):
        print(f"attempt {attempt}: {acknowledged} were acknowledged; the dataset has {stored}")
        sys.exit(0)
sys.exit(1)
