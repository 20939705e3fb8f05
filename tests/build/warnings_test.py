"""The build has no compiler warnings. cmake/compile.sh keeps them beside each object."""

import json
import pathlib
import shlex
import subprocess

import pytest
from program import BIN, ROOT


def test_the_build_has_no_warnings():
    commands = [shlex.split(entry["command"]) for entry in json.loads((BIN.parent / "compile_commands.json").read_text())]
    logs = [pathlib.Path(BIN.parent, words[words.index("-o") + 1] + ".warnings") for words in commands]
    texts = [log.read_text() for log in logs if log.exists()]
    assert texts, "the build kept no compiler output"
    print(*filter(None, texts))
    assert not any("warning:" in text for text in texts)


@pytest.mark.parametrize("launcher", [[], ["ccache"]], ids=["plain", "ccache"])
def test_a_warning_is_kept_until_it_is_fixed(tmp_path, monkeypatch, compiler, launcher):
    monkeypatch.setenv("CCACHE_DIR", str(tmp_path / "cache"))
    command = ["sh", ROOT / "cmake/compile.sh", tmp_path, *launcher, compiler, "-Wall", "-MD", "-o", "a.o", "-c", "a.cpp"]

    def compile_body(body):
        (tmp_path / "a.cpp").write_text(f"void f() {{ {body} }}")
        result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert result.stderr == (tmp_path / "a.o.warnings").read_text()
        return result.returncode, "warning:" in result.stderr

    assert compile_body("int unused;") == (0, True)
    assert compile_body("") == (0, False)
    assert compile_body("int unused;") == (0, True)
    assert compile_body("no such code") == (1, False)
