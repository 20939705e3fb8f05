"""The folders of other trainers load as the model that they hold, or are rejected by name."""

import json
import pathlib

import numpy as np
import pytest
from program import rhea
from safetensors.numpy import load_file, save_file
from tiny_base import DIM, exported, finetune, make_base, prepare, require_error, same_weights

LAYER = "model.layers.0.self_attn.q_proj"


def model_with_adapter(root: pathlib.Path, seed: int, **config: object) -> pathlib.Path:
    """With seed 0, the weights are those of the base."""
    folder = make_base(prepare(root) / "epoch_0", seed=seed)
    shapes = {"A": (2, DIM), "B": (DIM, 2)}
    tensors = {f"base_model.model.{LAYER}.lora_{name}.weight": np.full(shape, 0.1, "f") for name, shape in shapes.items()}
    save_file(tensors, folder / "adapter_model.safetensors")
    usual = {"r": 2, "lora_alpha": 2, "target_modules": [LAYER], "peft_type": "LORA", "base_model_name_or_path": f"{root}/base"}
    (folder / "adapter_config.json").write_text(json.dumps(usual | config))
    return folder


@pytest.mark.parametrize("config", [{}, {"base_model_name_or_path": None}], ids=["base", "no_base"])
def test_a_torchtune_folder_is_its_merged_weights(tmp_path: pathlib.Path, config: dict[str, object]) -> None:
    folder = model_with_adapter(tmp_path, seed=1, **config)
    finetune(tmp_path, f"model.path={folder}", "optimizer.lr=1e-30")
    for model in folder, tmp_path / "run/adapter", tmp_path / "run/checkpoint/step-2":
        assert same_weights(exported(tmp_path, model), load_file(folder / "model.safetensors"))


def test_an_adapter_beside_its_own_base_is_ambiguous(tmp_path: pathlib.Path) -> None:
    folder = model_with_adapter(tmp_path, seed=0)
    require_error(rhea("export", folder, tmp_path / "out", check=False), "both an adapter and full weights")
    (folder / "config.json").unlink()
    name = f"{LAYER}.weight"
    assert np.allclose(exported(tmp_path, folder)[name], load_file(folder / "model.safetensors")[name] + 0.02, atol=1e-6)


def test_a_run_that_began_with_the_adapter_keeps_it(tmp_path: pathlib.Path) -> None:
    folder = model_with_adapter(tmp_path, seed=1, task_type="CAUSAL_LM")
    (folder / "config.json").unlink()
    finetune(tmp_path, f"model.path={folder}")
    model_with_adapter(tmp_path, seed=1)
    assert "after step 4" in rhea("resume", tmp_path / "run", "training.steps=5").stderr


def test_unread_formats_are_named(tmp_path: pathlib.Path) -> None:
    step = tmp_path / "titan/checkpoint/step-5"
    step.mkdir(parents=True)
    (step / "__0_0.distcp").touch()
    (tmp_path / "adapter_config.json").write_text('{"lora_parameters": {}}')
    for model, words in (tmp_path / "titan", "(DCP)"), (step, "(DCP)"), (tmp_path, "mlx_lm.fuse"):
        require_error(rhea("chat", model, check=False, input=""), words)
