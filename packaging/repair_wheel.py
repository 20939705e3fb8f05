#!/usr/bin/env python3
"""Makes a wheel portable: bundles the Debian libraries that it links, with their licenses.

    repair_wheel.py WHEEL OUTPUT_FOLDER

Run it on the machine that built the wheel, in an environment with packaging/requirements.txt.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

# The torch and pyarrow wheels provide these. A second OpenMP runtime would start a second thread pool.
PROVIDED = ["libtorch.so", "libtorch_cpu.so", "libtorch_cuda.so", "libc10.so", "libc10_cuda.so", "libgomp*",
            "libarrow.so.*", "libparquet.so.*"]
COMMON_LICENSES = Path("/usr/share/common-licenses")
INDEX_HEADER = """\
Third-party libraries in this wheel, as built by Debian. Their licenses are in this folder.
The shared libraries are in rhea_llm.libs and may be replaced. Get their sources with `apt-get source PACKAGE=VERSION`
or from https://snapshot.debian.org.

"""
# Compiled into Rhea's own binaries.
HEADER_ONLY = ["libgloo-dev", "libxxhash-dev", "nlohmann-json3-dev"]


def run(*command: str | Path) -> str:
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    result = subprocess.run(command, env=dict(os.environ, PATH=path), capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{result.stdout}{result.stderr}")
    return result.stdout


def owning_packages(libraries: list[Path]) -> set[str]:
    """Fails if a library belongs to no Debian package, because its license would be unknown."""
    names = [re.sub(r"(-[0-9a-f]{8})+(?=\.)", "", library.name, count=1) for library in libraries]  # auditwheel's hash
    matches = run("dpkg-query", "--search", *(f"*/lib/{os.uname().machine}-linux-gnu/{name}" for name in names))
    return {line.partition(": ")[0] for line in matches.splitlines()}


def copy_license(package: str, folder: Path) -> None:
    name = package.partition(":")[0]
    text = Path("/usr/share/doc", name, "copyright").read_bytes()
    (folder / f"{name}.txt").write_bytes(text)
    for common in COMMON_LICENSES.iterdir():  # Debian refers to these instead of quoting them
        if bytes(common) in text:
            shutil.copyfile(common, folder / common.name)


def add_licenses(unpacked: Path) -> None:
    packages = sorted(owning_packages(list((unpacked / "rhea_llm.libs").iterdir())) | set(HEADER_ONLY))
    folder = next(unpacked.glob("*.dist-info")) / "licenses/third_party"
    folder.mkdir(parents=True)
    for package in packages:
        copy_license(package, folder)
    sources = run("dpkg-query", "--show", "--showformat=${Package}: ${source:Package}=${source:Version}\n", *packages)
    (folder / "README").write_text(INDEX_HEADER + sources, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description="Bundle a wheel's libraries and their licenses.")
    parser.add_argument("wheel", type=Path)
    parser.add_argument("output_folder", type=Path)
    arguments = parser.parse_args()
    arguments.output_folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        run("auditwheel", "repair", *(f"--exclude={library}" for library in PROVIDED), "--wheel-dir", scratch, arguments.wheel)
        run("wheel", "unpack", next(scratch.glob("*.whl")), "--dest", scratch / "unpacked")
        unpacked = next((scratch / "unpacked").iterdir())
        add_licenses(unpacked)
        print(run("wheel", "pack", unpacked, "--dest-dir", arguments.output_folder), end="")


if __name__ == "__main__":
    main()
