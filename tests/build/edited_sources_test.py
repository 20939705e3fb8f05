"""Which files an edit recompiles, in a small project with Rhea's CMake files."""

import json
import pathlib
import re
import shutil
import subprocess

import pytest
from program import ROOT

PROJECT = f"""cmake_minimum_required(VERSION 3.25)
set(CMAKE_CXX_COMPILER_FORCED ON)
project(small CXX)
set(CMAKE_BUILD_TYPE Release)
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_MODULE_PATH "{ROOT}/cmake")
set(RHEA_PRECOMPILE OFF)
foreach(library torch::torch torch::fmt Threads::Threads)
  add_library(${{library}} INTERFACE IMPORTED)
endforeach()
include(units)
include(module)
rhea_module(unit FOLDERS rhea)
"""


def run(*command):
    return subprocess.check_output(command, text=True)


def commit(path="rhea"):
    run("git", "add", path)
    run("git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-m", "Edit")


def edit(names):
    for name in names:
        with open(f"rhea/{name}.cpp", "a") as file:
            file.write(f"int value_{name}{file.tell()} = 1;\n")


def build():
    """Returns what was compiled. The library must define each variable of the sources once."""
    compiled = re.findall(r"Building .*/(\w+)\.cpp\.o", run("ninja", "-C", "build"))
    text = "".join(path.read_text() for path in pathlib.Path("rhea").glob("*.cpp"))
    assert sorted(re.findall(r"value_\w+", run("nm", "build/librhea_unit.a"))) == sorted(re.findall(r"value_\w+", text))
    return set(compiled)


def build_after_edit(names):
    edit(names)
    return build()


def levels():
    entries = json.loads(pathlib.Path("build/compile_commands.json").read_text())
    return {pathlib.Path(entry["file"]).stem: re.findall(r" -O(\w)", entry["command"])[-1] for entry in entries}


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch, compiler):
    (tmp_path / "my clone/rhea/config").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "my clone")
    pathlib.Path("CMakeLists.txt").write_text(PROJECT)
    pathlib.Path("rhea/config/dataset_config.h").touch()
    pathlib.Path("rhea/a.cpp").write_text('#include "rhea/config/dataset_config.h"\n')
    edit("abcd")
    run("git", "init", "-q")
    commit()
    run("cmake", "-GNinja", "-B", "build", "-DRHEA_MAX_EDITED=2", f"-DCMAKE_CXX_COMPILER={compiler}")
    assert build() == {"unit"}


def test_a_second_edit_compiles_one_file_at_the_level_of_its_unit():
    assert build_after_edit("ab") == {"unit", "a", "b"}
    assert levels() == {"unit": "g", "a": "g", "b": "g"}
    configured = pathlib.Path("build/build.ninja").stat().st_mtime_ns
    assert build_after_edit("b") == {"b"}
    assert pathlib.Path("build/build.ninja").stat().st_mtime_ns == configured
    run("git", "checkout", "rhea/b.cpp")
    assert build() == {"b"}


def test_a_commit_compiles_nothing_and_a_pull_restores_the_unit():
    whole = pathlib.Path("build/units/unit.cpp").read_text()
    build_after_edit("a")
    commit()
    run("cmake", "build")
    assert build() == set()
    edit("b")
    commit()
    assert build() == {"unit"}
    assert pathlib.Path("build/units/unit.cpp").read_text() == whole


def test_many_edits_stay_in_the_unit():
    assert build_after_edit("abc") == {"unit"}
    commit("rhea/a.cpp")
    run("cmake", "build")
    assert build() == set()
    for name in "bcd":
        assert build_after_edit(name) == {"unit", name}
    assert set(levels()) == {"unit", "c", "d"}


def test_a_new_file_never_enters_the_unit():
    assert build_after_edit("e") == {"e"}
    pathlib.Path("rhea/e.cpp").unlink()
    assert build() == set()


def test_the_switches_and_a_copy_without_git():
    build_after_edit("a")
    run("cmake", "build", "-DRHEA_MAX_EDITED=0")
    assert build_after_edit("a") == {"unit"}
    shutil.rmtree(".git")
    run("cmake", "build", "-DRHEA_MAX_EDITED=2")
    assert build_after_edit("a") == {"unit"}
    run("cmake", "build", "-DRHEA_SPLIT=unit")
    assert build() == {"unit", *"abcd"} and set(levels().values()) == {"g"}
