"""Installs a conda-forge package on a machine without conda: conda_install.py SPEC PREFIX"""

import asyncio
import sys

import rattler


async def install(spec: str, prefix: str) -> None:
    packages = await rattler.solve(["conda-forge"], [spec], virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(packages, prefix, show_progress=False)


if __name__ == "__main__":
    asyncio.run(install(sys.argv[1], sys.argv[2]))
