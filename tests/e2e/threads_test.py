"""The thread count changes no weight, and the log and the memory plan know it."""

import platform
import re

import pytest
import tiny_base
from program import rhea, small, tensors, tiny, write_texts


def with_threads(count):
    """Without MKL_DYNAMIC=false, libtorch lowers the count to the number of cores."""
    counts = {"OMP_NUM_THREADS": str(count), "MKL_NUM_THREADS": str(count)}
    return counts | {"MKL_DYNAMIC": "false", "OMP_WAIT_POLICY": "passive", "RHEA_FORK": "0"}


def assert_same_weights(folder, *command):
    """Returns the planned peak memory at 1, 2 and 64 threads."""
    if platform.machine() != "x86_64":
        pytest.skip("here the matmuls are libtorch's, whose sums may depend on the thread count")
    weights, plans = [], []
    for count in (1, 2, 64):
        run = folder / f"run-{count}"
        result = rhea(*command, "training.steps=2", "checkpoint.enable=true", f"job.dump_folder={run}", env=with_threads(count))
        log = result.stdout + result.stderr
        assert f"threads: {count} (set by OMP_NUM_THREADS)" in log
        weights.append(tensors(run / "checkpoint/step-2"))
        plans.append(float(re.search(r"([\d.]+) GiB at most", log)[1]))
    assert weights[0]
    assert [name for name in weights[0] if not weights[0][name] == weights[1][name] == weights[2][name]] == []
    return plans


def test_pretraining_with_muon_is_bitwise_equal(tmp_path):
    write_texts(tmp_path)
    settings = small(tmp_path, optimizer__name="Muon", optimizer__muon_ns_steps=1, training__seq_len=150, training__max_norm=0.1)
    plans = assert_same_weights(tmp_path, "pretrain", *settings)
    assert plans[2] > plans[1]


@pytest.mark.parametrize("precision", ["auto", *(pytest.param(name, marks=pytest.mark.long) for name in ("float32", "bfloat16"))])
def test_lora_is_bitwise_equal(tmp_path, precision):
    tiny_base.prepare(tmp_path, dim=128)
    settings = tiny_base.settings(tmp_path, f"training.mixed_precision_param={precision}", "validation.enable=false")
    assert_same_weights(tmp_path, "finetune", *settings)


def test_the_log_names_the_variable_that_decides(tmp_path):
    write_texts(tmp_path)
    result = rhea("pretrain", *tiny(tmp_path, training__steps=2), env=with_threads(2) | {"MKL_NUM_THREADS": "1"})
    assert "threads: 1 (set by MKL_NUM_THREADS" in result.stdout + result.stderr
