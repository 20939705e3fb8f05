"""Corpora for pre-training, made from Debian's packages. Every 80th block of about 4 kB is held out."""

import bz2
import lzma
import re
import struct
import subprocess
import tempfile
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path


def unpack(packages: str, root: Path) -> None:
    subprocess.run(["apt-get", "-qq", "download", *packages.split()], cwd=root, check=True)
    for package in root.glob("*.deb"):
        subprocess.run(["dpkg", "-x", package, root], check=True)


def r_database_entries(data: bytes) -> Iterator[bytes]:
    """Each entry is its size, a letter for its compression unless that is zlib's, and a compressed stream."""
    while data:
        if data[4:5] == b"Z":
            xz = lzma.LZMADecompressor(lzma.FORMAT_RAW, filters=[{"id": lzma.FILTER_LZMA2}])
            entry, data = xz.decompress(data[5:]), xz.unused_data
        elif data[4:5] == b"2":
            bzip = bz2.BZ2Decompressor()
            entry, data = bzip.decompress(data[5:]), bzip.unused_data
        else:
            deflate = zlib.decompressobj()
            entry, data = deflate.decompress(data[4:]), deflate.unused_data
        yield entry


def r_character_vector(entry: bytes) -> Iterator[str]:
    position = entry.index(struct.pack(">i", 16), 14) + 4
    (count,) = struct.unpack_from(">i", entry, position)
    position += 4
    for _ in range(count):
        _, size = struct.unpack_from(">ii", entry, position)
        begin = position + 8
        position = begin + max(size, 0)
        yield entry[begin:position].decode("ascii", "ignore")


def prose(root: Path) -> list[str]:
    """Jane Austen's novels and the King James Bible, a paragraph or a verse per line."""
    unpack("r-cran-janeaustenr bible-kjv bible-kjv-text", root)
    paragraphs = []
    for entry in r_database_entries(next(root.rglob("Rdata.rdb")).read_bytes()):
        paragraphs += re.split(r"\n\s*\n", "\n".join(r_character_vector(entry)))
    bible = subprocess.check_output([root / "usr/bin/bible", "-p", root / "usr/lib", "-f", "gen1:1-rev22:21"], text=True)
    lines = [" ".join(paragraph.split()) for paragraph in paragraphs] + [verse.split(" ", 1)[-1] for verse in bible.splitlines()]
    return [line + "\n" for line in lines if line]


def lines_of(files: list[Path]) -> list[str]:
    texts = (file.read_text(encoding="utf-8", errors="ignore") for file in files if not file.is_symlink() and file.is_file())
    return [line for text in texts for line in text.splitlines(keepends=True)]


def code(root: Path) -> list[str]:
    """Python's standard library."""
    unpack("libpython3.11-stdlib", root)
    return lines_of(sorted(root.rglob("*.py")))


def russian(root: Path) -> list[str]:
    """Quotations and jokes."""
    unpack("fortunes-ru", root)
    return lines_of(sorted(file for file in (root / "usr/share/games/fortunes/ru").iterdir() if file.suffix != ".dat"))


CORPORA: dict[str, Callable[[Path], list[str]]] = {"prose": prose, "code": code, "russian": russian}


def write_corpus(name: str, folder: Path) -> None:
    """Writes train.txt and heldout.txt, unless the folder has them."""
    if (folder / "heldout.txt").exists():
        return
    with tempfile.TemporaryDirectory() as root:
        lines = CORPORA[name](Path(root))
    blocks = [""]
    for line in lines:
        if len(blocks[-1]) > 4000:
            blocks.append("")
        blocks[-1] += line
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "train.txt").write_text("".join(block for i, block in enumerate(blocks) if i % 80 != 40), encoding="utf-8")
    (folder / "heldout.txt").write_text("".join(blocks[40::80]), encoding="utf-8")
