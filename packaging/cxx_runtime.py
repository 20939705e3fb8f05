"""Lets ELF files rely on a bundled libstdc++ and libgcc that are newer than manylinux_2_28's.

The manylinux toolchain links their newer parts statically, but conda-forge's libraries come linked already. So the wheel
ships both, and libtorch then uses them too: two C++ runtimes in one process would not share exceptions. A symbol version tells
what a file needs from the *system*, so the newer ones are removed. Such symbols bind to their default version.
"""
import struct
from pathlib import Path

from elftools.elf.elffile import ELFFile

LIBRARIES = ["libstdc++.so.6", "libgcc_s.so.1"]
NEWEST_IN_POLICY = {"GLIBCXX": (3, 4, 24), "CXXABI": (1, 3, 11), "GCC": (7, 0, 0)}
UNVERSIONED = 1  # VER_NDX_GLOBAL
VERNEED_COUNT, VERNEED_AUX, VERNAUX_NEXT = 2, 8, 12  # offsets of vn_cnt, vn_aux and vna_next


def is_too_new(version: str) -> bool:
    family, _, number = version.partition("_")
    is_numbered = family in NEWEST_IN_POLICY and number[0].isdigit()
    return is_numbered and tuple(map(int, number.split("."))) > NEWEST_IN_POLICY[family]


def unlink_versions(elf: ELFFile, data: bytearray) -> set[int]:
    """Takes the newer versions out of the runtime's lists in .gnu.version_r. Returns their indices."""
    section = elf.get_section_by_name(".gnu.version_r")
    removed: set[int] = set()
    need_at = section["sh_offset"] if section else 0
    for need, versions in section.iter_versions() if section else []:
        kept = []
        version_at = need_at + need["vn_aux"]
        for version in versions:
            if need.name in LIBRARIES and is_too_new(version.name):
                removed.add(version["vna_other"])
            else:
                kept.append(version_at)
            version_at += version["vna_next"]
        struct.pack_into("<H", data, need_at + VERNEED_COUNT, len(kept))
        struct.pack_into("<I", data, need_at + VERNEED_AUX, kept[0] - need_at)
        for at, next_at in zip(kept, [*kept[1:], kept[-1]], strict=True):
            struct.pack_into("<I", data, at + VERNAUX_NEXT, next_at - at)
        need_at += need["vn_next"]
    return removed


def remove_newer_versions(path: Path) -> None:
    data = bytearray(path.read_bytes())
    with open(path, "rb") as file:
        elf = ELFFile(file)
        if not (removed := unlink_versions(elf, data)):
            return
        table = elf.get_section_by_name(".gnu.version")
        for at in range(table["sh_offset"], table["sh_offset"] + table["sh_size"], 2):
            if struct.unpack_from("<H", data, at)[0] in removed:
                struct.pack_into("<H", data, at, UNVERSIONED)
    path.write_bytes(data)
