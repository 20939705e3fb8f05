"""The `rhea` command of the wheel: locates libtorch and Arrow, then replaces this process with the native program.

Every command pays for the imports here, so torch, pathlib and importlib.metadata are not imported up front.
"""
import importlib
import os
import signal
import sys
from importlib.machinery import PathFinder

from rhea_llm import PREFIX, RheaError

SITE = os.path.dirname(os.path.dirname(PREFIX))


def package_folder(name: str) -> str:
    """Prefers the package beside this one, where `pip install --target` puts it. Empty if there is none."""
    spec = PathFinder.find_spec(name, [SITE, *sys.path])
    return os.path.dirname(spec.origin) if spec and spec.origin else ""


def read_version(path: str, start: str = "") -> str:
    """Returns the version in the first line with this start, without a build suffix such as +cpu."""
    with open(path, encoding="utf-8") as file:
        line = next((line for line in file if line.startswith(start)), "unknown")
    return line.rpartition("=")[2].strip(" '\"\n").partition("+")[0]


def version() -> str:
    """Returns the release of this package, or of the checkout that it is imported from."""
    if os.path.isdir(PREFIX):
        return str(importlib.import_module("importlib.metadata").version("rhea-llm"))
    with open(os.path.join(os.path.dirname(SITE), "CMakeLists.txt"), encoding="utf-8") as file:
        return file.read().partition("project(rhea VERSION ")[2].split()[0]


def native_environment() -> dict[str, str]:
    expected, torch = read_version(f"{PREFIX}/share/rhea/torch_version.txt"), package_folder("torch")
    found = "torch " + read_version(f"{torch}/version.py", "__version__") if torch else "no torch"
    if found != f"torch {expected}":  # pip only warns when a later installation replaces the pinned version
        advice = f"Run: pip install torch=={expected}, or give Rhea its own with pip install --target (docs/installation.md)"
        raise RheaError(f"Rhea needs torch {expected}, but this environment has {found}. {advice}")
    # The relative RPATHs cover SITE. With --user or --system-site-packages, dependencies can be elsewhere.
    folders = [folder for folder in (f"{torch}/lib", package_folder("pyarrow")) if not folder.startswith(SITE + os.sep)]
    folders.append(os.environ.get("LD_LIBRARY_PATH", ""))  # the program removes another torch from it
    return dict(os.environ, RHEA_TORCH_DIR=torch, LD_LIBRARY_PATH=":".join(filter(None, folders)))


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
