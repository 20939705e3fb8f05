"""Training and inference in int8, against fp32."""

import json
import pathlib
import re

import numpy as np
import pytest
from fast_inference_test import AUTO, SCORED, evaluate, reference_logprobs, wide  # noqa: F401
from program import rhea, tensors
from safetensors.numpy import load_file
from ticket_runs import train

pytestmark = pytest.mark.usefixtures("wide")

INT8 = "training.mixed_precision_param=int8"


def adapter_of(run, *settings, **options):
    train(run, "base", "train.csv", *SCORED, *settings, **options)
    return tensors(pathlib.Path(run) / "adapter")


def first_gradient(run, *settings):
    adapter_of(run, "optimizer.name=SGD", "training.steps=1", "training.global_batch_size=2", "training.max_norm=0", *settings)
    weights = load_file(f"{run}/adapter/adapter_model.safetensors")
    return np.concatenate([weights[name].ravel() for name in sorted(weights) if "lora_B" in name])


@pytest.mark.parametrize("settings", ["", "model.quantize=q4_0", "--nproc=2 parallelism.data_parallel_shard_degree=2"])
def test_the_gradient_is_near_that_of_float32(settings):
    exact = first_gradient("exact", *settings.split())
    error, error_of_bf16 = (
        np.linalg.norm(first_gradient(name, f"training.mixed_precision_param={name}", *settings.split()) - exact)
        for name in ("int8", "bfloat16")
    )
    assert 1 < error / error_of_bf16 < 10  # a matmul errs by 1.2% in int8, five times as much as in bf16


def test_the_default_has_int8_in_backward_where_that_gains():
    flags = set(pathlib.Path("/proc/cpuinfo").read_text().split())
    exact, default = first_gradient("exact"), first_gradient("default", AUTO)
    gains = bool(flags & {"avx512_vnni", "avx_vnni"}) and "amx_bf16" not in flags
    assert ("with int8 in backward" in pathlib.Path("default/rhea.log").read_text()) == gains
    assert exact @ default > 0.999 * np.linalg.norm(exact) * np.linalg.norm(default)
    assert not gains or np.linalg.norm(default - exact) > 3e-3 * np.linalg.norm(exact)  # int16 would be closer


def test_dpo_has_no_int8_in_backward():
    pairs = [{"prompt": f"Say {i}", "chosen": f"It is {i}.", "rejected": f"It was {i}."} for i in range(8)]
    pathlib.Path("pairs.jsonl").write_text("\n".join(map(json.dumps, pairs)))
    train("run", "base", "pairs.jsonl", AUTO, "training.steps=1", "validation.enable=false", recipe="dpo")
    assert re.search(r"precision: \w+$", pathlib.Path("run/rhea.log").read_text(), re.MULTILINE)


@pytest.mark.parametrize("precision", [AUTO, INT8])
def test_without_prefix_sharing_a_split_of_the_batch_keeps_the_gradient(precision):
    settings = [precision, "training.share_prefixes=false", "eval.enable=false"]
    one, two = (first_gradient(f"by{size}", *settings, f"training.local_batch_size={size}") for size in (1, 2))
    assert np.linalg.norm(one - two) < 1e-5 * np.linalg.norm(one)


@pytest.mark.parametrize("precision", [AUTO, INT8])
def test_threads_recomputation_and_a_resume_keep_the_bits(precision):
    settings = [precision, "lr_scheduler.total_steps=4", "eval.freq=1"]
    whole = adapter_of("whole", *settings, "training.steps=4", env={"OMP_NUM_THREADS": "1"})
    for steps in (2, 4):
        parts = adapter_of(
            "parts", *settings, f"training.steps={steps}", "activation_checkpoint.mode=full", env={"OMP_NUM_THREADS": "2"}
        )
    assert parts == whole


def test_inference_is_in_int8_only_on_request():
    adapter_of("run", INT8)
    scored = reference_logprobs("run/eval")
    assert evaluate("run", "default") == evaluate("run", "int16", "eval.dtype=int16") == scored
    rounded = evaluate("run", "int8", "eval.dtype=int8")
    assert rounded == evaluate("run", "alone", "eval.dtype=int8", "eval.batch_size=1") != scored
    assert rounded == pytest.approx(scored, rel=0.05)
    predict = ["dataset.path=test.csv", "predict.dtype=int8", "--verbose", "--output"]
    assert "the precision is int8" in rhea("predict", "run", *predict, "rows.csv").stderr
    rhea("export", "run", "small.gguf", "--type", "Q8_0")
    assert "is for unquantized weights" in rhea("predict", "small.gguf", *predict, "other.csv", check=False).stderr


def test_the_logs_name_the_precision():
    adapter_of("run", INT8)
    assert "precision: int8" in pathlib.Path("run/rhea.log").read_text()
    assert "run: the precision is int16" in rhea("eval", "run", "dataset.path=test.csv").stderr


def test_the_dora_of_a_parent_is_rejected():
    adapter_of("parent", "adapter.kind=dora")
    settings = ["dataset.path=train.csv", "job.dump_folder=child", "training.seq_len=256", INT8]
    result = rhea("finetune", "model.path=parent", *settings, check=False)
    assert result.returncode == 2
    assert "no int8 matmuls" in result.stderr
