"""Repeats numerical tests with libtorch and our kernels limited to AVX2."""

import pathlib

import pytest
from program import run_pytest

AVX2 = {"ATEN_CPU_CAPABILITY": "avx2", "MKL_ENABLE_INSTRUCTIONS": "AVX2", "ONEDNN_MAX_CPU_ISA": "AVX2"}
UNIT = "tests/unit/googletest_test.py::test_module"
MODELS = "tests/parity/models_test.py::test_steps"
TRAINING = "tests/e2e/training_test.py"


def repeated(name, tests, *marks):
    return pytest.param(tests, id=name, marks=[pytest.mark.named(f"avx2.{name}"), *marks])


@pytest.mark.skipif("avx512f" not in pathlib.Path("/proc/cpuinfo").read_text(), reason="without AVX-512, all tests run that code")
@pytest.mark.parametrize(
    "tests",
    [
        repeated("ops", [f"{UNIT}[ops]"]),
        repeated("models", [f"{MODELS}[llama_packed]"]),
        repeated("training", [f"{TRAINING}::same_bits_twice", f"{TRAINING}::two_ranks_are_one"]),
        repeated("train", [f"{UNIT}[train]"], pytest.mark.long),
        repeated("models", [MODELS], pytest.mark.long),
        repeated("training", [f"{TRAINING}::memory_does_not_grow_with_microbatches"], pytest.mark.long),
    ],
)
def test_with_avx2(tests):
    run_pytest(*tests, RHEA_LONG="0", **AVX2)
