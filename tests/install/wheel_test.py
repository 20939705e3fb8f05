#!/usr/bin/env python3
"""Repairs the wheel in WORK_FOLDER/built, installs it in a minimal Debian root and uses it there. Needs root, or sudo.

    wheel_test.py WORK_FOLDER

Leaves the portable wheel in WORK_FOLDER/dist. The Debian root in WORK_FOLDER/root is reused by later runs.
"""
import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile
import time
import zipfile

from commands import run

ROOT = pathlib.Path(__file__).resolve().parents[2]
SUDO = [] if os.geteuid() == 0 else ["sudo", "-n"]
# The mounts are private, so they and all processes end with the command.
ENTER = ('mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && mount --bind "$1" "$0/mnt" && shift && '
         'exec chroot "$0" env -i HOME=/mnt PATH=/mnt/venv/bin:/usr/bin:/bin PYTHONDONTWRITEBYTECODE=1 "$@"')


def repair(work):
    shutil.rmtree(work / "dist", ignore_errors=True)
    run(ROOT / "packaging/build_wheel.sh", work / "dist", next(work.glob("built/*.whl")))
    return next(work.glob("dist/*.whl"))


def check_contents(wheel):
    size = wheel.stat().st_size
    print(f"{wheel.name}: {size / 1e6:.1f} MB", flush=True)
    assert size <= 40e6
    with zipfile.ZipFile(wheel) as archive, tempfile.TemporaryDirectory() as folder:
        names = "\n".join(archive.namelist())
        assert not re.search(r"/lib(torch|c10|gomp|arrow|parquet|cud)", names), "a dependency's library is bundled"
        for license_name in ("libgrpc", "libcpp-httplib", "libcurl", "libedit", "Apache-2.0"):
            assert f"licenses/third_party/{license_name}" in names, license_name
        for name in re.findall(r"^rhea_llm/native/(?:bin/.+|lib/.+\.so)$", names, re.MULTILINE):
            for paths in re.findall(r"path: \[(.*)\]", run("readelf", "-d", archive.extract(name, folder))):
                assert all(path.startswith("$ORIGIN") for path in paths.split(":")), (name, paths)


def bootstrap(root):
    if (root / "usr/bin/python3").exists() and not (root / "debootstrap").exists():
        return
    run(ROOT / "tools/setup.sh", "--system", "debootstrap")
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    run(*SUDO, "debootstrap", "--variant=minbase", "--include=python3-venv,ca-certificates", release, root)


def stage(wheel, home):
    """Downloads on the host, whose pip knows the index and proxy to use."""
    run(sys.executable, "-m", "pip", "download", "--dest", home / "wheels", wheel)
    for name in ("install/smoke.py", "install/commands.py", "parity/hub_server.py"):
        shutil.copy(ROOT / "tests" / name, home)


def install_and_use(root, home):
    def inside(*command, **options):
        return run(*SUDO, "unshare", "--mount", "--pid", "--kill-child", "sh", "-c", ENTER, root, home, *command, **options)

    packages = inside("dpkg-query", "--show", "--showformat=${Package}\n").split()
    assert not [name for name in packages if re.fullmatch(r".*-dev|gcc|g\+\+|binutils|libcurl.*", name)], packages
    inside("tee", "/etc/hosts", input=f"127.0.0.1 localhost {platform.node()}\n")
    try:
        inside("python3", "-m", "venv", "/mnt/venv")
        start = time.monotonic()
        inside("pip", "install", "--no-cache-dir", "--no-index", "--find-links", "/mnt/wheels", "rhea-llm")
        print(f"pip install, without downloads: {time.monotonic() - start:.0f} s", flush=True)
        print(inside("python", "/mnt/smoke.py"), end="")
    finally:
        inside("rm", "-rf", "/mnt/venv")  # owned by root


def main():
    work = pathlib.Path(sys.argv[1]).resolve()
    wheel = repair(work)
    check_contents(wheel)
    bootstrap(work / "root")
    with tempfile.TemporaryDirectory(dir=work) as home:
        stage(wheel, pathlib.Path(home))
        install_and_use(work / "root", home)


if __name__ == "__main__":
    main()
