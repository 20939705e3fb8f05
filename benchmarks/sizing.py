"""Rewrites the tables of docs/performance.md. Memory is the plan of `rhea validate`, and time comes from benchmarks/README.md.

It trains and downloads nothing: a mock hub on loopback serves each model's shape.
"""

import argparse
import contextlib
import functools
import json
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from measure import RHEA, ROOT, measure

sys.path.insert(0, str(ROOT / "tests/parity"))
from hub_server import Hub, Repository  # noqa: E402

PAGE = ROOT / "docs/performance.md"
METHODS = {
    "QLoRA": ["finetune/llama3.1_8b_lora", "model.quantize=q4_0"],
    "LoRA": ["finetune/llama3.1_8b_lora"],
    "full, six bytes": ["finetune/llama3.1_8b_full", "training.dtype=bfloat16", "optimizer.name=AdamW8bit"],
    "full": ["finetune/llama3.1_8b_full"],
}
COMMON = ["training.seq_len=1024", "training.mixed_precision_param=bfloat16", "--memory=4096"]
COMMON += ["training.merge_microbatches=false", "checkpoint.async_mode=disabled"]  # both use memory only if it is to spare
REFERENCE = "Qwen3-30B-A3B"
MEASURED = (REFERENCE, "gpt-oss-20b")


def shape(family: str, layers: int, dim: int, hidden: int, heads: int, kv_heads: int, vocab: int, **more: Any) -> dict[str, Any]:
    sizes = dict(num_hidden_layers=layers, hidden_size=dim, intermediate_size=hidden, vocab_size=vocab)
    attention = dict(num_attention_heads=heads, num_key_value_heads=kv_heads, max_position_embeddings=8192)
    return {"model_type": family, "torch_dtype": "bfloat16", "tie_word_embeddings": False} | sizes | attention | more


def experts(count: int, per_token: int) -> dict[str, int]:
    return {"num_local_experts": count, "num_experts_per_tok": per_token}


TIED = {"tie_word_embeddings": True}
SHAPES = {
    "SmolLM2-135M": shape("llama", 30, 576, 1536, 9, 3, 49152, **TIED),
    "Qwen3-0.6B": shape("qwen3", 28, 1024, 3072, 16, 8, 151936, head_dim=128, **TIED),
    "Llama-3.2-1B": shape("llama", 16, 2048, 8192, 32, 8, 128256, **TIED),
    "Llama-3.2-3B": shape("llama", 28, 3072, 8192, 24, 8, 128256, **TIED),
    "Llama-3.1-8B": shape("llama", 32, 4096, 14336, 32, 8, 128256),
    "Qwen3-32B": shape("qwen3", 64, 5120, 25600, 64, 8, 151936, head_dim=128),
    "Llama-3.1-70B": shape("llama", 80, 8192, 28672, 64, 8, 128256),
    "granite-3.1-1b-a400m": shape("granitemoe", 24, 1024, 512, 16, 8, 49155, **experts(32, 8), **TIED),
    "gpt-oss-20b": shape("gpt_oss", 24, 2880, 2880, 64, 8, 201088, head_dim=64, **experts(32, 4)),
    REFERENCE: shape("qwen3_moe", 48, 2048, 768, 32, 4, 151936, head_dim=128, moe_intermediate_size=768, **experts(128, 8)),
}


@contextlib.contextmanager
def mock_hub() -> Iterator[None]:
    files = {name: {"config.json": json.dumps(config).encode()} for name, config in SHAPES.items()}
    repositories = {f"models/shapes/{name}": Repository(own) for name, own in files.items()}
    with tempfile.TemporaryDirectory() as home, contextlib.closing(Hub(repositories)) as hub, contextlib.chdir(home):
        os.environ.update(HF_ENDPOINT=hub.address, HF_HOME=home, HF_HUB_CACHE=home, HF_TOKEN="", no_proxy="127.0.0.1")
        yield


@functools.cache
def validate(model: str, method: str, device: str) -> str:
    return measure([RHEA, "validate", *METHODS[method], f"model.path=shapes/{model}", f"job.device={device}", *COMMON]).output


def number_in(text: str, pattern: str) -> float:
    found = re.search(pattern, text, re.MULTILINE)
    if not found:
        sys.exit(f"found no {pattern} in:\n{text[:2000]}")
    return float(found[1].replace(",", ""))


def active_parameters(model: str) -> float:
    """Leaves out the experts that a token skips, and an input embedding that is only looked up."""
    config = SHAPES[model]
    skipped = config.get("num_local_experts", 0) - config.get("num_experts_per_tok", 0)
    rows = config["num_hidden_layers"] * skipped * 3 * config["intermediate_size"]
    rows += 0 if config["tie_word_embeddings"] else config["vocab_size"]
    return number_in(validate(model, "LoRA", "cpu"), r"([\d,]+) parameters$") - float(rows * config["hidden_size"])


def billions(count: float) -> str:
    return f"{count / 1e9:.{2 if count < 1e9 else 1}f}B"


def planned_gib(model: str, method: str, device: str) -> str:
    gib = number_in(validate(model, method, device), r"^memory .* ([\d.,]+) GiB at most")
    return f"{gib:,.{1 if gib < 10 else 0}f}"


def memory_table() -> list[list[str]]:
    rows = [["model", *METHODS]]
    for model in SHAPES:
        cells = [f"{planned_gib(model, method, 'cpu')} / {planned_gib(model, method, 'cuda')}" for method in METHODS]
        rows.append([model, *cells])
    return rows


def tokens_per_second(model: str) -> tuple[float, str]:
    """Returns the speed and its source."""
    benchmarks = (ROOT / "benchmarks/README.md").read_text(encoding="utf-8")
    if model in MEASURED:
        return number_in(benchmarks, rf"^\| {model} in [^|]+\| (\d+) \|"), "**measured**"
    speed = tokens_per_second(REFERENCE)[0] * active_parameters(REFERENCE) / active_parameters(model)
    if "num_local_experts" not in SHAPES[model]:
        speed *= number_in(benchmarks, r"^\| the dense model's step \| [\d.]+ \| ([\d.]+) \|")
    return float(f"{speed:.2g}"), "extrapolated"


def duration(seconds: float) -> str:
    unit, length = next(each for each in [("days", 86400), ("hours", 3600), ("minutes", 60)] if seconds >= 2 * each[1])
    return f"{seconds / length:.0f} {unit}"


def time_table() -> list[list[str]]:
    rows = [["model", "a million tokens", "source", "tokens per second", "active parameters"]]
    for model in SHAPES:
        speed, source = tokens_per_second(model)
        rows.append([model, duration(1e6 / speed), source, f"{speed:,g}", billions(active_parameters(model))])
    return rows


def markdown(rows: list[list[str]]) -> str:
    head, *body = (f"| {' | '.join(row)} |\n" for row in rows)
    return "".join([head, "|---" + "|--:" * (len(rows[0]) - 1) + "|\n", *body])


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    with mock_hub():
        tables = iter([memory_table(), time_table()])
    page = re.sub(r"^\| model .*\n(\|.*\n)+", lambda _: markdown(next(tables)), PAGE.read_text(encoding="utf-8"), flags=re.M)
    PAGE.write_text(page, encoding="utf-8")


if __name__ == "__main__":
    main()
