#!/usr/bin/env python3
"""Runs clang-tidy on C++ sources and headers, with the compiler flags of build/.

    clang_tidy.py FILE...

Parsing library headers takes most of clang-tidy's time, so the sources of a module are checked as one translation unit. They are
concatenated rather than included, because some checks only look at the main file. A batch that has passed with the same inputs
is skipped.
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

from tidy_cache import TidyCache

ROOT = Path(__file__).resolve().parents[1]
BUILD = ROOT / "build"
DATABASE = BUILD / "compile_commands.json"
CLANG_TIDY = ROOT / ".venv/bin/clang-tidy"
CONFIG = ROOT / ".clang-tidy"
EXTRA_FLAGS = ("-Werror", "-Wno-pass-failed", "-fno-openmp")  # clang-tidy ships without omp.h
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # for the syntax tree, which takes up to a gigabyte
# Undefining a macro makes readability-duplicate-include forget the includes of the previous file.
SEPARATOR = "#undef RHEA_NEXT_FILE"


class Target(NamedTuple):
    name: str
    flags: tuple[str, ...]
    in_namespaces: bool = False  # programs, as cmake/programs.cmake compiles them


class Line(NamedTuple):
    text: str
    origin: str = ""


@functools.cache
def quoted_includes(path: Path) -> list[Path]:
    names = re.findall(r'^#include "(.+)"', path.read_text(encoding="utf-8"), re.MULTILINE)
    return [(folder / name).resolve() for name in names for folder in (path.parent, ROOT)]


def target_of_command(command: str) -> Target:
    words = shlex.split(command)
    if "-Winvalid-pch" in words:  # followed by -include HEADER, which clang would have to parse
        start = words.index("-Winvalid-pch")
        del words[start : start + 3]
    output = words.index("-o")
    return Target(words[output + 1].partition(".dir/")[0], tuple(words[1:output]))


def read_targets() -> dict[Path, Target]:
    """Maps each source of the build to its target."""
    targets: dict[Path, Target] = {}
    for entry in json.loads(DATABASE.read_text(encoding="utf-8")):
        path = Path(entry["file"]).resolve()
        target = target_of_command(entry["command"])
        for source in quoted_includes(path) if path.parent.name == "units" else [path]:
            if source.parent == path.parent / "programs":
                original = source.read_text(encoding="utf-8").split('"')[1]  # from its #line
                targets[(BUILD / original).resolve()] = target._replace(in_namespaces=True)
            elif source.suffix == ".cpp" and source.exists():
                targets.setdefault(source, target)
    return targets


def target_of(path: Path, targets: dict[Path, Target]) -> Target:
    """Returns the file's target. A header takes that of a source that includes it, and any other file a recipe's flags."""
    if path in targets:
        return targets[path]
    for source, target in targets.items():
        if path in quoted_includes(source) and not is_kernel(source):
            return target
    top_folder = Path(*path.parts[: len(ROOT.parts) + 1])
    return Target(str(top_folder), targets[ROOT / "recipes/pretrain.cpp"].flags)


def is_kernel(path: Path) -> bool:
    return "#define HWY_TARGET_INCLUDE" in path.read_text(encoding="utf-8")


def make_batches(files: set[Path]) -> list[tuple[Target, list[Path]]]:
    """Groups files by target, largest batch first. A header is checked through a file that includes it, if any does."""
    targets = read_targets()
    included = {header for path in files for header in quoted_includes(path) if header != path}
    batches: dict[Target, list[Path]] = defaultdict(list)
    for path in sorted(files - included):
        target = target_of(path, targets)
        if is_kernel(path):  # it includes itself
            target = target._replace(name=str(path))
        batches[target].append(path)
    return sorted(batches.items(), key=lambda batch: -len(batch[1]))


def lines_of(path: Path) -> list[Line]:
    if path.suffix == ".h":
        return [Line(f'#include "{path}"', f"{path}:1")]
    return [Line(text, f"{path}:{number}") for number, text in enumerate(path.read_text(encoding="utf-8").split("\n"), 1)]


def concatenate(target: Target, batch: list[Path]) -> list[Line]:
    result: list[Line] = []
    for number, path in enumerate(batch):
        lines = lines_of(path)
        if target.in_namespaces:
            includes = [line for line in lines if line.text.startswith("#include ")]
            body = [line for line in lines if line not in includes]
            lines = [*includes, Line(f"namespace program_{number} {{"), *body, Line("}")]
        result += [*lines, Line(SEPARATOR)]
    return result


@functools.cache
def describe_tool() -> str:
    return subprocess.check_output([CLANG_TIDY, "--version"], text=True) + CONFIG.read_text(encoding="utf-8")


def header_filter(files: set[Path]) -> str:
    return "|".join(re.escape(f"/{path.parent.name}/{path.name}") + "$" for path in files if path.suffix == ".h") or "^$"


def check_batch(target: Target, batch: list[Path], cache: TidyCache) -> str | None:
    """Returns the findings, an empty string if there are none, or None if the batch was skipped."""
    lines = concatenate(target, batch)
    text = "".join(f"{line.text}\n" for line in lines)
    flags = [*target.flags, *sorted({f"-iquote{path.parent}" for path in batch}), *EXTRA_FLAGS]
    description = "\n".join([describe_tool(), *flags, text])
    if cache.has_passed(description):
        return None
    with tempfile.TemporaryDirectory(prefix="rhea-tidy-") as folder:
        source = Path(folder, "batch.cpp")
        source.write_text(text, encoding="utf-8")
        depfile = Path(folder, "batch.d")
        options = ["--quiet", f"--config-file={CONFIG}", f"--header-filter={header_filter(cache.checked)}"]
        command = [str(CLANG_TIDY), *options, str(source), "--", *flags, f"-Wp,-MD,{depfile}"]
        result = subprocess.run(command, env=HUGE_PAGES | os.environ, capture_output=True, text=True, check=False)
        if result.returncode == 0:
            cache.record_pass(description, depfile)
            return ""
    findings = re.sub(rf"{re.escape(str(source))}:(\d+)", lambda place: lines[int(place[1]) - 1].origin, result.stdout)
    return findings or f"{batch[0]}: clang-tidy exited with {result.returncode}\n{result.stderr}"


def main() -> None:
    files = {Path(name).resolve() for name in sys.argv[1:]}
    if not files:
        sys.exit(__doc__)
    if not DATABASE.exists():
        sys.exit(f"{DATABASE} is missing: run tools/build.sh release first")
    if wrong := [str(path) for path in sorted(files) if path.suffix not in (".h", ".cpp") or not path.is_file()]:
        sys.exit(f"expected existing .h or .cpp files, got {', '.join(wrong)}")
    cache = TidyCache(ROOT, files)
    results = []
    with ThreadPoolExecutor(int(subprocess.check_output([ROOT / "tools/count_jobs.sh"]))) as pool:
        for findings in pool.map(lambda batch: check_batch(batch[0], batch[1], cache), make_batches(files)):
            print(findings or "", end="", flush=True)
            results.append(findings)
    failed = sum(map(bool, results))
    print(f"clang-tidy: {len(files)} files in {len(results)} batches, {results.count(None)} unchanged, {failed} with findings")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
