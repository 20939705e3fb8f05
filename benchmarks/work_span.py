#!/usr/bin/env python3
"""Simulates, on one x86-64 core, an upper bound on the speedup with N cores.

Rhea splits each step for N threads, and ops/work_span_probe.cpp times the tasks. Work is the step's CPU time, span its critical
path, and the bound work / span. Inflation is the work relative to one thread's; it includes any drift of the machine's speed.
The speedup over one thread is at most bound / inflation. Waiting for the slowest task at a barrier counts, but synchronization
itself is free, and memory bandwidth, cache coherence and NUMA are ignored, so real speedups are lower. Barriers include the
end of each region. lora and peft measure one step, after one to warm up.

DATA is a JSONL file of prompt and completion, such as the Snips queries of benchmarks/README.md.
"""

import argparse
import bisect
import ctypes
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, ROOT, measure

WORKLOADS = ["lora", "eval", "first_run", "peft"]
REQUESTS = 32
QUEUE_FUNCTIONS = re.compile(r"run_(stages|tasks|ranges)|parallel_for|invoke_parallel|operator|_Function_|with_element_type")


@dataclass
class Region:
    serial: int  # nanoseconds before it
    work: int
    span: int
    tasks: int  # 0 in a region of libtorch
    barriers: int
    callers: list[int]


@dataclass
class Step:
    regions: list[Region]
    serial_after: int
    tokens: int


def read_steps(traces: list[str]) -> list[Step]:
    """Takes each time's minimum over the traces: repeated runs do the same work, and noise only adds time."""
    steps: list[Step] = []
    regions: list[Region] = []
    for lines in zip(*(trace.splitlines() for trace in traces), strict=True):
        numbers = [min(map(int, column)) for column in zip(*(line.split()[1:] for line in lines), strict=True)]
        if lines[0].startswith("region"):
            serial, work, span, tasks, barriers, *callers = numbers
            regions.append(Region(serial, work, span, tasks, barriers, callers))
        else:
            steps.append(Step(regions, *numbers))
            regions = []
    return steps


def train_with_peft(model_path: str, data: Path) -> None:
    """Runs two fp32 steps on eight examples of median length, as if they were grouped by length."""
    import torch
    from peft import LoraConfig, get_peft_model
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(model_path)
    records = [json.loads(line) for line in data.read_text().splitlines()]
    chats = [[{"role": "user", "content": r["prompt"]}, {"role": "assistant", "content": r["completion"]}] for r in records]
    examples = sorted(tokenizer(tokenizer.apply_chat_template(chats, tokenize=False))["input_ids"], key=len)
    batch = tokenizer.pad({"input_ids": examples[len(examples) // 2 :][:8]}, return_tensors="pt")
    base = AutoModelForCausalLM.from_pretrained(model_path, dtype=torch.float32)
    model = get_peft_model(base, LoraConfig(r=16, lora_alpha=32, target_modules="all-linear")).train()
    parameters = [parameter for parameter in model.parameters() if parameter.requires_grad]
    optimizer = torch.optim.AdamW(parameters, lr=2e-3, fused=True)
    end_step = ctypes.CDLL(None).work_span_end_step
    end_step()
    for _ in range(2):
        model(**batch, labels=batch["input_ids"], use_cache=False).loss.backward()
        torch.nn.utils.clip_grad_norm_(parameters, 1.0)
        optimizer.step()
        optimizer.zero_grad()
        end_step()


def command_of(workload: str, arguments: argparse.Namespace, cache: Path, output: Path) -> list[str | Path]:
    data = f"dataset.path={arguments.data}"
    training = ["validation.enable=false", "checkpoint.enable=false", f"dataset.cache_folder={cache}/tokens"]
    finetune: list[str | Path] = [RHEA, "finetune", f"model.path={arguments.model}", data, "result.answers=0", *training]
    settings = [f"job.dump_folder={output}", *arguments.set]
    if workload == "lora":
        return [*finetune, "training.steps=2", *settings]
    if workload == "first_run":
        return [RHEA, "pretrain", "--config", "llama3/first_run", "training.steps=5", *training, *settings]
    if workload == "peft":
        return [sys.executable, __file__, arguments.data, "--model", arguments.model, "--peft-worker"]
    run = cache / Path(arguments.model).name
    if not (run / "adapter").exists():
        measure([*finetune, "training.steps=1", f"job.dump_folder={run}"])
    limits = [f"eval.max_examples={REQUESTS}", "eval.max_new_tokens=8", "eval.with_base=false"]
    return [RHEA, "eval", run / "adapter", data, *limits, f"eval.output={output}"]


def record_trace(workload: str, threads: int, arguments: argparse.Namespace, cache: Path) -> str:
    with tempfile.TemporaryDirectory() as folder:
        environment = [
            f"OMP_NUM_THREADS={threads}",
            f"MKL_NUM_THREADS={threads}",
            "MKL_DYNAMIC=false",  # or libtorch lowers the thread count to the number of cores
            "OMP_WAIT_POLICY=passive",
            f"LD_PRELOAD={ROOT}/build/lib/libwork_span_probe.so",
            f"WORK_SPAN_TRACE={folder}/trace",
            *(["WORK_SPAN_CALLERS=1"] if arguments.regions else []),
        ]
        measure(["env", *environment, *command_of(workload, arguments, cache, Path(folder, "output"))])
        return Path(folder, "trace").read_text()


def select_steps(workload: str, steps: list[Step]) -> dict[str, list[Step]]:
    """Leaves out the first step, which warms up."""
    if workload != "eval":
        return {workload: steps[1:]}
    return {
        "scoring": [step for step in steps[1:] if step.tokens == steps[0].tokens],
        "decoding": [step for step in steps[1:] if REQUESTS // 2 < step.tokens <= REQUESTS],
    }


def function_names() -> list[tuple[int, str]]:
    symbols = subprocess.check_output(["nm", "-nC", ROOT / "build/lib/librhea.so"], text=True)
    found = re.findall(r"^(\w+) [tTW] .*?(\w+)[(<]", symbols, re.MULTILINE)
    return [(int(address, 16), name) for address, name in found]


def print_regions(steps: list[Step], limit: int) -> None:
    functions = function_names()
    by_caller = defaultdict(list)
    for region in (region for step in steps for region in step.regions):
        names = [functions[bisect.bisect(functions, (caller, "")) - 1][1] for caller in region.callers]
        names = [name for name in names if not QUEUE_FUNCTIONS.match(name)]
        by_caller[" < ".join((names if region.tasks else ["libtorch", *names])[:3])].append(region)
    print("    calls  tasks each  work ms  span ms  serial ms before")
    for name, regions in sorted(by_caller.items(), key=lambda item: -sum(r.span + r.serial for r in item[1]))[:limit]:
        work, span, serial = (mean_ms((getattr(r, time) for r in regions), steps) for time in ("work", "span", "serial"))
        tasks = sum(region.tasks for region in regions) / len(regions)
        print(f"{len(regions) / len(steps):9.0f} {tasks:11.0f} {work:8.1f} {span:8.2f} {serial:17.2f}  {name}")


def mean_ms(nanoseconds: Iterable[int], steps: list[Step]) -> float:
    return sum(nanoseconds) / 1e6 / len(steps)


def print_row(name: str, threads: int, steps: list[Step], work_of_one: dict[str, float]) -> None:
    if not steps:
        sys.exit(f"the run had no {name} step; DATA needs at least {REQUESTS} examples")
    regions = [region for step in steps for region in step.regions]
    serial = mean_ms([region.serial for region in regions] + [step.serial_after for step in steps], steps)
    work = serial + mean_ms((region.work for region in regions), steps)
    span = serial + mean_ms((region.span for region in regions), steps)
    if threads == 1:
        work_of_one[name] = work
    inflation = f"{work / work_of_one[name]:.2f}" if name in work_of_one else "-"
    counts = f"{len(regions) / len(steps):8.0f} {sum(region.barriers for region in regions) / len(steps):9.0f}"
    times = f"{work:8.1f} {span:8.1f} {serial:10.1f}"
    print(f"{name:10} {threads:7} {counts} {times} {inflation:>10} {work / span:6.1f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS, help="eval is scoring and decoding")
    parser.add_argument("--threads", nargs="+", type=int, default=[1, 8, 16, 64], help="the inflation needs 1 among them")
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings for lora and first_run")
    parser.add_argument("--repeats", type=int, default=1, help="each region counts with its shortest time")
    parser.add_argument("--regions", type=int, default=0, metavar="N", help="list the N callers that add most to the span")
    parser.add_argument("--cache", type=Path, help="a folder that keeps the tokens and eval's adapter for later calls")
    parser.add_argument("--peft-worker", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.peft_worker:
        train_with_peft(arguments.model, arguments.data)
        return
    measure([ROOT / "tools/build.sh", "release", "work_span_probe"])
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    print("step       threads  regions  barriers  work ms  span ms  serial ms  inflation  bound")
    work_of_one: dict[str, float] = {}
    with tempfile.TemporaryDirectory() as folder:
        cache = arguments.cache or Path(folder)
        for workload in arguments.workloads:
            for threads in sorted(arguments.threads):
                traces = [record_trace(workload, threads, arguments, cache) for _ in range(arguments.repeats)]
                for name, steps in select_steps(workload, read_steps(traces)).items():
                    print_row(name, threads, steps, work_of_one)
                    if arguments.regions and threads > 1:
                        print_regions(steps, arguments.regions)


if __name__ == "__main__":
    main()
