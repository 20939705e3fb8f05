"""What ./run_tests.sh installs, builds and runs for its arguments, and the CPU time that it reports."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from program import ROOT

CORE = ["--core-tests", "core_tests"]
ALL = ["--tests", "all"]


def write_script(path, body):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/bash\n{body}\n")
    path.chmod(0o755)


@pytest.fixture
def run_tests(tmp_path):
    for name in ("tools/setup.sh", "tools/build.sh", "tools/lint.sh", ".venv/bin/pytest", "tests/some_test.py"):
        write_script(tmp_path / name, 'echo "called ${0##*/} $*"')
    write_script(tmp_path / ".venv/bin/python", f'exec "{sys.executable}" "$@"')
    for name in ("run_tests.sh", "tools/toolchain.sh", "tools/count_jobs.sh", "tools/cpu_time.py"):
        shutil.copy(ROOT / name, tmp_path / name)
    return lambda *arguments: subprocess.run([tmp_path / "run_tests.sh", *arguments], capture_output=True, text=True)


@pytest.mark.parametrize(
    ("arguments", "needs", "labels"),
    [
        ("", CORE, ["core"]),
        ("-x -E unit", CORE, ["core"]),
        ("-L fast -R unit", CORE, ["core"]),
        ("--full", ALL, ["core", "full", "timing"]),
        ("--label=slow", ALL, ["full", "timing"]),
        ("--long", ALL, ["core", "full", "timing", "long"]),
        ("--long -R wheel", ALL, ["", "long"]),
        ("-xk resume", ALL, [""]),
        ("-k resume", ALL, [""]),
        ("tests/some_test.py::case", ALL, [""]),
    ],
)
def test_arguments_choose_the_tiers(run_tests, arguments, needs, labels):
    result = run_tests(*arguments.split())
    assert result.returncode == 0, result.stderr
    assert sorted(re.findall(r"called (?:setup.sh|build.sh release) (\S+)", result.stdout)) == needs
    assert re.findall(r"called pytest .*--numprocesses=\d+(?: -L (\w+))?", result.stdout) == labels


def test_a_failed_tier_fails_the_command_and_hides_no_other(run_tests, tmp_path):
    write_script(tmp_path / ".venv/bin/pytest", '[[ $* != *"-L full"* ]]')
    result = run_tests("--full")
    assert result.returncode == 1
    assert "full tests: FAILED" in result.stdout and "timing tests (" in result.stdout


@pytest.mark.parametrize("status", [0, 1])
def test_clang_tidy_runs_beside_the_tests_and_its_status_counts(run_tests, tmp_path, status):
    os.mkfifo(tmp_path / "meeting")
    write_script(tmp_path / ".venv/bin/pytest", "echo a finding >meeting")
    write_script(tmp_path / "tools/lint.sh", f'[ "$1" = --tidy ] || exit 0\ncat meeting\nexit {status}')
    result = run_tests("--tidy")
    assert result.returncode == status and "a finding" in result.stdout


def test_the_cpu_time_of_an_orphan_counts_against_the_budget(run_tests, tmp_path):
    script = tmp_path / "run_tests.sh"
    script.write_text(re.sub(r"\[core\]=\d+", "[core]=0", script.read_text()))
    write_script(tmp_path / ".venv/bin/pytest", "( (ulimit -t 1; while :; do :; done) & ) | cat")
    assert "core tests (1 CPU s, OVER its budget of 0)" in run_tests().stdout


def test_another_torch_is_hidden_from_the_tests(run_tests, tmp_path, monkeypatch):
    write_script(tmp_path / "torch/libtorch_cpu.so", "")
    write_script(tmp_path / ".venv/bin/pytest", 'echo "path $LD_LIBRARY_PATH."')
    monkeypatch.setenv("LD_LIBRARY_PATH", f"/driver:{tmp_path}/torch:/other")
    assert "path /driver:/other." in run_tests().stdout


def test_the_gpu_test_runs_instead_of_the_tiers(run_tests, tmp_path):
    write_script(tmp_path / ".venv/bin/python", 'echo "called python $*"; exit 1')
    result = run_tests("--mock", "--gpu")
    expected = ["setup.sh --gpu-tests", "build.sh release gpu_tests", "python tests/gpu/acceptance.py --mock"]
    assert result.returncode == 1 and re.findall("called (.*)", result.stdout) == expected
