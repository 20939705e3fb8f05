"""`rhea export` writes the weights that a Module's run ends with, from every layout, as one safetensors file."""

import pathlib

import pytest
import torch
from indexed_test import FSDP, restored_weights, train
from program import rhea
from replica_job import lighthouse_for
from safetensors.torch import load_file
from tiny_base import require_error

SAVES = {"FINAL_WEIGHTS": "final.safetensors"}
WORSENS = "test.wrong_from=30"


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def exported(run, *options):
    pathlib.Path("module.safetensors").unlink(missing_ok=True)
    rhea("export", run, "module.safetensors", *options)
    return load_file("module.safetensors")


def is_final(weights, dtype=torch.float32):
    final = load_file("final.safetensors")
    shapes = {name: (tensor.shape, tensor.dtype) for name, tensor in weights.items()}
    assert shapes == {"first.weight": ((4, 4), dtype), "second.weight": ((4, 4), dtype)}
    return all(torch.equal(weights[name], tensor.to(dtype)) for name, tensor in final.items())


@pytest.mark.parametrize("layout", [[], ["--nproc=2"], FSDP], ids=["alone", "ddp", "fsdp"])
def test_it_has_the_best_weights(layout):
    assert restored_weights(train(*layout, WORSENS, env=SAVES))
    assert is_final(exported("run"))


def test_it_has_the_last_weights_without_validation():
    train(WORSENS, "validation.share=0", "checkpoint.folder=saved", env=SAVES)
    assert is_final(exported("run"))


def test_it_has_the_best_weights_of_any_replica():
    with lighthouse_for(1) as job:
        train(*job, WORSENS, "fault_tolerance.replica_id=1", env={"AS_REPLICA": "1"})
        last = train(*job, WORSENS, "fault_tolerance.replica_id=0", "training.steps=80", env=SAVES | {"AS_REPLICA": "1"})
    assert "replica-1/best" in restored_weights(last)
    assert is_final(exported("run")) and is_final(exported("run/replica-0/"))


def test_options_and_their_wrong_use():
    train(WORSENS, env=SAVES)
    assert is_final(exported("run", "--type", "BF16"), torch.bfloat16)
    assert not is_final(exported("run/checkpoint/step-60"))
    for words, *arguments in (
        ("NAME.safetensors", "new.gguf"),
        ("NAME.safetensors", "new/"),
        ("cannot be quantized", "new.safetensors", "--type=Q8_0"),
        ("--calibration is for", "new.safetensors", "--calibration=none"),
        ("--no-eval is for", "new.safetensors", "--no-eval"),
        ("exists already", "module.safetensors"),
    ):
        require_error(rhea("export", "run", *arguments, check=False), words)
    (weights,) = pathlib.Path("run/best").glob("*/model*.safetensors")
    weights.write_bytes(weights.read_bytes()[:-4] + bytes(4))
    require_error(rhea("export", "run", "new.safetensors", check=False), "corrupt")
    assert not list(pathlib.Path().glob("new*"))


def test_weights_that_do_not_fit_the_type_are_rejected():
    train("optimizer.lr=1e6", "training.steps=1")
    require_error(rhea("export", "run", "new.safetensors", "--type=F16", check=False), "too large for F16")
