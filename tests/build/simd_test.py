"""Which instruction sets a kernel is compiled for, on each kind of host."""

import json
import platform
import re
import shlex
import subprocess

import pytest
from program import BIN, ROOT


def definitions(folder, simd, cpu_flags):
    (folder / "cpuinfo").write_text(f"flags : {cpu_flags}\n")
    script = (ROOT / "cmake/simd.cmake").read_text().replace("/proc/cpuinfo", "cpuinfo")
    (folder / "simd.cmake").write_text(script + 'file(WRITE definitions "${simd_definitions}")')
    subprocess.run(["cmake", f"-DRHEA_SIMD={simd}", "-P", "simd.cmake"], cwd=folder, check=True)
    return [f"-D{definition}" for definition in (folder / "definitions").read_text().split()]


@pytest.mark.skipif(platform.machine() != "x86_64", reason="only x86-64 has a choice")
@pytest.mark.parametrize(
    ("simd", "cpu_flags", "expected"),
    [
        ("host", "sse4_2 avx2", {"AVX2"}),
        ("host", "sse4_2 avx2 avx512f", {"AVX2", "AVX3"}),
        ("host", "sse4_2", {"SSE4", "AVX2", "AVX3"}),
        ("all", "sse4_2 avx2", {"SSE4", "AVX2", "AVX3"}),
    ],
)
def test_instruction_sets(tmp_path, simd, cpu_flags, expected):
    entries = json.loads((BIN.parent / "compile_commands.json").read_text())
    (words,) = (shlex.split(entry["command"]) for entry in entries if entry["file"].endswith("/dropout_kernel.cpp"))
    words[words.index("-o") + 1] = tmp_path / "kernel.o"
    subprocess.run([*words, "-URHEA_OMITTED_TARGETS", *definitions(tmp_path, simd, cpu_flags)], cwd=BIN.parent, check=True)
    symbols = subprocess.check_output(["nm", "-C", tmp_path / "kernel.o"], text=True)
    assert set(re.findall(r"::N_(SSE4|AVX\d)::", symbols)) == expected
