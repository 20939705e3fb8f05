"""Runs the README's commands on the checked-out commit, as a user without sudo in a minimal Debian root. Needs root, or sudo.

The root has git and Python without pip, but no compiler, library headers or conda. Later runs reuse it and its clone.
"""

import os
import pathlib
import platform
import subprocess

import pytest
from commands import run
from roots import SUDO, in_root
from program import BIN

pytestmark = [pytest.mark.named("no_root"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOBODY = "65534:65534"
README_COMMANDS = ["RECIPE=finetune ./run_train.sh", "./run_train.sh training.steps=20", "./run_tests.sh -L fast"]
# How this machine reaches PyPI, conda-forge and the hub.
NETWORK_FILES = ["/etc/resolv.conf", "/etc/hosts", "/etc/ssl/certs/ca-certificates.crt", os.environ.get("PIP_FIND_LINKS", "")]
NETWORK_VARIABLES = ("PIP_", "HF_", "SSL_", "REQUESTS_CA", "CURL_CA", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")


def bootstrap(root):
    if (root / "usr/bin/git").exists() and not (root / "debootstrap").exists():
        return
    run(ROOT / "tools/setup.sh", "--system", "debootstrap")
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    run(*SUDO, "debootstrap", "--variant=minbase", "--include=python3,git,ca-certificates", release, root)


def test_the_readme_needs_no_root():
    work = BIN.parent / "no-root-test"
    root, home = work / "root", work / "home"
    home.mkdir(parents=True, exist_ok=True)
    bootstrap(root)
    run(*SUDO, "git", "-c", "safe.directory=*", "-C", ROOT, "bundle", "create", home / "rhea.bundle", "HEAD")
    run(*SUDO, "chown", NOBODY, home, home / "rhea.bundle")
    variables = {name: value for name, value in os.environ.items() if name.upper().startswith(NETWORK_VARIABLES)}
    variables |= {"HOME": home, "PATH": "/usr/bin:/bin", "RHEA_WERROR": "ON"}
    mounts = [home, *(path for path in NETWORK_FILES if os.path.exists(path))]

    def as_user(script):
        print(f"$ {script}", flush=True)
        subprocess.run(in_root(root, mounts, variables, ["bash", "-c", f"cd && {script}"], user=NOBODY), check=True)

    as_user("! command -v sudo cc g++ cmake pip micromamba && ! test -e /usr/include/stdio.h")
    as_user("git init -q rhea && cd rhea && git fetch -q ../rhea.bundle HEAD && git reset -q --hard FETCH_HEAD && rm -rf outputs")
    for command in README_COMMANDS:
        as_user(f"cd rhea && {command}")
