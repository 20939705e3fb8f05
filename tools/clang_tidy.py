#!/usr/bin/env python3
"""Runs clang-tidy on C++ sources and headers, with the compiler flags of build/.

    clang_tidy.py FILE...

Parsing library headers takes most of clang-tidy's time, so neighboring sources are checked as one translation unit. They
are concatenated rather than included, because some checks only look at the main file. If a batch fails, its files are checked
one by one: that gives the real line numbers, and clears files whose local names merely collide.
"""
import functools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
DATABASE = ROOT / "build/compile_commands.json"
# Undefining a macro makes readability-duplicate-include forget the includes of the previous file.
SEPARATOR = "\n#undef RHEA_NEXT_FILE\n"

Flags = tuple[str, ...]


class Unit(NamedTuple):
    name: Path
    flags: Flags


@functools.cache
def quoted_includes(path: Path) -> list[Path]:
    names = re.findall(r'^#include "(.+)"', path.read_text(encoding="utf-8"), re.MULTILINE)
    return [(folder / name).resolve() for name in names for folder in (path.parent, ROOT)]


def read_units() -> dict[Path, Unit]:
    """Maps each source of the build to its unit: a unity file, whose sources are known to compile together, or its folder."""
    units: dict[Path, Unit] = {}
    for entry in json.loads(DATABASE.read_text(encoding="utf-8")):
        words, path = shlex.split(entry["command"]), Path(entry["file"]).resolve()
        flags = tuple(words[1 : words.index("-o")])
        if path.parent.name == "Unity":
            units |= dict.fromkeys(quoted_includes(path), Unit(path, flags))
        else:
            units[path] = Unit(path.parent, flags)
    return units


def unit_of(path: Path, units: dict[Path, Unit]) -> Unit:
    """Returns the file's unit. A file outside the build takes the flags of a source that includes it, or else of a recipe."""
    if path in units:
        return units[path]
    users = (source for source in units if source.exists() and path in quoted_includes(source))
    return Unit(Path(*path.parts[: len(ROOT.parts) + 1]), units[next(users, ROOT / "recipes/pretrain.cpp")].flags)


def source_text(path: Path) -> str:
    return f'#include "{path}"\n' if path.suffix == ".h" else path.read_text(encoding="utf-8")


def make_batches(files: list[Path]) -> list[tuple[list[Path], Flags]]:
    """Groups files by unit, largest batch first. A header is checked through a file that includes it, if any does."""
    units = read_units()
    included = {header for path in files for header in quoted_includes(path) if header != path}
    groups: dict[Unit, list[Path]] = defaultdict(list)
    for path in sorted(set(files) - included):
        unit = unit_of(path, units)
        stands_alone = re.search(r"^int main\(|HWY_TARGET_INCLUDE", source_text(path), re.MULTILINE)
        groups[Unit(path, unit.flags) if stands_alone else unit].append(path)
    return sorted(((group, unit.flags) for unit, group in groups.items()), key=lambda batch: -len(batch[0]))


def run_clang_tidy(batch: list[Path], flags: Flags, header_filter: str) -> str:
    """Returns the findings in one translation unit, or an empty string."""
    with tempfile.TemporaryDirectory(prefix="rhea-tidy-") as folder:
        source = batch[0]
        if len(batch) > 1 or source.suffix == ".h":
            source = Path(folder) / "batch.cpp"
            source.write_text(SEPARATOR.join(map(source_text, batch)), encoding="utf-8")
        command = [f"{ROOT}/.venv/bin/clang-tidy", "--quiet", f"--config-file={ROOT}/.clang-tidy",
                   f"--header-filter={header_filter}", str(source), "--", *flags, *(f"-iquote{path.parent}" for path in batch),
                   "-Wno-pass-failed", "-Wno-ignored-gch", "-fno-openmp"]  # clang-tidy ships without omp.h
        result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode == 0:
        return ""
    return result.stdout or f"{batch[0]}: clang-tidy exited with {result.returncode}\n{result.stderr}"


def check_batch(batch: list[Path], flags: Flags, header_filter: str) -> str:
    together = run_clang_tidy(batch, flags, header_filter)
    if not together or len(batch) == 1:
        return together
    findings = "".join(run_clang_tidy([path], flags, header_filter) for path in batch)
    if not findings:
        reason = together.splitlines()[0].partition("error: ")[2]
        print(f"note: {batch[0].parent} was checked file by file, which is slower: {reason}", flush=True)
    return findings


def main() -> None:
    files = sorted({Path(name).resolve() for name in sys.argv[1:]})
    if not files:
        sys.exit(__doc__)
    if not DATABASE.exists():
        sys.exit(f"{DATABASE} is missing: run tools/build.sh release first")
    if wrong := [str(path) for path in files if path.suffix not in (".h", ".cpp") or not path.is_file()]:
        sys.exit(f"expected existing .h or .cpp files, got {', '.join(wrong)}")
    header_filter = "|".join(f"/{re.escape(path.parent.name)}/{re.escape(path.name)}$" for path in files if path.suffix == ".h")
    batches, failed = make_batches(files), 0
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for findings in pool.map(lambda batch: check_batch(batch[0], batch[1], header_filter or "^$"), batches):
            print(findings, end="", flush=True)
            failed += bool(findings)
    print(f"clang-tidy: {len(files)} files in {len(batches)} batches, {failed} with findings")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
