"""Generates a model's responses to prompts, for the benchmarks that judge a model by what it writes."""

import json
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from measure import RHEA, measure

Record = dict[str, Any]


def read_records(path: Path) -> list[Record]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def write_records(path: Path, records: Iterable[Record]) -> Path:
    path.write_text("".join(json.dumps(record) + "\n" for record in records), encoding="utf-8")
    return path


def respond(model: str | Path, prompts: list[str], tokens: int, *settings: str) -> tuple[list[str], float]:
    """Returns the responses, which are greedy by default, and the CPU seconds."""
    with tempfile.TemporaryDirectory() as name:
        questions = write_records(Path(name, "prompts.jsonl"), ({"prompt": prompt} for prompt in prompts))
        answers = Path(name, "responses.jsonl")
        limit = f"predict.max_new_tokens={tokens}"
        run = measure([RHEA, "predict", model, f"dataset.path={questions}", limit, *settings, "--output", answers])
        return [record["response"] or "" for record in read_records(answers)], run.cpu_seconds
