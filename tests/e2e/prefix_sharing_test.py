"""Fine-tuning with and without training.share_prefixes gives the same losses and updates."""

import json
import pathlib

import numpy as np
from program import metrics, require, tensors
from tiny_base import finetune, make_base

FSDP = ["--nproc", "2", "parallelism.data_parallel_shard_degree=2"]


def write_conversations(path):
    """A common system prompt, one or two turns, and duplicates."""
    chats = []
    for i in range(30):
        turns = [
            ("system", "Answer every question in one word."),
            ("user", f"Is {i % 11} odd?"),
            ("assistant", "Yes" if i % 11 % 2 else "No"),
        ]
        turns += [("user", "Sure?"), ("assistant", "Quite")] if i % 3 == 0 else []
        chats.append(json.dumps({"messages": [{"role": role, "content": content} for role, content in turns]}))
    pathlib.Path(path).write_text("\n".join(chats))


def train(folder, name, *extra):
    """With plain SGD, the checkpoint is the sum of the gradients."""
    finetune(
        folder,
        "training.seq_len=256",
        "training.local_batch_size=2",
        "optimizer.name=SGD",
        "optimizer.lr=0.1",
        "eval.enable=false",
        f"job.dump_folder={folder}/{name}",
        *extra,
    )
    steps = [line for line in metrics(f"{folder}/{name}") if "loss" in line]
    weights = {
        key: np.frombuffer(data, np.float32)
        for key, data in tensors(f"{folder}/{name}/checkpoint/step-4").items()
        if key.startswith("model")
    }
    return np.array([[line["loss"], line["grad_norm"]] for line in steps]), weights


def sharing_is_exact(folder):
    base = make_base(f"{folder}/base")
    config = json.loads((base / "config.json").read_text())
    config |= {"model_type": "mistral", "architectures": ["MistralForCausalLM"], "sliding_window": 48, "num_key_value_heads": 2}
    (base / "config.json").write_text(json.dumps(config))
    write_conversations(f"{folder}/chats.jsonl")
    cases = {
        "lora": [],
        "recomputed": ["activation_checkpoint.mode=full", "training.global_batch_size=4"],
        "sharded": [*FSDP, "activation_checkpoint.mode=full"],
        "sharded_full": [*FSDP, "adapter.kind=none"],
        "dropout": ["adapter.dropout=0.2", "validation.enable=false"],
    }
    for name, extra in cases.items():
        (losses, weights), (plain_losses, plain) = (
            train(folder, name, *extra),
            train(folder, f"{name}_off", *extra, "training.share_prefixes=false"),
        )
        require(np.allclose(losses, plain_losses, rtol=1e-5, atol=0), f"{name}: {losses} and {plain_losses}")
        errors = [np.linalg.norm(weights[key] - plain[key]) / np.linalg.norm(plain[key]) for key in plain]
        require(max(errors) < 1e-5, f"{name}: the weights differ by {max(errors)}")
        require((max(errors) == 0) == (name == "dropout"), f"{name}: sharing must apply exactly when there is no dropout")
