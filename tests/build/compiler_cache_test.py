"""Clones share the compiler cache, and each depends on its own files."""

import subprocess

import pytest
from program import ROOT


def compile_in(clone, compiler):
    """Returns the depfile."""
    (clone / "build").mkdir(parents=True)
    (clone / "a.h").write_text("int a();")
    (clone / "build/a.cpp").write_text('#include "a.h"')
    subprocess.run(["touch", "-d", "yesterday", "a.h", "build/a.cpp"], cwd=clone, check=True)  # ccache distrusts new files
    arguments = [f"-I{clone}", "-MD", "-MT", "a.o", "-MF", "a.d", "-o", "a.o", "-c", clone / "build/a.cpp"]
    subprocess.run(["sh", ROOT / "cmake/compile.sh", clone, "ccache", compiler, *arguments], cwd=clone / "build", check=True)
    return (clone / "build/a.d").read_text()


@pytest.mark.parametrize("first", ["first", "my first"])
def test_a_second_clone_depends_on_its_own_files(tmp_path, monkeypatch, compiler, first):
    monkeypatch.setenv("CCACHE_DIR", str(tmp_path / "cache"))
    compile_in(tmp_path / first, compiler)
    assert "first" not in compile_in(tmp_path / "second", compiler)
    assert "direct_cache_hit\t1" in subprocess.check_output(["ccache", "--print-stats"], text=True)
