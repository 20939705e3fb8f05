#!/usr/bin/env python3
"""Times rhea eval beside lm-eval on ARC-Easy, in fp32, and measures its memory at ten times the examples.

ARC is a JSONL file with the fields query, choices and gold. lm-eval's time excludes Python's start and loading the model; Rhea's
is that of the whole command.
"""

import argparse
import json
import tempfile
import time
from pathlib import Path

from measure import RHEA, Measurement, measure

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"


def run_rhea(lines: list[str], folder: Path) -> Measurement:
    (folder / "arc.jsonl").write_text("".join(lines))
    return measure([RHEA, "eval", MODEL, f"dataset.path={folder}/arc.jsonl", f"eval.output={folder}/out"])


def run_lm_eval(folder: Path, batch_size: int) -> tuple[float, float]:
    """Returns the seconds and the accuracy."""
    import lm_eval
    from lm_eval.models.huggingface import HFLM
    from lm_eval.tasks import TaskManager

    task = {
        "task": "arc",
        "dataset_path": "json",
        "test_split": "test",
        "output_type": "multiple_choice",
        "dataset_kwargs": {"data_files": {"test": f"{folder}/arc.jsonl"}, "cache_dir": f"{folder}/cache"},
        "doc_to_text": "{{query}}\nAnswer:",
        "doc_to_choice": "choices",
        "doc_to_target": "gold",
    }
    model, manager = HFLM(MODEL, dtype="float32", device="cpu", batch_size=batch_size), TaskManager(include_defaults=False)
    start = time.perf_counter()
    results = lm_eval.simple_evaluate(model, tasks=[task], task_manager=manager)
    return time.perf_counter() - start, results["results"]["arc"]["acc,none"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("arc", type=Path)
    parser.add_argument("--examples", type=int, default=100)
    parser.add_argument("--batch-sizes", type=int, nargs="*", default=[8, 16, 32, 64])
    parser.add_argument("--memory", action="store_true", help="also run Rhea on ten times the examples")
    arguments = parser.parse_args()
    with arguments.arc.open() as file:
        lines = list(file)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        ours = run_rhea(lines[: arguments.examples], folder)
        accuracy = json.loads((folder / "out/results.json").read_text())["models"][0]["metrics"]["acc"]["value"]
        print(f"Rhea: {ours.seconds:.1f} s, {ours.peak_gib:.3f} GiB, acc {accuracy:.4f}", flush=True)
        if arguments.memory:  # before torch is imported: a child's peak starts at the size of its parent
            larger = run_rhea(lines[: 10 * arguments.examples], folder)
            print(f"Rhea, ten times the examples: {larger.peak_gib:.3f} GiB ({larger.peak_gib / ours.peak_gib:.3f} x)")
            (folder / "arc.jsonl").write_text("".join(lines[: arguments.examples]))
        for batch_size in arguments.batch_sizes:
            seconds, accuracy = run_lm_eval(folder, batch_size)
            print(
                f"lm-eval, batch size {batch_size}: {seconds:.1f} s ({seconds / ours.seconds:.2f} x), acc {accuracy:.4f}",
                flush=True,
            )


if __name__ == "__main__":
    main()
