"""tools/clang_tidy.py skips only what has passed with the same inputs, and reports a finding at its own file and line."""

import json
import shutil
import subprocess
import sys

import pytest
from program import ROOT

FINDING = "inline int* nothing() { return 0; }\n"
SOURCES = {
    "code/a.h": "int a();\n",
    "code/a.cpp": '#include "code/a.h"\nint a() { return 1; }\n',
    "code/b.cpp": f"#ifdef WRONG\n{FINDING}#endif\ntypedef int Number;\n",
}


def configure(tree, flags=""):
    entry = {"file": f"{tree}/build/units/code.cpp", "command": f"c++ -I{tree} {flags} -o code.dir/code.o -c code.cpp"}
    (tree / "build/compile_commands.json").write_text(json.dumps([entry]))


@pytest.fixture
def tree(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    tree = tmp_path / "tree"
    shutil.copytree(ROOT / "tools", tree / "tools")
    (tree / ".venv").symlink_to(ROOT / ".venv")
    (tree / ".clang-tidy").write_text("Checks: -*,modernize-use-nullptr\nWarningsAsErrors: '*'\n")
    for name, text in (SOURCES | {"build/units/code.cpp": '#include "code/a.cpp"\n#include "code/b.cpp"\n'}).items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)
    configure(tree)
    assert "1 batches, 0 unchanged" in tidy(tree, status=0)
    return tree


def tidy(tree, status, files=SOURCES):
    result = subprocess.run([sys.executable, "tools/clang_tidy.py", *files], cwd=tree, capture_output=True, text=True)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout


def test_another_clone_skips_what_has_passed(tree):
    clone = tree.rename(tree.with_name("clone"))
    configure(clone)
    assert "1 unchanged" in tidy(clone, status=0)


@pytest.mark.parametrize(("name", "line"), [("code/a.h", 2), ("code/b.cpp", 5)])
def test_an_edit_is_checked_until_it_passes(tree, name, line):
    (tree / name).write_text(SOURCES[name] + FINDING)
    for _ in range(2):
        assert f"{name}:{line}:" in tidy(tree, status=1)


def test_new_flags_are_checked(tree):
    configure(tree, "-DWRONG")
    assert "code/b.cpp:2:" in tidy(tree, status=1)


def test_a_new_check_is_run(tree):
    (tree / ".clang-tidy").write_text("Checks: -*,modernize-use-using\nWarningsAsErrors: '*'\n")
    assert "code/b.cpp:4:" in tidy(tree, status=1)


def test_a_header_is_checked_once_it_is_no_longer_exempt(tree):
    (tree / "code/a.h").write_text(FINDING)
    tidy(tree, status=0, files=["code/a.cpp", "code/b.cpp"])
    assert "code/a.h:1:" in tidy(tree, status=1)
