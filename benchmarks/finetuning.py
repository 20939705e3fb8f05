#!/usr/bin/env python3
"""Speed and peak memory of LoRA fine-tuning with Rhea beside PEFT, in one run: 134M llama, rank 8 on all linear layers, 4 x 512 tokens.

  benchmarks/finetuning.py                       all works, PEFT eager and compiled
  benchmarks/finetuning.py fp32 --no-compile

The sides take turns, so that a machine that grows slower or faster harms all alike; medians are shown.
"""
import argparse
import json
import os

from training import BIN, ROOT, Side, run_limited

ROWS, TOKENS = 4, 512
# name: {side: command}
WORKS = {
    "fp32": {"Rhea": ["float32", "float32"], "Rhea, int16 matmuls": ["int16", "float32"],
             "Rhea, Q4_1 weights": ["float32", "Q4_1"], "PEFT": "float32"},
    "bf16": {"Rhea": ["bfloat16", "bfloat16"], "Rhea, Q4_1 weights": ["bfloat16", "Q4_1"], "PEFT": "bfloat16"},
}


def command_of(numbers, steps):
    if isinstance(numbers, list):
        return [BIN / "lora_benchmark", *numbers, ROWS, TOKENS, steps]
    dtype, *compiled = numbers.split()
    return [ROOT / ".venv/bin/python", ROOT / "benchmarks/peft_llama.py", dtype, ROWS, TOKENS, steps, *compiled]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("works", nargs="*", default=list(WORKS), help=", ".join(WORKS))
    parser.add_argument("--rounds", type=int, default=2, help="how often each side runs a work")
    parser.add_argument("--steps", type=int, default=3, help="timed steps of a run, after one that warms up")
    parser.add_argument("--limit", type=float, default=300, help="seconds that a run may take")
    parser.add_argument("--no-compile", action="store_true", help="leave out PEFT with torch.compile")
    args = parser.parse_args()
    environment = dict(os.environ, OMP_NUM_THREADS=os.environ.get("OMP_NUM_THREADS", "2"))
    print(f"{environment['OMP_NUM_THREADS']} threads\n\n| work | side | tok/s | peak GiB |\n|---|---|---|---|")
    for work in args.works:
        sides = dict(WORKS[work])
        if not args.no_compile:
            sides["PEFT, compiled"] = sides["PEFT"] + " --compile"
        results = {name: Side() for name in sides}
        for number in range(args.rounds):
            for name in list(sides)[:: 1 if number % 2 == 0 else -1]:
                out, peak, seconds, ended = run_limited(command_of(sides[name], args.steps + 1), args.limit, environment)
                results[name].add(json.loads(out)["seconds"][1:] if ended else [seconds], peak, bounded=not ended)
        for name, side in results.items():
            speed = ("<" if side.bounded else "") + f"{side.tokens_per_second(ROWS * TOKENS):,.0f}"
            print(f"| {work} | {name} | {speed} | {side.peak:.2f} |", flush=True)


if __name__ == "__main__":
    main()
