#!/usr/bin/env python3
"""Training speed and peak memory of Rhea beside PyTorch on this machine, in one run: the table of benchmarks/README.md.

  benchmarks/training.py                         all works
  benchmarks/training.py debugmodel-fp32 134M-fp32 --rounds 3
  benchmarks/training.py --compile               PyTorch compiled instead of eager
  benchmarks/training.py 134M-fp32 --ranks 2     the model shared by 2 ranks, beside fully_shard and one process

The sides take turns (A B, B A, ...), so that a machine that grows slower or faster harms both alike; medians are shown.
A side that is not done after --limit seconds is stopped, and its speed is given as an upper bound ("<").
"""
import argparse
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
BIN = pathlib.Path(os.environ.get("RHEA_BIN", ROOT / "build" / "bin")).resolve()
# name: Rhea's family and flavor, PyTorch's model, dtype, rows, tokens a row
WORKS = {
    "debugmodel-fp32": ("llama3", "debugmodel", "debugmodel", "float32", 8, 2048),
    "debugmodel-bf16": ("llama3", "debugmodel", "debugmodel", "bfloat16", 8, 2048),
    "134M-fp32": ("llama3", "134M", "134M", "float32", 4, 1024),
    "134M-bf16": ("llama3", "134M", "134M", "bfloat16", 4, 1024),
    "gpt2-fp32": ("gpt2", "124M", "gpt2-124M", "float32", 4, 64),
    "gpt2-bf16": ("gpt2", "124M", "gpt2-124M", "bfloat16", 4, 64),
}


def run_limited(command, limit, environment):
    """(stdout, peak GiB, seconds, whether it ended in time)"""
    start = time.monotonic()
    with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as errors:
        process = subprocess.Popen([str(word) for word in command], stdout=out, stderr=errors, env=environment, start_new_session=True)
        ended, usage, status = False, None, 0
        while time.monotonic() - start < limit and not ended:
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            ended = pid != 0
            time.sleep(0.02)
        if not ended:
            os.killpg(process.pid, signal.SIGKILL)
            _, status, usage = os.wait4(process.pid, 0)
        process.returncode = status
        errors.seek(0)
        if ended and status != 0:
            sys.exit(f"{' '.join(map(str, command))} failed:\n{errors.read().decode()[-2000:]}")
        out.seek(0)
        return out.read().decode(), usage.ru_maxrss / 2**20, time.monotonic() - start, ended


class Side:
    """One program on one work: the step times and the peak memory of all its runs."""

    def __init__(self):
        self.seconds, self.peak, self.bounded, self.mfu = [], 0.0, False, []

    def add(self, seconds, peak, bounded=False):
        self.seconds += seconds
        self.peak = max(self.peak, peak)
        self.bounded |= bounded

    def tokens_per_second(self, tokens):
        return tokens / statistics.median(self.seconds)


def run_pytorch(side, work, args, environment):
    _, _, model, dtype, rows, seq = WORKS[work]
    tools = ROOT / ".venv/bin"
    launcher = [tools / "torchrun", "--standalone", "--nproc-per-node", args.ranks] if args.ranks > 1 else [tools / "python"]
    command = [*launcher, ROOT / "benchmarks/pytorch_llama.py", model, dtype, rows, seq, args.steps]
    out, peak, seconds, ended = run_limited(command + ["--compile"] * args.compile, args.limit, environment)
    if ended:
        side.add(json.loads(out)["seconds"], peak)
    else:
        side.add([seconds], peak, bounded=True)  # not even the first step was done: each takes longer


def run_rhea(side, work, args, environment, folder, ranks):
    family, flavor, _, dtype, rows, seq = WORKS[work]
    rows *= args.ranks // ranks  # one process takes the batch of all
    # Real text in a small vocabulary; the model's own has its full size, and no document is masked, as in PyTorch.
    run = pathlib.Path(tempfile.mkdtemp(dir=folder))
    command = [BIN / "rhea", "run", "pretrain", "--nproc", ranks, "parallelism.data_parallel_shard_degree=-1",
               "parallelism.data_parallel_replicate_degree=1", f"model.name={family}", f"model.flavor={flavor}", "dataset.path=/usr/share/dictd/wn.dict.dz",
               "tokenizer.vocab_size=2048", "model.document_mask=false", f"dataset.cache_folder={folder}/cache", f"training.local_batch_size={rows}", f"training.seq_len={seq}",
               f"training.steps={args.steps + 1}", f"training.mixed_precision_param={dtype}", "training.max_norm=1", "optimizer.lr=1e-4",
               "lr_scheduler.warmup_steps=0", "metrics.log_freq=1", "metrics.final_plot=false", f"job.dump_folder={run}"]
    _, peak, seconds, ended = run_limited(command, args.limit, environment)
    lines = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines()]
    steps = [rows * seq / line["tps"] for line in lines][1:]
    side.mfu += [line["mfu"] for line in lines[1:]]
    side.add(steps or [seconds], peak, bounded=not (ended or steps))


def show(work, rhea, pytorch, alone, ranks):
    _, _, _, _, rows, seq = WORKS[work]
    ours, theirs = (side.tokens_per_second(ranks * rows * seq) for side in (rhea, pytorch))
    share = 100 * statistics.median(rhea.mfu or [float("nan")])
    bound = ("<" if pytorch.bounded else "") + f"{theirs:,.0f}"
    ratio = (">" if pytorch.bounded else "") + f"{ours / theirs:.2f}"
    print(f"| {work:15} | {ours:9,.0f} | {bound:>9} | {ratio:>6} | {rhea.peak:5.2f} | {pytorch.peak:5.2f} | {share:4.0f} % |"
          + (f" {100 * ours / alone.tokens_per_second(ranks * rows * seq):4.0f} % |" if ranks > 1 else ""), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("works", nargs="*", help=", ".join(WORKS))
    parser.add_argument("--rounds", type=int, default=2, help="how often each side runs a work")
    parser.add_argument("--steps", type=int, default=4, help="timed steps of a run, after one that warms up")
    parser.add_argument("--limit", type=float, default=240, help="seconds that a run may take")
    parser.add_argument("--ranks", type=int, default=1, help="processes that share the model and the threads")
    parser.add_argument("--compile", action="store_true", help="PyTorch with torch.compile")
    args = parser.parse_args()
    for work in args.works:
        if work not in WORKS:
            parser.error(f"{work} is none of {', '.join(WORKS)}")
    environment = dict(os.environ, OMP_NUM_THREADS=os.environ.get("OMP_NUM_THREADS", str(len(os.sched_getaffinity(0)))))
    shared = dict(environment, OMP_NUM_THREADS=str(max(1, int(environment["OMP_NUM_THREADS"]) // args.ranks)))
    print(f"{environment['OMP_NUM_THREADS']} threads\n")
    title = ("compiled" if args.compile else "eager") + (" fully_shard" if args.ranks > 1 else "")
    columns = ["work           ", "Rhea tok/s", f"{title} tok/s", "ratio", "Rhea GiB", f"{title} GiB", "Rhea MFU"]
    columns += ["Rhea, share of one process's speed"] * (args.ranks > 1)
    print(f"| {' | '.join(columns)} |\n{'|---' * len(columns)}|")
    with tempfile.TemporaryDirectory(prefix="rhea-benchmark-") as folder:
        for work in args.works or WORKS:
            rhea, pytorch, alone = Side(), Side(), Side()
            for number in range(args.rounds):
                turns = [lambda: run_rhea(rhea, work, args, shared, pathlib.Path(folder), args.ranks), lambda: run_pytorch(pytorch, work, args, shared)]
                if args.ranks > 1:
                    turns.append(lambda: run_rhea(alone, work, args, environment, pathlib.Path(folder), 1))
                for turn in turns if number % 2 == 0 else reversed(turns):
                    turn()
            show(work, rhea, pytorch, alone, args.ranks)


if __name__ == "__main__":
    main()
