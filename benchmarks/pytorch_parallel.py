#!/usr/bin/env python3
"""The baseline for tensor and pipeline parallelism: a Llama on PyTorch's parallelize_module or Schedule1F1B, over Gloo.

Run it under torchrun. Rank 0 prints the step times as JSON. tests/parity/tensor_parallel_test.py uses it as an oracle.
"""

import argparse
import json
import time
from collections.abc import Callable
from dataclasses import dataclass

import torch
import torch.distributed as dist
import torch.nn.functional as F  # noqa: N812
from torch import Tensor, nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.pipelining import PipelineStage, Schedule1F1B
from torch.distributed.tensor import DTensor, Replicate, Shard
from torch.distributed.tensor import parallel as tp


@dataclass
class Shape:
    dim: int
    layers: int
    heads: int
    hidden: int
    vocab: int


SHAPES = {"debugmodel": Shape(256, 6, 16, 768, 2048), "134M": Shape(768, 12, 12, 2048, 32000)}
Step = Callable[[Tensor], Tensor]  # computes the gradients of tokens [microbatches, rows, seq + 1] and returns the loss


def rope_frequencies(head_dim: int) -> Tensor:
    return 500000.0 ** (-torch.arange(0, head_dim, 2, dtype=torch.float64) / head_dim)


def rotate(x: Tensor, angles: Tensor) -> Tensor:
    cos, sin, even, odd = angles.cos(), angles.sin(), x[..., 0::2], x[..., 1::2]
    return torch.stack((even * cos - odd * sin, even * sin + odd * cos), -1).flatten(-2)


class Attention(nn.Module):  # type: ignore[misc]
    def __init__(self, dim: int, angles: Tensor) -> None:
        super().__init__()
        self.angles = angles
        self.wq, self.wk, self.wv, self.wo = (nn.Linear(dim, dim, bias=False) for _ in range(4))

    def forward(self, x: Tensor) -> Tensor:
        q, k, v = (w(x).unflatten(-1, (-1, 2 * self.angles.size(1))).transpose(1, 2) for w in (self.wq, self.wk, self.wv))
        mixed = F.scaled_dot_product_attention(rotate(q, self.angles), rotate(k, self.angles), v, is_causal=True)
        return self.wo(mixed.transpose(1, 2).flatten(2))


class FeedForward(nn.Module):  # type: ignore[misc]
    def __init__(self, dim: int, hidden: int) -> None:
        super().__init__()
        self.w1, self.w3 = nn.Linear(dim, hidden, bias=False), nn.Linear(dim, hidden, bias=False)
        self.w2 = nn.Linear(hidden, dim, bias=False)

    def forward(self, x: Tensor) -> Tensor:
        return self.w2(F.silu(self.w1(x)) * self.w3(x))


class Layer(nn.Module):  # type: ignore[misc]
    def __init__(self, shape: Shape, angles: Tensor) -> None:
        super().__init__()
        self.attention_norm, self.ffn_norm = nn.RMSNorm(shape.dim, 1e-5), nn.RMSNorm(shape.dim, 1e-5)
        self.attention, self.feed_forward = Attention(shape.dim, angles), FeedForward(shape.dim, shape.hidden)

    def forward(self, x: Tensor) -> Tensor:
        x = x + self.attention(self.attention_norm(x))
        return x + self.feed_forward(self.ffn_norm(x))


class Llama(nn.Module):  # type: ignore[misc]
    """Parameters have Rhea's and torchtitan's names. `layers` selects a pipeline stage."""

    def __init__(self, shape: Shape, seq: int, frequencies: Tensor, layers: range) -> None:
        super().__init__()
        angles = torch.outer(torch.arange(seq), frequencies).float()
        is_last = layers.stop == shape.layers
        self.tok_embeddings = nn.Embedding(shape.vocab, shape.dim) if layers.start == 0 else nn.Identity()
        self.layers = nn.ModuleList(Layer(shape, angles) for _ in layers)
        self.norm = nn.RMSNorm(shape.dim, 1e-5) if is_last else nn.Identity()
        self.output = nn.Linear(shape.dim, shape.vocab, bias=False) if is_last else nn.Identity()

    def forward(self, x: Tensor) -> Tensor:
        x = self.tok_embeddings(x)
        for layer in self.layers:
            x = layer(x)
        return self.output(self.norm(x))


def tensor_parallel(model: Llama) -> Step:
    """Applies tensor, sequence and loss parallelism."""
    plan: dict[str, tp.ParallelStyle] = {
        "tok_embeddings": tp.RowwiseParallel(input_layouts=Replicate(), output_layouts=Shard(1)),
        "norm": tp.SequenceParallel(),
        "output": tp.ColwiseParallel(input_layouts=Shard(1), output_layouts=Shard(-1), use_local_output=False),
    }
    for block, norm, inputs, output in (("attention", "attention_norm", "qkv", "o"), ("feed_forward", "ffn_norm", "13", "2")):
        plan[f"layers.*.{norm}"] = tp.SequenceParallel()
        plan[f"layers.*.{block}"] = tp.PrepareModuleInput(input_layouts=(Shard(1),), desired_input_layouts=(Replicate(),))
        plan |= {f"layers.*.{block}.w{name}": tp.ColwiseParallel() for name in inputs}
        plan[f"layers.*.{block}.w{output}"] = tp.RowwiseParallel(output_layouts=Shard(1))
    tp.parallelize_module(model, init_device_mesh("cpu", (dist.get_world_size(),)), plan)

    def step(tokens: Tensor) -> Tensor:
        total = torch.zeros(())
        for rows in tokens:
            with tp.loss_parallel():
                loss = F.cross_entropy(model(rows[:, :-1]).flatten(0, 1), rows[:, 1:].flatten()) / len(tokens)
                loss.backward()
            total += local(loss.detach())
        return total

    return step


def pipeline_parallel(model: Llama, microbatches: int) -> Step:
    stage = PipelineStage(model, dist.get_rank(), dist.get_world_size(), torch.device("cpu"))
    schedule = Schedule1F1B(stage, microbatches, lambda logits, labels: F.cross_entropy(logits.flatten(0, 1), labels.flatten()))

    def step(tokens: Tensor) -> Tensor:
        rows, losses = tokens.flatten(0, 1), list[Tensor]()
        inputs = [rows[:, :-1].contiguous()] if stage.is_first else []
        schedule.step(*inputs, target=rows[:, 1:].contiguous() if stage.is_last else None, losses=losses, return_outputs=False)
        return torch.stack(losses).mean() if losses else torch.zeros(())

    return step


def local(tensor: Tensor) -> Tensor:
    return tensor.full_tensor() if isinstance(tensor, DTensor) else tensor


def clip(model: nn.Module, max_norm: float, is_pipelined: bool) -> float:
    norm = local(nn.utils.get_total_norm([p.grad for p in model.parameters() if p.grad is not None]))
    if is_pipelined:
        dist.all_reduce(norm.square_())
        norm.sqrt_()
    nn.utils.clip_grads_with_norm_(model.parameters(), max_norm, norm)
    return float(norm)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=["tensor", "pipeline"])
    parser.add_argument("model", choices=SHAPES)
    for name in ("microbatches", "rows", "seq", "steps", "first_stage_layers"):
        parser.add_argument(name, type=int)
    args = parser.parse_args()
    dist.init_process_group("gloo")
    torch.manual_seed(0)
    shape, is_pipelined, cut = SHAPES[args.model], args.kind == "pipeline", args.first_stage_layers
    layers = (range(cut), range(cut, shape.layers))[dist.get_rank()] if is_pipelined else range(shape.layers)
    model = Llama(shape, args.seq, rope_frequencies(shape.dim // shape.heads), layers)
    step = pipeline_parallel(model, args.microbatches) if is_pipelined else tensor_parallel(model)
    optimizer = torch.optim.AdamW(model.parameters(), lr=1e-4, betas=(0.9, 0.95), weight_decay=0.1, fused=True)
    seconds = []
    for _ in range(args.steps + 1):  # the first warms up
        tokens = torch.randint(0, shape.vocab, (args.microbatches, args.rows, args.seq + 1))
        start = time.monotonic()
        step(tokens)
        clip(model, 1.0, is_pipelined)
        optimizer.step()
        optimizer.zero_grad()
        seconds.append(time.monotonic() - start)
    if dist.get_rank() == 0:
        print(json.dumps({"seconds": seconds[1:]}))
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
