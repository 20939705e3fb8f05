"""Builds the portable wheel, and uses it in a root with glibc 2.28 and no compiler, libstdc++ or libcurl. Needs root, or sudo.

Leaves the wheel in build/wheel-test/dist. RHEA_WHEEL names a wheel to test instead.
"""
import os
import pathlib
import platform
import re
import shutil
import tempfile
import zipfile

import pytest
from commands import run
from null_runtime import cuda_python
from pip_install_test import build_a_cmake_project
from roots import in_root
from program import BIN

pytestmark = [pytest.mark.named("wheel"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def build(work):
    shutil.rmtree(work / "dist", ignore_errors=True)
    run(ROOT / "packaging/build_wheel.sh", work / "dist", env=dict(os.environ, RHEA_CUDA_PYTHON=str(cuda_python())))
    return next(work.glob("dist/*.whl"))


def check_contents(wheel):
    size = wheel.stat().st_size
    print(f"{wheel.name}: {size / 1e6:.1f} MB", flush=True)
    assert size <= 60e6 and wheel.name.endswith("-py3-none-manylinux_2_28_x86_64.whl")
    with zipfile.ZipFile(wheel) as archive, tempfile.TemporaryDirectory() as folder:
        names = "\n".join(archive.namelist())
        assert not re.search(r"/lib(torch|c10|gomp|arrow|parquet|cud)", names), "a dependency's library is bundled"
        assert "native/lib/librhea_nccl.so" in names and "rhea_llm/py.typed" in names
        assert "share/rhea/licenses/libxlsxwriter/License.txt" in names
        for license_name in ("libgrpc", "cpp-httplib", "libcurl", "libedit", "libstdcxx", "libgcc", "libpng"):
            assert f"licenses/third_party/{license_name}/" in names, license_name
        for name in re.findall(r"^rhea_llm/native/(?:bin/.+|lib/.+\.so)$", names, re.MULTILINE):
            for paths in re.findall(r"path: \[(.*)\]", run("readelf", "-d", archive.extract(name, folder))):
                assert all(path.startswith("$ORIGIN") for path in paths.split(":")), (name, paths)


def make_root(work):
    """Returns a root with the libraries of glibc 2.28 and libgcc_s, and a folder with Python and a shell."""
    root, tools, glibc = work / "old-root", work / "tools", work / "glibc"
    run(ROOT / "tools/conda_create.sh", glibc, "sysroot_linux-64=2.28")
    run(ROOT / "tools/conda_create.sh", tools, "python=3.11", "pip", "bash", "coreutils")
    shutil.rmtree(root, ignore_errors=True)
    for folder in "lib64", "etc", "bin", "tmp":
        (root / folder).mkdir(parents=True)
    libraries = [path for path in glibc.glob("*/sysroot/lib64/*.so*") if path.is_file()]
    for library in [*libraries, tools / "lib/libgcc_s.so.1", tools / "lib/libz.so.1"]:
        shutil.copy(library, root / "lib64")
    (root / "bin/sh").symlink_to(tools / "bin/bash")
    (root / "bin/env").symlink_to(tools / "bin/env")  # in_root() starts with it
    (root / "etc/hosts").write_text(f"127.0.0.1 localhost {platform.node()}\n")
    return root, tools


def test_the_wheel_is_portable():
    work = BIN.parent / "wheel-test"
    wheel = pathlib.Path(os.environ.get("RHEA_WHEEL") or build(work))
    check_contents(wheel)
    root, tools = make_root(work)
    with tempfile.TemporaryDirectory(dir=work) as home:
        run(tools / "bin/python", "-m", "venv", f"{home}/venv")
        run(f"{home}/venv/bin/pip", "install", "--no-compile", wheel)
        variables = {"HOME": home, "PATH": f"{home}/venv/bin:{tools}/bin", "PYTHONDONTWRITEBYTECODE": 1}

        def inside(*command):
            return run(*in_root(root, [home, tools, ROOT / "tests"], variables, command))

        assert inside("python", "-c", "import os; print(os.confstr('CS_GNU_LIBC_VERSION'))") == "glibc 2.28\n"
        print(inside("python", HERE / "smoke.py"), end="")
        print("on this system, with its compiler:")
        path = f"{home}/venv/bin:{os.environ['PATH']}"
        print(run(f"{home}/venv/bin/python", HERE / "smoke.py", env=dict(os.environ, PATH=path)), end="")
        build_a_cmake_project(pathlib.Path(home, "venv"))
