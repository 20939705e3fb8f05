"""The harness loses no case and no failure."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from program import ROOT

CASES = """
import os, subprocess, sys, time
import psutil, pytest

os.environ["SET_BY_IMPORT"] = "1"

def helper():
    sys.exit("failed as require() does")

def exits(folder):
    os.environ["SET_BY_CASE"] = "1"
    subprocess.Popen(["sleep", "60"])
    helper()

def inherits_nothing(folder):
    assert os.listdir(folder) == ["texts.jsonl"]
    assert not {"SET_BY_IMPORT", "SET_BY_CASE"} & os.environ.keys()
    assert not psutil.wait_procs(psutil.Process().children(), timeout=20)[1]

def test_crashes():
    os._exit(0)

@pytest.mark.timeout(0.5)
def test_hangs():
    time.sleep(60)

@pytest.mark.timing
@pytest.mark.scalable
def test_scales():
    pass

@pytest.mark.long
def test_long():
    pass

@pytest.mark.core
@pytest.mark.NAMED("unit.core")
def test_fast():
    pass
""".replace("NAMED", "named")


@pytest.fixture
def outcomes(tmp_path):
    shutil.copytree(ROOT / "tests/harness", tmp_path / "tests/harness", ignore=shutil.ignore_patterns("*_test.py"))
    (tmp_path / "tests/e2e").mkdir()
    for name in ("pytest.ini", "tests/conftest.py", "tests/e2e/program.py"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "tests/e2e/some_test.py").write_text(CASES)
    (tmp_path / "tests/harness/unprefixed_cases.txt").write_text("e2e/some_test.py::exits\ne2e/some_test.py::inherits_nothing\n")

    def run(*arguments, long="0"):
        command = [sys.executable, "-m", "pytest", "-rA", "--basetemp=tmp", *arguments]
        result = subprocess.run(command, cwd=tmp_path, env=os.environ | {"RHEA_LONG": long}, capture_output=True, text=True)
        print(result.stdout, result.stderr)
        found = {case: outcome for outcome, case in re.findall(r"^([A-Z]+) \S+::(\w+)", result.stdout, re.MULTILINE)}
        assert result.returncode == int("FAILED" in found.values())
        return found

    return run


@pytest.mark.parametrize("workers", ["0", "1"])
def test_a_failure_hides_no_other_case(outcomes, workers):
    failed = dict.fromkeys(["exits", "test_crashes", "test_hangs"], "FAILED")
    passed = dict.fromkeys(["inherits_nothing", "test_scales", "test_fast"], "PASSED")
    assert outcomes("-n", workers) == failed | passed


@pytest.mark.parametrize(
    ("arguments", "long", "expected"),
    [
        (["-L", "fast"], "0", {"test_fast"}),
        (["-R", "^unit"], "0", {"test_fast"}),
        (["-E", "e2e.some"], "0", {"test_fast"}),
        ([], "1", {"test_scales", "test_long"}),
        (["-R", "^long.e2e.some$"], "1", {"test_scales", "test_long"}),
        (["-L", "core"], "0", {"test_fast"}),
        (["-L", "timing"], "0", {"test_scales"}),
        (["-L", "full"], "0", {"exits", "inherits_nothing", "test_crashes", "test_hangs"}),
    ],
)
def test_selection(outcomes, arguments, long, expected):
    assert outcomes(*arguments, long=long).keys() == expected


def test_a_listed_case_moves_to_the_long_suite(outcomes, tmp_path):
    (tmp_path / "tests/harness/long_cases.txt").write_text("# Slow\n\ne2e/some_test.py::test_(fast|scales)\n")
    assert outcomes("-k", "fast or scales or inherits").keys() == {"inherits_nothing"}
    assert outcomes(long="1").keys() == {"test_fast", "test_scales", "test_long"}


def test_the_listed_long_cases_exist():
    listed = re.findall(r"^(\S+\.py)::(\w+)", (ROOT / "tests/harness/long_cases.txt").read_text(), re.MULTILINE)
    assert listed
    assert [name for path, name in listed if f"def {name}(" not in (ROOT / "tests" / path).read_text()] == []


def test_the_core_imports_no_other_file(outcomes, tmp_path):
    (tmp_path / "tests/e2e/new_test.py").write_text("import a_package_that_is_not_installed")
    assert outcomes("-L", "core") == {"test_fast": "PASSED"}


@pytest.mark.parametrize("addition", ["def forgotten(): pass", "def test_scales(): pass", "exits = None", "test_scales = 1"])
def test_a_case_cannot_drop_out(outcomes, tmp_path, addition):
    (tmp_path / "tests/e2e/some_test.py").write_text(CASES + addition)
    result = subprocess.run([sys.executable, "-m", "pytest", "--collect-only"], cwd=tmp_path, capture_output=True, text=True)
    assert result.returncode != 0 and "would never run" in result.stdout
