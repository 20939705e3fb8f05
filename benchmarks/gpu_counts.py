#!/usr/bin/env python3
"""Counts kernel launches, bytes, synchronizations and memory on the null CUDA runtime, beside transformers. Needs no GPU."""

import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/null_cuda"))
import workloads  # noqa: E402


def print_pair(label: str, ours: float, theirs: float, digits: int) -> None:
    print(f"  {label:<24}{ours:>10,.{digits}f}{theirs:>14,.{digits}f}{ours / theirs:>8.2f}", flush=True)


def compare_training(folder: str, name: str, kind: str, recomputes: bool) -> None:
    ours, theirs = workloads.compared_steps(folder, name, kind, recomputes)
    our_step, their_step = ours.training_step(), theirs.training_step()
    title = f"{name} {kind}{', recomputed' if recomputes else ''}"
    print(f"{title:<26}{'Rhea':>10}{'transformers':>14}{'ratio':>8}")
    print_pair("launches", our_step.launches, their_step.launches, 0)
    print_pair("GB outside matmuls", our_step.other_bytes() / 1e9, their_step.other_bytes() / 1e9, 1)
    for peak in "allocated", "reserved":
        print_pair(f"GiB {peak}", ours.peak(peak) / 2**30, theirs.peak(peak) / 2**30, 2)
    largest = our_step.other_bytes_by_op().most_common(6)
    print("  Rhea's GB by op: " + ", ".join(f"{op} {size / 1e9:.1f}" for op, size in largest))


def compare_options(folder: str, name: str, *common: str) -> None:
    def cost(*overrides: str) -> float:
        (run,) = workloads.first_steps(folder, workloads.finetuning(folder, name, *common, *overrides))
        return float(run.counts().training_step().modelled_cost())

    plain = cost()
    for option in "model.quantize=q4_0", "adapter.dropout=0.05":
        print(f"{name} lora, {option}: {cost(option) / plain - 1:+.0%} in the cost model", flush=True)


def count_decoding(folder: str, name: str) -> None:
    generated = workloads.generation(folder, workloads.model(name)).finish().counts()
    steps = [generated.forward_passes(workloads.layers_of(name))[-1], *workloads.decode_steps(folder, name)]
    for label, step in zip(["generate", "serve, 1 request", "serve, 32 requests"], steps, strict=True):
        moved = f"{step.all_bytes() / 1e9:.1f} GB ({step.all_bytes() / workloads.weight_bytes(name):.2f} of the weights)"
        print(f"{name} decode step, {label}: {step.launches:,} launches, {step.synchronizations} synchronizations, {moved}")
    step, least = workloads.long_decode_step(folder, name, requests=32)
    moved = f"{step.all_bytes() / 1e9:.1f} GB ({step.all_bytes() / least:.2f} of the weights and cache)"
    print(f"{name} decode step, 32 requests of {workloads.LONG_CONTEXT:,} tokens: {step.launches:,} launches, {moved}")


def compare_optimizers(folder: str) -> None:
    for kind in "none", "lora":
        for label, step in zip(["AdamW", "AdamW8bit"], workloads.steps_by_optimizer(folder, kind), strict=True):
            print(f"1B, adapter.kind={kind}, {label}: {step.launches:,} launches, {step.all_bytes() / 1e9:.1f} GB", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        compare_training(folder, "1B", "lora", recomputes=False)
        compare_training(folder, "8B", "lora", recomputes=True)
        compare_training(folder, "1B", "full", recomputes=False)
        compare_optimizers(folder)
        count_decoding(folder, "8B")
        compare_options(folder, "1B")
        compare_options(folder, "8B", "activation_checkpoint.mode=full")


if __name__ == "__main__":
    main()
