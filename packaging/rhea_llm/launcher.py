"""The `rhea` command of the wheel: locates libtorch and Arrow, then replaces this process with the native program.

Every command pays for the imports here, so torch, pathlib and importlib.metadata are not imported.
"""
import importlib.util
import os
import signal
import sys

from rhea_llm import PREFIX, RheaError


def package_folder(name: str) -> str | None:
    spec = importlib.util.find_spec(name)
    return os.path.dirname(spec.origin) if spec and spec.origin else None


def read_text(*parts: str) -> str:
    with open(os.path.join(*parts), encoding="utf-8") as file:
        return file.read()


def torch_version(folder: str) -> str:
    """Returns the version without the build suffix, such as +cpu."""
    lines = read_text(folder, "version.py").splitlines()
    assignment = next((line for line in lines if line.startswith("__version__")), "=unknown")
    return assignment.partition("=")[2].strip(" '\"").partition("+")[0]


def require_torch() -> str:
    """Returns torch's folder. pip only warns when a later installation replaces the pinned version."""
    expected = read_text(PREFIX, "share/rhea/torch_version.txt").strip()
    folder = package_folder("torch")
    found = f"torch {torch_version(folder)}" if folder else "no torch"
    if folder is None or found != f"torch {expected}":
        raise RheaError(f"Rhea needs torch {expected}, but this environment has {found}. Run: pip install torch=={expected}")
    return folder


def native_environment() -> dict[str, str]:
    torch = require_torch()
    environment = dict(os.environ, RHEA_TORCH_DIR=torch)
    # The relative RPATHs cover this site-packages. With --user or --system-site-packages, dependencies can be in another.
    site_packages = os.path.dirname(os.path.dirname(PREFIX)) + os.sep
    folders = [os.path.join(torch, "lib"), package_folder("pyarrow")]
    if elsewhere := [folder for folder in folders if folder and not folder.startswith(site_packages)]:
        environment["LD_LIBRARY_PATH"] = os.pathsep.join(filter(None, [*elsewhere, os.environ.get("LD_LIBRARY_PATH")]))
    return environment


def locate() -> tuple[str, dict[str, str]]:
    """Returns the `rhea` program and its environment. Imported from a checkout, the package uses that checkout's build."""
    python = {"RHEA_TRACKER_PYTHON": os.environ.get("RHEA_TRACKER_PYTHON") or sys.executable}
    if os.path.isdir(PREFIX):
        return os.path.join(PREFIX, "bin/rhea"), native_environment() | python
    program = os.path.normpath(os.path.join(PREFIX, "../../../build/bin/rhea"))
    if not os.path.exists(program):
        raise RheaError(f"{program} is missing. Run: tools/setup.sh && tools/build.sh release programs")
    return program, dict(os.environ) | python


def main() -> None:
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these, and exec would preserve that
        signal.signal(number, signal.SIG_DFL)
    try:
        program, environment = locate()
    except RheaError as error:
        sys.exit(f"ERROR {error}")
    os.execve(program, [program, *sys.argv[1:]], environment)
