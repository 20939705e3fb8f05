"""Installs the checked-out commit with `pip install git+file://...` in a fresh venv outside the checkout, and uses it there.
"""
import os
import pathlib
import sys
import tempfile

import pytest
from commands import run

pytestmark = [pytest.mark.named("pip_install"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def install(venv):
    commit = run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
    run(sys.executable, "-m", "venv", venv)
    # With a build folder in pip's clone and CMake's name for the compiler, the compiler cache of this checkout serves it.
    environment = dict(os.environ, SKBUILD_BUILD_DIR="build", CXX=os.environ.get("CXX", "c++"))
    run(venv / "bin/pip", "install", "--no-compile", f"git+{ROOT.as_uri()}@{commit}", cwd=venv, env=environment)
    version = run(venv / "bin/rhea", "--version")
    assert f"({commit[:7]})" in version, version


def build_a_cmake_project(venv):
    prefix = run(venv / "bin/python", "-c", "import rhea_llm; print(rhea_llm.PREFIX)").strip()
    build = venv.parent / "consumer"
    run("cmake", "-S", HERE / "consumer", "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}")
    run("cmake", "--build", build)
    loss = float(run(build / "consumer").split()[-1])
    assert 3 < loss < 7, loss  # ln 64 = 4.2 for an untrained model


def test_pip_installs_the_commit():
    with tempfile.TemporaryDirectory(prefix="rhea-pip-") as folder:
        venv = pathlib.Path(folder, "my venv")
        install(venv)
        print(run(venv / "bin/python", HERE / "smoke.py", env=dict(os.environ, PATH=f"{venv}/bin:{os.environ['PATH']}")), end="")
        build_a_cmake_project(venv)
