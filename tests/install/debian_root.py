"""A minimal Debian with git, Python and a clone of the checked-out commit. Needs root, or sudo. Later runs reuse it."""

import os
import subprocess

from commands import run
from program import ROOT
from roots import SUDO, in_root

# How this machine reaches PyPI, conda-forge and the hub.
NETWORK_FILES = ["/etc/resolv.conf", "/etc/hosts", "/etc/ssl/certs/ca-certificates.crt", os.environ.get("PIP_FIND_LINKS", "")]
NETWORK_VARIABLES = ("PIP_", "HF_", "SSL_", "REQUESTS_CA", "CURL_CA", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")


def bootstrap(root, release):
    if (root / "usr/bin/git").exists() and not (root / "debootstrap").exists():
        return
    run(ROOT / "tools/setup.sh", "--system", "debootstrap")
    run(*SUDO, "debootstrap", "--variant=minbase", "--include=python3,git,ca-certificates", release, root)


def clone_into_debian(work, release, user):
    """Returns a function that runs a script in the user's home, where the clone is rhea/."""
    root, home = work / "root", work / "home"
    home.mkdir(parents=True, exist_ok=True)
    bootstrap(root, release)
    run(*SUDO, "git", "-c", "safe.directory=*", "-C", ROOT, "bundle", "create", home / "rhea.bundle", "HEAD")
    run(*SUDO, "chown", user, home, home / "rhea.bundle")
    variables = {name: value for name, value in os.environ.items() if name.upper().startswith(NETWORK_VARIABLES)}
    variables |= {"HOME": home, "PATH": "/usr/sbin:/usr/bin:/bin", "RHEA_WERROR": "ON"}
    mounts = [home, *(path for path in NETWORK_FILES if os.path.exists(path))]

    def as_user(script):
        print(f"$ {script}", flush=True)
        subprocess.run(in_root(root, mounts, variables, ["bash", "-c", f"cd && {script}"], user=user), check=True)

    as_user("git init -q rhea && cd rhea && git fetch -q ../rhea.bundle HEAD && git reset -q --hard FETCH_HEAD && rm -rf outputs")
    return as_user
