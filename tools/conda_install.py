"""Installs conda-forge packages on a machine without conda: conda_install.py PREFIX SPEC...

Needs only Python's standard library: it fetches py-rattler into a temporary folder, and pip too if that is missing.
"""

import asyncio
import hashlib
import importlib
import importlib.util
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

RATTLER = "py-rattler==0.30.0"
PIP_URL = "https://files.pythonhosted.org/packages/44/3c/d717024885424591d5376220b5e836c2d5293ce2011523c9de23ff7bf068/pip-25.3-py3-none-any.whl"
PIP_SHA256 = "9655943313a94722b7774661c21049070f6bbb0a1516bf02f7c8d5d9201514cd"


def pip_command(scratch: Path) -> list[str]:
    if importlib.util.find_spec("pip"):
        return [sys.executable, "-m", "pip"]
    with urllib.request.urlopen(PIP_URL, timeout=60) as response:
        wheel = response.read()
    if hashlib.sha256(wheel).hexdigest() != PIP_SHA256:
        sys.exit(f"{PIP_URL} does not have the SHA-256 {PIP_SHA256}")
    (scratch / "pip.whl").write_bytes(wheel)
    return [sys.executable, str(scratch / "pip.whl/pip")]


async def install(prefix: str, specs: list[str]) -> None:
    rattler = importlib.import_module("rattler")
    matches = [rattler.MatchSpec(spec) for spec in specs]
    packages = await rattler.solve(["conda-forge"], matches, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(packages, prefix, show_progress=sys.stdout.isatty())


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        options = ["--quiet", "--disable-pip-version-check", "--target", f"{name}/packages"]
        subprocess.run([*pip_command(Path(name)), "install", *options, RATTLER], check=True)
        sys.path.insert(0, f"{name}/packages")
        asyncio.run(install(sys.argv[1], sys.argv[2:]))


if __name__ == "__main__":
    main()
