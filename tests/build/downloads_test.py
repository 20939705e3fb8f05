"""The build goes on without a library that it cannot fetch."""

import pathlib
import subprocess

import pytest
from program import ROOT

PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(probe NONE)
macro(pkg_check_modules)
endmacro()
include("{ROOT}/cmake/download.cmake")
include("{ROOT}/cmake/xlsxwriter.cmake")
get_target_property(definitions xlsxwriter::xlsxwriter INTERFACE_COMPILE_DEFINITIONS)
message("${{definitions}}")
"""


@pytest.mark.parametrize("archive", ["missing", "CMakeLists.txt"], ids=["unreachable", "other_content"])
def test_xlsxwriter_is_optional(tmp_path: pathlib.Path, archive: str) -> None:
    (tmp_path / "CMakeLists.txt").write_text(PROJECT)
    command = ["cmake", "-G", "Ninja", "-B", "build", f"-DRHEA_XLSXWRITER_URL=file://{tmp_path}/{archive}"]
    said = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stderr
    assert "CMake Warning" in said and "RHEA_WITHOUT_XLSXWRITER" in said
