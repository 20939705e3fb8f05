#!/usr/bin/env python3
"""Makes a wheel portable: bundles the conda-forge libraries that it links, with their licenses.

    repair_wheel.py WHEEL TOOLCHAIN OUTPUT_FOLDER

Run it on the machine that built the wheel, in an environment with packaging/requirements.txt.
"""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import cxx_runtime

PLATFORM = "manylinux_2_28_x86_64"
# The torch and pyarrow wheels provide these. A second OpenMP runtime would start a second thread pool.
PROVIDED = ["libtorch.so", "libtorch_cpu.so", "libtorch_cuda.so", "libc10.so", "libc10_cuda.so", "libgomp*",
            "libarrow.so.*", "libparquet.so.*"]
INDEX_HEADER = """\
Third-party libraries in this wheel, as built by conda-forge. Their licenses are in this folder.
The shared libraries are in rhea_llm.libs and rhea_llm/native/lib, and may be replaced. Each package's recipe names its sources.

"""
# Compiled into Rhea's own binaries.
HEADER_ONLY = ["cpp-httplib", "nlohmann_json", "tomlplusplus", "xxhash"]


def run(*command: str | Path) -> str:
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    result = subprocess.run(command, env=dict(os.environ, PATH=path), capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{result.stdout}{result.stderr}")
    return result.stdout


def repaired(wheel: Path, platform: str, output: Path, toolchain: Path) -> Path:
    excluded = (f"--exclude={library}" for library in PROVIDED)
    run("env", f"LD_LIBRARY_PATH={toolchain}/lib", "auditwheel", "repair", *excluded, "--plat", platform, "--only-plat",
        "--wheel-dir", output, wheel)
    return next(output.glob("*.whl"))


def elf_files(unpacked: Path) -> list[Path]:
    return [path for path in sorted(unpacked.rglob("*")) if path.is_file() and path.read_bytes().startswith(b"\x7fELF")]


def bundle_cxx_runtime(unpacked: Path, toolchain: Path) -> None:
    """Programs find it first through their RPATH, and everything that they load then uses it."""
    libraries = unpacked / "rhea_llm/native/lib"
    for name in cxx_runtime.LIBRARIES:
        shutil.copy(toolchain / "lib" / name, libraries)
        run("x86_64-conda-linux-gnu-strip", "--strip-debug", libraries / name)
    for path in elf_files(unpacked):
        kept = [entry for entry in run("patchelf", "--print-rpath", path).strip().split(":") if entry.startswith("$ORIGIN")]
        entries = dict.fromkeys([f"$ORIGIN/{os.path.relpath(libraries, path.parent)}", *kept])
        run("patchelf", "--force-rpath", "--set-rpath", ":".join(entries), path)
        cxx_runtime.remove_newer_versions(path)


def owning_packages(libraries: list[Path], toolchain: Path) -> list[dict[str, Any]]:
    """Fails if a library belongs to no package, because its license would be unknown."""
    unowned = {"lib/" + re.sub(r"(-[0-9a-f]{8})+(?=\.)", "", library.name, count=1) for library in libraries}  # auditwheel's hash
    owners = []
    for record in sorted(toolchain.glob("conda-meta/*.json")):
        package = json.loads(record.read_bytes())
        if unowned & set(package["files"]) or package["name"] in HEADER_ONLY:
            owners.append(package)
            unowned -= set(package["files"])
    if unowned:
        sys.exit(f"these libraries are not from the toolchain: {sorted(unowned)}")
    return owners


def copy_licenses(package: dict[str, Any], toolchain: Path, folder: Path) -> None:
    """They are in the package cache, or among the package's own files."""
    cached = Path(package.get("extracted_package_dir") or package["link"]["source"], "info/licenses")
    texts = [path for path in cached.rglob("*") if path.is_file()]
    texts += [toolchain / name for name in package["files"] if name.startswith("share/licenses/")]
    if not texts:
        sys.exit(f"{package['name']} has no license in {cached}. Remove {toolchain} to download it again")
    (folder / package["name"]).mkdir(parents=True)
    for text in texts:
        shutil.copyfile(text, folder / package["name"] / text.name)


def add_licenses(unpacked: Path, toolchain: Path) -> None:
    packages = owning_packages([*(unpacked / "rhea_llm.libs").iterdir(), *map(Path, cxx_runtime.LIBRARIES)], toolchain)
    folder = next(unpacked.glob("*.dist-info")) / "licenses/third_party"
    for package in packages:
        copy_licenses(package, toolchain, folder)
    index = "".join(f"{package['name']} {package['version']} {package['build']}: {package['license']}\n" for package in packages)
    (folder / "README").write_text(INDEX_HEADER + index, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description="Bundle a wheel's libraries and their licenses.")
    for name in "wheel", "toolchain", "output_folder":
        parser.add_argument(name, type=Path)
    arguments = parser.parse_args()
    arguments.output_folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        # The first pass only copies libraries. The second, which has nothing left to copy, checks the platform and sets the tag.
        grafted = repaired(arguments.wheel, "manylinux_2_39_x86_64", scratch / "grafted", arguments.toolchain)
        run("wheel", "unpack", grafted, "--dest", scratch / "unpacked")
        unpacked = next((scratch / "unpacked").iterdir())
        bundle_cxx_runtime(unpacked, arguments.toolchain)
        add_licenses(unpacked, arguments.toolchain)
        run("wheel", "pack", unpacked, "--dest-dir", scratch)
        linux = run("wheel", "tags", "--platform-tag=linux_x86_64", "--remove", next(scratch.glob("*.whl"))).strip()
        print(shutil.copy(repaired(scratch / linux, PLATFORM, scratch / "final", arguments.toolchain), arguments.output_folder))


if __name__ == "__main__":
    main()
