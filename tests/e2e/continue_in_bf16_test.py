"""An fp32 full fine-tune of a bf16 base keeps its updates when it continues with training.dtype=bfloat16."""

import shutil

import numpy as np
import pytest
from program import rhea, tensors
from safetensors.numpy import load_file, save_file
from tiny_base import finetune, prepare

FULL = ["adapter.kind=none", "result.dtype=float32", "eval.enable=false", "training.global_batch_size=2"]


def matrices(model):
    return np.concatenate([x.ravel() for _, x in sorted(load_file(model / "model.safetensors").items()) if x.ndim == 2])


@pytest.fixture
def tuned(tmp_path):
    path = prepare(tmp_path) / "base/model.safetensors"
    save_file({name: (x.view(np.uint32) & 0xFFFF0000).view(np.float32) for name, x in load_file(path).items()}, path)
    finetune(tmp_path, *FULL, "optimizer.lr=2e-5")
    return tmp_path


def continue_run(folder, resumes, ranks):
    """Trains on at a rate that changes nothing."""
    run = folder / f"ranks-{ranks}"
    settings = ["training.dtype=bfloat16", "optimizer.lr=1e-20", "training.steps=5"]
    settings += [f"--nproc={ranks}", f"parallelism.data_parallel_shard_degree={ranks}"]
    if resumes:
        rhea("resume", shutil.copytree(folder / "run", run), *settings)
    else:
        finetune(folder, *FULL, f"job.dump_folder={run}", f"model.path={folder}/run", *settings)
    return run / "model"


@pytest.mark.parametrize("resumes", [True, False], ids=["checkpoint", "model_path"])
def test_updates_survive_in_any_sharding(tuned, resumes):
    base = matrices(tuned / "base")
    update = matrices(tuned / "run/model") - base
    continued = continue_run(tuned, resumes, ranks=1)
    kept = (matrices(continued) - base) @ update / (update @ update)
    assert kept == pytest.approx(1, abs=0.15)  # the noise of 23,000 roundings is about 0.03
    assert tensors(continue_run(tuned, resumes, ranks=2)) == tensors(continued)
