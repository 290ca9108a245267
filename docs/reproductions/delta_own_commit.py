"""deltalake appends a row twice if the response to its commit is lost, and another writer compacts.

usage: delta_own_commit.py    (needs minio, deltalake and pyarrow; exits with 0 if reproduced)
"""

import sys

import pyarrow
from deltalake import DeltaTable, QueryBuilder, write_deltalake
from lost_commit import ACCOUNT, Store, store


def options(endpoint: str) -> dict[str, str]:
    account = {"access_key_id": ACCOUNT, "secret_access_key": ACCOUNT}
    return {"endpoint": endpoint, "region": "us-east-1", "allow_http": "true", **account}


def append_1_and_2(s3: Store, loses_response: bool) -> list[int]:
    uri, direct = f"s3://bucket/{loses_response}", options(s3.direct)
    write_deltalake(uri, pyarrow.table({"v": [1]}), storage_options=direct)
    if loses_response:
        s3.lose_next_commit(lambda: DeltaTable(uri, storage_options=direct).optimize.compact())
    row = pyarrow.table({"v": [2]})
    write_deltalake(uri, row, mode="append", storage_options=options(s3.proxied))
    query = QueryBuilder().register("t", DeltaTable(uri, storage_options=direct))
    return sorted(pyarrow.table(query.execute("select v from t").read_all())["v"].to_pylist())


with store() as s3:
    control, rows = append_1_and_2(s3, False), append_1_and_2(s3, True)
print(f"without a fault: {control}; after a lost response: {rows}")
sys.exit(0 if (control, rows) == ([1, 2], [1, 2, 2]) else 1)
