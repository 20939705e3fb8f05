"""The CPU task queue under the thread sanitizer, built alone with task_queue_stress.cpp."""

import os
import re
import subprocess

import pytest
from program import BIN, ROOT


@pytest.fixture(scope="module")
def stress(tmp_path_factory):
    program = tmp_path_factory.mktemp("queue") / "stress"
    headers = next(BIN.parent.glob("torch-*-include"))
    sources = [ROOT / "rhea/ops/cpu/task_queue.cpp", ROOT / "tests/build/task_queue_stress.cpp"]
    flags = ["-std=c++20", "-g1", "-fsanitize=thread", "-fopenmp", "-I", ROOT, "-isystem", headers]
    command = [os.environ.get("CXX", "c++"), *flags, *sources, "-o", program]
    built = subprocess.run(command, capture_output=True, text=True, check=False)
    if re.search("cannot find .*tsan", built.stderr):
        pytest.skip("the compiler has no thread sanitizer library")
    assert built.returncode == 0, built.stderr

    def run(*arguments):
        result = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=120, check=False)
        if "unexpected memory mapping" in result.stderr:
            pytest.skip("this compiler's thread sanitizer does not support the kernel's address randomization")
        return result

    return run


def test_the_queue_has_no_data_race(stress):
    result = stress()
    assert (result.returncode, result.stderr) == (0, "")


def test_the_sanitizer_finds_a_stage_that_does_not_wait(stress):
    assert "ThreadSanitizer: data race" in stress("race").stderr
