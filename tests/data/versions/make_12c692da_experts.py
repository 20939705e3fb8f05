#!/usr/bin/env python3
"""Writes 12c692da/experts.tar.xz: a QLoRA run of a mixture of experts, whose experts that release did not quantize.

RHEA_BIN=RELEASE/build/bin make_12c692da_experts.py
"""

import json
import pathlib

import make_fixtures as shared
import numpy as np
from safetensors.numpy import load_file, save_file
from versions_3d9d9048_test import read_json
from versions_test import Workspace

DIM, EXPERTS = 32, 2


def write_mixtral(folder: pathlib.Path, texts: pathlib.Path) -> None:
    shared.write_base(folder, texts, dim=DIM)
    shapes = {f"experts.{expert}.w{index}": (DIM, DIM) for expert in range(EXPERTS) for index in (1, 2, 3)} | {
        "gate": (EXPERTS, DIM)
    }
    random = np.random.default_rng(1)
    weights = {name: weight for name, weight in load_file(folder / "model.safetensors").items() if ".mlp." not in name}
    for name, shape in shapes.items():
        weights[f"model.layers.0.block_sparse_moe.{name}.weight"] = random.normal(0, 0.3, shape).astype(np.float32)
    save_file(weights, folder / "model.safetensors")
    mixture = {"model_type": "mixtral", "num_local_experts": EXPERTS, "num_experts_per_tok": 2, "num_key_value_heads": 2}
    (folder / "config.json").write_text(json.dumps(read_json(folder / "config.json") | mixture))


def train(workspace: Workspace) -> list[str]:
    write_mixtral(workspace.folder / "mixtral", workspace.folder / "texts.jsonl")
    settings = ["model.path=mixtral", "model.quantize=q4_0", "adapter.rank=2", "result.answers=0", "job.dump_folder=qlora"]
    workspace.rhea("finetune", *shared.FINETUNE, *settings)
    return ["qlora"]


if __name__ == "__main__":
    shared.main("12c692da", train, shared.finish, "experts.tar.xz")
