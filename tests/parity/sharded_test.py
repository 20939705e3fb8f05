#!/usr/bin/env python3
"""Sharded training beside PyTorch's fully_shard: the same weights, rows and ranks, fp32.

Losses and gradient norms of clipped AdamW steps differ by at most 1e-5 of themselves: sums in another order.
"""
import os
import pathlib
import subprocess
import sys

import pytest
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save_file

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent.parent / "benchmarks"))

from pytorch_llama import Llama, shard  # noqa: E402

pytestmark = pytest.mark.scalable

LONG = os.environ.get("RHEA_LONG") == "1"
VOCAB, SEQ, ROWS, STEPS = 320, 64, 2, 20 if LONG else 5
NAMES = {"embedding": "tok_embeddings", "head": "output", ".w1": ".feed_forward.w1", ".w2": ".feed_forward.w2", ".w3": ".feed_forward.w3",
         ".wq": ".attention.wq", ".wk": ".attention.wk", ".wv": ".attention.wv", ".wo": ".attention.wo"}


def our_name(name):
    for theirs, ours in NAMES.items():
        name = name.replace(theirs + ".weight", ours + ".weight")
    return name


def make_input(path, ranks):
    torch.manual_seed(0)
    model = Llama(256, 2, 16, 768, VOCAB, SEQ)
    tokens = torch.randint(0, VOCAB, (STEPS * ranks, ROWS, SEQ + 1))
    rows = {"tokens": tokens[..., :-1].contiguous(), "labels": tokens[..., 1:].contiguous()}
    weights = {"weights." + our_name(name): parameter.detach() for name, parameter in model.named_parameters()}
    save_file(weights | rows, path, dict(flavor="debugmodel_2l", vocab_size=str(VOCAB), lr="1e-3", max_norm="1.0"))


def train(input_path, output_path):
    """One rank of the PyTorch side."""
    from parity import rotary

    given = load_file(input_path)
    rank, ranks = int(os.environ["RANK"]), int(os.environ["WORLD_SIZE"])
    model = Llama(256, 2, 16, 768, VOCAB, SEQ)
    model.load_state_dict({name: given["weights." + our_name(name)] for name, _ in model.named_parameters()}, strict=False)
    # A turned (1, 0) is (cos, sin), with the frequencies of Llama 3.1.
    turned = rotary(torch.tensor([1.0, 0.0]).repeat(1, SEQ, 1, 8), torch.arange(SEQ)[None])[0, :, 0]
    model.cos, model.sin = turned[:, 0::2].contiguous(), turned[:, 1::2].contiguous()
    shard(model, "float32")
    optimizer = torch.optim.AdamW(model.parameters(), lr=1e-3, betas=(0.9, 0.95), eps=1e-8, weight_decay=0.1)
    losses, norms = [], []
    for i in range(rank, STEPS * ranks, ranks):
        loss = F.cross_entropy(model(given["tokens"][i]).flatten(0, 1), given["labels"][i].flatten())
        loss.backward()
        norms.append(torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0).full_tensor())
        optimizer.step()
        optimizer.zero_grad()
        loss = loss.detach()
        torch.distributed.all_reduce(loss)
        losses.append(loss / ranks)
    if rank == 0:
        save_file({"losses": torch.stack(losses), "norms": torch.stack(norms)}, output_path)
    torch.distributed.destroy_process_group()
    os._exit(0)  # PyTorch's threads now and then abort the process while Python ends


def compare(runner, ranks, folder):
    given, ours, theirs = (f"{folder}/{name}-{ranks}.safetensors" for name in ("given", "ours", "theirs"))
    make_input(given, ranks)
    environment = dict(os.environ, OMP_NUM_THREADS="1")
    rhea = pathlib.Path(os.environ["RHEA_BIN"]) / "rhea"
    subprocess.run([rhea, "run", runner, "--nproc", str(ranks), given, ours], check=True, env=environment)
    subprocess.run([sys.executable, "-m", "torch.distributed.run", "--standalone", "--nproc-per-node", str(ranks), __file__, given, theirs],
                   check=True, env=environment)
    ours, theirs = load_file(ours), load_file(theirs)
    for what in ("losses", "norms"):
        error = (ours[what] / theirs[what] - 1).abs().max().item()
        print(f"{ranks} ranks, {what}: {theirs[what][0]:.4f} to {theirs[what][-1]:.4f}, at most {error:.2g} apart")
        if not error <= 1e-5:
            sys.exit(f"the {what} of {ranks} ranks differ by {error:.3g} of themselves")


@pytest.mark.parametrize("ranks", (2, 3) if LONG else (2,))
def test_fsdp_equals_that_of_pytorch(tmp_path, ranks):
    from program import BIN  # which is not on the path of PyTorch's ranks

    compare(BIN / "sharded_runner", ranks, str(tmp_path))


if __name__ == "__main__":  # a rank of PyTorch
    train(*sys.argv[1:])
