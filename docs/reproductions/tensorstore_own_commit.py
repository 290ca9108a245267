"""TensorStore's OCDBT says that the condition of a write did not hold, although it was applied.

usage: tensorstore_own_commit.py    (needs minio and tensorstore; exits with 0 if reproduced)
"""

import os
import sys

import tensorstore
from lost_commit import ACCOUNT, Store, store

os.environ.update(AWS_ACCESS_KEY_ID=ACCOUNT, AWS_SECRET_ACCESS_KEY=ACCOUNT)


def replace_old_with_new(s3: Store, loses_response: bool) -> tuple[bool, bytes]:
    """Returns whether the write reported success, and the value after it."""
    base = {
        "driver": "s3", "endpoint": s3.proxied, "bucket": "bucket", "path": f"{loses_response}/",
        "aws_region": "us-east-1", "aws_credentials": {"type": "environment"},
    }
    database = tensorstore.KvStore.open({"driver": "ocdbt", "base": base}).result()
    old = database.write("key", "old").result().generation
    if loses_response:
        s3.lose_next_commit(lambda: None)
    new = database.write("key", "new", if_equal=old).result().generation
    return bool(new), database.read("key").result().value


with store() as s3:
    control, result = replace_old_with_new(s3, False), replace_old_with_new(s3, True)
print(f"success and value without a fault: {control}; after a lost response: {result}")
sys.exit(0 if (control, result) == ((True, b"new"), (False, b"new")) else 1)
