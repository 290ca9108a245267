"""Icechunk reports a conflict for a commit that was applied, so a retry loop counts twice.

usage: icechunk_own_commit.py    (needs minio, icechunk and zarr; exits with 0 if reproduced)

The response to the commit is lost. In the control, nothing changes before the library's retry.
"""

import sys

import icechunk
import zarr
from lost_commit import ACCOUNT, Store, store


def storage(endpoint: str, prefix: str) -> icechunk.Storage:
    return icechunk.s3_storage(
        bucket="bucket", prefix=prefix, region="us-east-1", endpoint_url=endpoint, allow_http=True,
        force_path_style=True, access_key_id=ACCOUNT, secret_access_key=ACCOUNT,
    )


def increment(repository: icechunk.Repository) -> None:
    while True:
        session = repository.writable_session("main")
        zarr.open_array(session.store, path="a")[0] += 1
        try:
            session.commit("add 1")
            return
        except icechunk.ConflictError:
            continue


def count_to_1(s3: Store, other_writer_tags: bool) -> int:
    other = icechunk.Repository.create(storage(s3.direct, str(other_writer_tags)))
    session = other.writable_session("main")
    zarr.create_array(session.store, name="a", shape=(1,), dtype="i4", fill_value=0)
    first = session.commit("create")
    s3.lose_next_commit(lambda: other_writer_tags and other.create_tag("unrelated", first))
    increment(icechunk.Repository.open(storage(s3.proxied, str(other_writer_tags))))
    return int(zarr.open_array(other.readonly_session("main").store, path="a", mode="r")[0])


with store() as s3:
    control, value = count_to_1(s3, False), count_to_1(s3, True)
print(f"0 + 1 = {control} without another writer, and {value} with one")
sys.exit(0 if (control, value) == (1, 2) else 1)
