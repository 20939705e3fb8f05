#!/usr/bin/env python3
"""tools/build.sh says what is built, as it is built, nothing when nothing is, and ends as ninja does. A stand-in plays ninja."""
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/e2e"))
from program import require, scratch

CHECKED = "ninja: Entering directory `build'\n[0/2 0.1s] Re-checking globbed directories...\n"


def stand_in(folder, name, script):
    (folder / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
    (folder / "bin" / name).chmod(0o755)


def build(folder, script, **options):
    stand_in(folder, "ninja", script)
    environment = dict(os.environ, PATH=f"{folder / 'bin'}:{os.environ['PATH']}")
    for name in ("RHEA_TORCH_DIR", "RHEA_PYTHON"):
        environment.pop(name, None)
    return subprocess.Popen([folder / "tools/build.sh", "release", "bin/rhea"], env=environment, stdout=subprocess.PIPE, text=True, **options)


def ended(process):
    output, _ = process.communicate(timeout=60)
    return process.returncode, output


def main():
    with scratch() as name:
        folder = pathlib.Path(name)
        for made in ("bin", "tools", "build"):
            (folder / made).mkdir()
        shutil.copy(ROOT / "tools/build.sh", folder / "tools/build.sh")
        shutil.copy(ROOT / "tools/toolchain.sh", folder / "tools/toolchain.sh")
        stand_in(folder, "cmake", "echo Configuring; echo 'no compiler' >&2; exit 1")
        refused = ended(build(folder, "", stderr=subprocess.STDOUT))
        require(refused == (1, "Configuring\nno compiler\n"), f"when it cannot be configured: {refused}")
        stand_in(folder, "cmake", "echo Configuring")
        (folder / "build/build.ninja").touch()
        nothing = ended(build(folder, f"printf '%s' \"{CHECKED.replace('`', '')}\"; echo 'ninja: no work to do.'"))
        require(nothing == (0, ""), f"with nothing to build: {nothing}")
        failed = ended(build(folder, 'echo "[1/2 0.2s] Building a.o"; echo "a.cpp:1: error"; exit 1'))
        require(failed == (1, "build: build\n[1/2 0.2s] Building a.o\na.cpp:1: error\n"), f"when it fails: {failed}")
        # The second line comes when a file is there, which is made when the first one was read: nothing is held back.
        process = build(folder, f'echo "[1/2 0.2s] Building a.o"; until [ -e {folder}/go ]; do sleep 0.05; done; echo "[2/2 0.4s] Linking a"')
        lines = [process.stdout.readline(), process.stdout.readline()]
        (folder / "go").touch()
        require(lines == ["build: build\n", "[1/2 0.2s] Building a.o\n"], f"while it builds: {lines}")
        require(ended(process) == (0, "[2/2 0.4s] Linking a\n"), "the last line is missing")
        print("building says what it does, and nothing when there is nothing to do")


if __name__ == "__main__":
    main()
