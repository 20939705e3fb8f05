"""Prints what W&B's offline files hold, as JSON: wandb_records.py FILE.wandb...

A file is a LevelDB log of protobuf records behind a header of seven bytes.
"""

import json
import pathlib
import struct
import sys

from wandb.proto.wandb_internal_pb2 import Record

BLOCK, HEADER = 32768, 7
FULL, LAST = 1, 4


def read_records(data):
    position, message = HEADER, b""
    while position + HEADER <= len(data):
        if BLOCK - position % BLOCK < HEADER:
            position += BLOCK - position % BLOCK
            continue
        _, length, kind = struct.unpack_from("<IHB", data, position)
        message += data[position + HEADER : position + HEADER + length]
        position += HEADER + length
        if kind in (FULL, LAST):
            yield Record.FromString(message)
            message = b""


def values(items):
    return {item.key or ".".join(item.nested_key): json.loads(item.value_json) for item in items}


def main():
    found = {"ids": [], "history": [], "config": {}, "summary": {}}
    for path in sys.argv[1:]:
        for record in read_records(pathlib.Path(path).read_bytes()):
            if record.HasField("run"):
                found["ids"].append(record.run.run_id)
            if record.HasField("history"):
                found["history"].append(values(record.history.item) | {"_step": record.history.step.num})
            found["config"] |= values(record.config.update)
            found["summary"] |= values(record.summary.update)
    print(json.dumps(found))


if __name__ == "__main__":
    main()
