"""The installation has the public headers, and all that they include."""

import re
import shutil
import subprocess

from program import ROOT


def install_headers(prefix, tree=ROOT):
    command = ["cmake", f"-DCMAKE_INSTALL_PREFIX={prefix}", "-P", tree / "cmake/install_headers.cmake"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_installed_headers_include_only_installed_ones(tmp_path):
    assert install_headers(tmp_path).returncode == 0
    texts = [path.read_text() for path in [*tmp_path.rglob("*.h"), *ROOT.glob("recipes/*.cpp")]]
    included = set(re.findall(r'^#include ["<](rhea/.+)[">]', "\n".join(texts), re.MULTILINE))
    assert "rhea/recipe.h" in included
    assert [name for name in included if not (tmp_path / "include" / name).exists()] == []


def test_a_listed_header_must_exist(tmp_path):
    shutil.copytree(ROOT / "cmake", tmp_path / "tree/cmake")
    (tmp_path / "tree/cmake/public_headers.txt").write_text("# A comment\n\ncore/misspelled.h\n")
    result = install_headers(tmp_path, tmp_path / "tree")
    assert result.returncode != 0
    assert "rhea/core/misspelled.h must be in" in result.stderr
