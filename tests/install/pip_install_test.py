#!/usr/bin/env python3
"""Installs the checked-out commit with `pip install git+file://...` in a fresh venv outside the checkout, and uses it there.

    pip_install_test.py WORK_FOLDER

Leaves the wheel that pip compiled in WORK_FOLDER/built, for wheel_test.py.
"""
import os
import pathlib
import shutil
import sys
import tempfile

from commands import run

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def install(venv, built):
    """pip keeps the wheel in its cache when the URL names a commit."""
    cache = venv.parent / "pip-cache"
    commit = run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
    run(sys.executable, "-m", "venv", venv)
    run(venv / "bin/pip", "install", "--no-compile", "--cache-dir", cache, f"git+{ROOT.as_uri()}@{commit}", cwd=venv)
    version = run(venv / "bin/rhea", "--version")
    assert f"({commit[:7]})" in version, version
    shutil.rmtree(built, ignore_errors=True)
    built.mkdir(parents=True)
    shutil.copy(next(cache.rglob("rhea_llm-*.whl")), built)


def build_a_cmake_project(venv):
    prefix = run(venv / "bin/python", "-c", "import rhea_llm; print(rhea_llm.PREFIX)").strip()
    build = venv.parent / "consumer"
    run("cmake", "-S", HERE / "consumer", "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}")
    run("cmake", "--build", build)
    loss = float(run(build / "consumer").split()[-1])
    assert 3 < loss < 7, loss  # ln 64 = 4.2 for an untrained model


def main():
    with tempfile.TemporaryDirectory(prefix="rhea-pip-") as folder:
        venv = pathlib.Path(folder, "my venv")
        install(venv, pathlib.Path(sys.argv[1]).resolve() / "built")
        print(run(venv / "bin/python", HERE / "smoke.py", env=dict(os.environ, PATH=f"{venv}/bin:{os.environ['PATH']}")), end="")
        build_a_cmake_project(venv)


if __name__ == "__main__":
    main()
