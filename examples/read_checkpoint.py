"""read_checkpoint.py STEP_FOLDER: checks a checkpoint's index and sizes, and prints the first value of each fp32 weight."""

import json
import pathlib
import struct
import sys

P1, P2, P3 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9
P4, P5, MASK = 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5, 2**64 - 1


def rotate(x: int, r: int) -> int:
    return (x << r | x >> (64 - r)) & MASK


def mix(lane: int, value: int) -> int:
    return rotate((lane + value * P2) & MASK, 31) * P1 & MASK


def xxh64(data: bytes) -> str:
    lanes, at = [(P1 + P2) & MASK, P2, 0, -P1 & MASK], 0
    for at in range(32, len(data) + 1, 32):
        lanes = [mix(lane, value) for lane, value in zip(lanes, struct.unpack_from("<4Q", data, at - 32), strict=True)]
    digest = P5
    if len(data) >= 32:
        digest = sum(rotate(lane, r) for lane, r in zip(lanes, (1, 7, 12, 18), strict=True)) & MASK
        for lane in lanes:
            digest = ((digest ^ mix(0, lane)) * P1 + P4) & MASK
    digest = (digest + len(data)) & MASK
    while at + 8 <= len(data):
        digest = (rotate(digest ^ mix(0, struct.unpack_from("<Q", data, at)[0]), 27) * P1 + P4) & MASK
        at += 8
    if at + 4 <= len(data):
        digest = (rotate(digest ^ struct.unpack_from("<I", data, at)[0] * P1 & MASK, 23) * P2 + P3) & MASK
        at += 4
    for byte in data[at:]:
        digest = rotate(digest ^ byte * P5 & MASK, 11) * P1 & MASK
    digest = (digest ^ digest >> 33) * P2 & MASK
    digest = (digest ^ digest >> 29) * P3 & MASK
    return f"{digest ^ digest >> 32:016x}"


folder = pathlib.Path(sys.argv[1])
text = (folder / "index.json").read_bytes()
index = json.loads(text)
assert index["format"] == "rhea-checkpoint" and index["version"] <= 2
assert text[:33] == b'{"checksum": "%s",\n' % xxh64(text[33:]).encode(), "index.json is corrupt"
for name, file in index["files"].items():
    data = (folder / name).read_bytes()
    assert len(data) == file["bytes"], name
    assert len(data) > 100_000 or xxh64(data) == file["xxh64"], name  # pure Python: only the small ones
for name, tensor in index["model"].items():
    slices = index["shardings"][tensor["sharding"]] if "sharding" in tensor else tensor["slices"]
    first = next(part for part in slices if all(part["shape"]) and not any(part["offset"]))
    data = (folder / first["file"]).read_bytes()
    (size,) = struct.unpack_from("<Q", data)
    entry = json.loads(data[8 : 8 + size])[name]
    assert entry["dtype"] == tensor["dtype"] == "F32" and entry["shape"] == first["shape"]
    print(name, tensor["shape"], *struct.unpack_from("<f", data, 8 + size + entry["data_offsets"][0]))
