"""Every header that a release installed is still installed. With RHEA_LONG=1, it checks instead that each public header
provides its declarations when it is included alone, from the installation.
"""
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

from program import BIN, ROOT, require

LIBRARY_HEADERS = ["ATen/core/Tensor.h", "filesystem", "fmt/format.h", "functional", "map", "span", "variant"]


@pytest.fixture(params=["35987b3", "ead3562", "3d9d9048", "51d3e38b", "dbd1301c", "12c692da"])
def api(request):
    return ROOT / "tests/compat" / request.param / "api"


def install_headers(prefix, tree=ROOT):
    command = ["cmake", f"-DCMAKE_INSTALL_PREFIX={prefix}", "-P", tree / "cmake/install_headers.cmake"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def installed_headers(prefix):
    result = install_headers(prefix)
    require(result.returncode == 0, result.stderr)
    return pathlib.Path(prefix, "include")


def released_headers_are_installed(folder, api):
    include = installed_headers(folder)
    missing = [name for name in (api / "installed_headers.txt").read_text().split() if not (include / "rhea" / name).exists()]
    require(not missing, f"not installed any more: {missing}. Add forwarders to compat/, or lines to cmake/public_headers.txt")


def a_listed_header_must_exist(folder):
    tree = pathlib.Path(folder, "tree")
    shutil.copytree(ROOT / "cmake", tree / "cmake")
    (tree / "cmake/public_headers.txt").write_text("# A comment\n\ncore/misspelled.h\n")
    result = install_headers(folder, tree)
    require(result.returncode != 0 and "rhea/core/misspelled.h must be in" in result.stderr, result.stderr)


def compiler_command(include):
    """Returns the command of `rhea run FILE.cpp`, with the installed headers in place of the source tree's."""
    words = shlex.split((BIN.parent / "recipe_command.txt").read_text().splitlines()[0])
    return [*(word for word in words if not word.startswith("-I")), f"-I{include}", "-O0", "-w"]


@pytest.mark.long
def each_header_provides_its_declarations(folder, api):
    command, source = compiler_command(installed_headers(folder)), api / "declarations.cpp"
    libraries = pathlib.Path(folder, "libraries.h")
    libraries.write_text("".join(f"#include <{name}>\n" for name in LIBRARY_HEADERS))
    subprocess.run([*command, "-x", "c++-header", libraries], check=True)
    text = "".join(part.read_text() for part in api.glob("*.inc"))
    sections = re.findall(r"SECTION == (\d+).*\n#include <(.+)>", text)
    require(len(sections) + text.count(".h: as in ") >= 127, f"found only {len(sections)} sections in {source}")
    failures = []
    for number, header in sections:
        arguments = ["-include", libraries, f"-DSECTION={number}", "-fsyntax-only", "-fmax-errors=3", source]
        result = subprocess.run([*command, *arguments], capture_output=True, text=True, check=False)
        if result.returncode != 0:
            failures.append(f"{header}:\n{result.stderr}")
    require(not failures, "\n".join(failures))
