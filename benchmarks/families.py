#!/usr/bin/env python3
"""Speed and peak memory of LoRA fine-tuning with Rhea and PEFT, for models with recurrent layers or experts.

Random weights, rank 8 on all linear layers (with experts: on attention), the loss on every token. The sides take turns.
"""

import argparse
import json
import statistics
import tempfile
from pathlib import Path

from measure import ROOT, measure

CONFIGS: dict[str, dict[str, object]] = {
    "LFM2-350M": {
        "model_type": "lfm2",
        "hidden_size": 1024,
        "intermediate_size": 6656,
        "num_hidden_layers": 16,
        "num_attention_heads": 16,
        "full_attn_idxs": [2, 5, 8, 10, 12, 14],
    },
    "Qwen3.5-0.8B": {
        "model_type": "qwen3_5_text",
        "hidden_size": 1024,
        "intermediate_size": 3584,
        "num_hidden_layers": 24,
        "num_attention_heads": 8,
        "num_key_value_heads": 2,
        "linear_num_value_heads": 16,
        "tie_word_embeddings": True,
    },
    "MoE-380M": {
        "model_type": "qwen3_moe",
        "vocab_size": 32000,
        "hidden_size": 768,
        "moe_intermediate_size": 512,
        "num_hidden_layers": 8,
        "num_attention_heads": 12,
        "num_experts": 32,
        "num_experts_per_tok": 4,
    },
}


def run(command: list[str | Path], tokens: int, clock: str) -> tuple[float, float]:
    """Returns tokens per second and the peak GiB. The first step warms up."""
    result = measure(command)
    seconds = json.loads(result.output.splitlines()[-1])[clock][1:]
    return tokens / statistics.median(seconds), result.peak_gib


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="*", default=list(CONFIGS), help=", ".join(CONFIGS))
    parser.add_argument("--dtype", choices=["bfloat16", "float32"], default="bfloat16")
    parser.add_argument("--rows", type=int, default=1)
    parser.add_argument("--tokens", type=int, default=512, help="of each row")
    parser.add_argument("--steps", type=int, default=2, help="timed steps, after one that warms up")
    parser.add_argument("--cpu-time", action="store_true", help="for a busy machine, with OMP_NUM_THREADS=1")
    args = parser.parse_args()
    tokens, clock = args.rows * args.tokens, "cpu_seconds" if args.cpu_time else "seconds"
    sizes = [str(args.rows), str(args.tokens), str(args.steps + 1)]
    print("| model | Rhea tok/s | PEFT tok/s | speedup | Rhea GiB | PEFT GiB |\n|---|---|---|---|---|---|")
    for name in args.models:
        with tempfile.TemporaryDirectory() as folder:
            config = Path(folder) / "config.json"
            config.write_text(json.dumps(CONFIGS[name]))
            ours, our_peak = run([ROOT / "build/bin/lora_benchmark", args.dtype, args.dtype, *sizes, config], tokens, clock)
            peft: list[str | Path] = [ROOT / ".venv/bin/python", ROOT / "benchmarks/peft_llama.py", args.dtype, *sizes]
            theirs, their_peak = run([*peft, "--config", config], tokens, clock)
        print(f"| {name} | {ours:,.0f} | {theirs:,.0f} | {ours / theirs:.1f} | {our_peak:.2f} | {their_peak:.2f} |", flush=True)


if __name__ == "__main__":
    main()
