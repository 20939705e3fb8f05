"""training.dtype=bfloat16 and optimizer.name=AdamW8bit: learning, resuming, batch splits, layouts and results."""

import itertools
import json
import pathlib

import numpy as np
import pytest
import safetensors
import tiny_base
from program import LONG, losses, require, rhea, small, tensors, tiny
from tiny_base import require_error

pytestmark = pytest.mark.scalable

BF16, EIGHT_BITS = "training.dtype=bfloat16", "optimizer.name=AdamW8bit"
BOTH = [BF16, EIGHT_BITS]
FSDP = "parallelism.data_parallel_shard_degree=-1"
EVERY_STEP = ["checkpoint.interval=1", "checkpoint.keep_latest_k=0"]
RUN_NUMBERS = itertools.count()
# Relative, of the loss and the gradient norm. rhea/optim/compact_adamw.cpp states the first.
BF16_TOLERANCE, FP32_TOLERANCE = 5e-3, 2e-4


def pretrain(folder, *overrides, run=None, ranks=1, model=tiny, **options):
    run = pathlib.Path(folder, run or f"run{next(RUN_NUMBERS)}")
    common = model(folder, job__dump_folder=run, training__steps=8, training__global_batch_size=8, checkpoint__enable="true")
    result = rhea("run", "pretrain", "--nproc", ranks, *common, "lr_scheduler.total_steps=8", *overrides, **options)
    return run if options.get("check", True) else result


def test_more_microbatches_than_bf16_can_sum_are_rejected(folder):
    result = pretrain(folder, BF16, "training.local_batch_size=1", "training.global_batch_size=257", check=False)
    require_error(result, "sums the gradients of 257 microbatches")


def require_close(found, expected, tolerance):
    found, expected = losses(found), losses(expected)
    require(found.keys() == expected.keys(), f"steps {list(found)} instead of {list(expected)}")
    worst = max(abs(a / b - 1) for step in found for a, b in zip(found[step][:2], expected[step][:2], strict=True))
    print(f"  loss and gradient norm differ by {worst:.1e}")
    require(worst <= tolerance, f"{found}\n{expected}")


def as_float32(tensor):
    if tensor["dtype"] == "BF16":
        return (np.frombuffer(tensor["data"], np.uint16).astype(np.uint32) << 16).view(np.float32)
    return np.frombuffer(tensor["data"], np.float32)


def weights(run, step):
    (path,) = run.glob(f"checkpoint/step-{step}/model*.safetensors")
    return {name: as_float32(tensor) for name, tensor in safetensors.deserialize(path.read_bytes())}


def weight_changes(run):
    first, last = weights(run, 1), weights(run, max(losses(run)))
    return {name: last[name] - first[name] for name in first}


def require_same_updates(found, expected):
    """Projects each tensor's change on the expected one. Stochastic rounding is unbiased, so its noise averages out."""
    found, expected = weight_changes(found), weight_changes(expected)
    ratios = {name: found[name] @ change / (change @ change) for name, change in expected.items()}
    worst = max(ratios, key=lambda name: abs(ratios[name] - 1))
    print(f"  {worst} makes {ratios[worst]:.3f} of its change")
    require(all(abs(ratio - 1) < 0.2 for ratio in ratios.values()), f"{worst} makes {ratios[worst]:.3f} of its change")


def saved_dtypes(run, section):
    index = json.loads(max(run.glob("checkpoint/step-*/index.json")).read_text())
    return {(tensor["dtype"], len(tensor["shape"]) > 1) for tensor in index[section].values()}


def each_setting_trains_and_resumes(folder):
    plain = pretrain(folder, *EVERY_STEP)
    for settings in [BF16], [EIGHT_BITS], BOTH:
        run = pretrain(folder, *settings, *EVERY_STEP)
        require_close(run, plain, 2 * BF16_TOLERANCE)
        require_same_updates(run, plain)
        require(saved_dtypes(run, "model") == {("BF16" if BF16 in settings else "F32", True), ("F32", False)}, settings)
        require((("I8", True) in saved_dtypes(run, "optimizer")) == (EIGHT_BITS in settings), settings)
        resumed = pretrain(folder, *settings, "training.steps=3")
        rhea("resume", resumed, "training.steps=8")
        require(tensors(resumed / "checkpoint/step-8") == tensors(run / "checkpoint/step-8"), f"{settings}: resumed differently")


def other_models_and_precisions_train(folder):
    models = [["model.name=gpt2"], ["model.name=qwen3_moe", "model.flavor=debugmodel"], ["model.tie_embeddings=true"]]
    for settings in *models, ["training.mixed_precision_param=bfloat16", "activation_checkpoint.mode=full"]:
        short = [*settings, "training.steps=3", *EVERY_STEP]
        run, plain = pretrain(folder, *short, *BOTH), pretrain(folder, *short)
        require_close(run, plain, 3 * BF16_TOLERANCE)
        require_same_updates(run, plain)


def batch_splits_and_layouts_agree(folder):
    whole = pretrain(folder, *BOTH, "training.global_batch_size=64", "training.local_batch_size=64")
    require_close(pretrain(folder, *BOTH, "training.global_batch_size=64", "training.local_batch_size=1"), whole, BF16_TOLERANCE)
    layouts = [[FSDP], ["parallelism.pipeline_parallel_degree=2"]]
    if LONG:
        layouts += [[], [FSDP, "training.accumulate_unsharded=true"], ["parallelism.context_parallel_degree=2"]]
    tied = "model.tie_embeddings=true"
    for settings, tolerance in (BOTH, BF16_TOLERANCE), *([([EIGHT_BITS], FP32_TOLERANCE)] if LONG else []):
        alone = pretrain(folder, *settings, tied)
        for layout in layouts:
            require_close(pretrain(folder, *settings, tied, *layout, ranks=2), alone, tolerance)


def checkpoints_reshard(folder):
    """Tensor parallelism splits the blocks' columns, and FSDP their rows."""
    run = pretrain(folder, EIGHT_BITS, "training.steps=3", "parallelism.tensor_parallel_degree=2", ranks=2, model=small)
    pretrain(folder, EIGHT_BITS, "training.steps=5", FSDP, run=run, ranks=2, model=small)
    pretrain(folder, EIGHT_BITS, run=run, model=small)
    require_close(run, pretrain(folder, EIGHT_BITS, model=small), FP32_TOLERANCE)


def a_full_finetune_saves_the_matrices_that_it_trained(folder):
    folder = tiny_base.prepare(folder)
    tiny_base.finetune(folder, "adapter.kind=none", "optimizer.lr=1e-3", f"job.dump_folder={folder}/plain")
    tiny_base.finetune(folder, "adapter.kind=none", "optimizer.lr=1e-3", *BOTH)
    require_close(folder / "run", folder / "plain", 2 * BF16_TOLERANCE)
    trained = tensors(folder / "run/checkpoint/step-4")["model:layers.0.feed_forward.w2.weight"]
    require(tensors(folder / "run/model")["model.safetensors:model.layers.0.mlp.down_proj.weight"] == trained, "other weights")
    require(tiny_base.exported(folder, folder / "run"), "no export")
    tiny_base.finetune(folder, EIGHT_BITS, f"job.dump_folder={folder}/lora")


def impossible_settings_are_rejected(folder):
    cases = {
        "needs stochastic rounding": [BF16, "optimizer.name=Muon"],
        "loss scaling needs fp32": [BF16, "training.mixed_precision_param=float16"],
    }
    for words, settings in cases.items():
        require_error(pretrain(folder, *settings, check=False), words)
    cut = pretrain(folder, EIGHT_BITS, "parallelism.tensor_parallel_degree=2", ranks=2, check=False)
    require_error(cut, "tensor parallelism that would cut")
    require_error(tiny_base.finetune(tiny_base.prepare(folder), BF16, check=False), "adapter.kind=none")


def the_memory_error_names_them(folder):
    result = rhea("validate", "--config", "llama3/1B", "training.local_batch_size=1", "--memory", 12, check=False)
    require_error(result, f"{BF16} {EIGHT_BITS}")
