"""Reads the files of a run folder."""
import json
from pathlib import Path
from typing import Any


def read_lines(path: Path) -> list[dict[str, Any]]:
    """Leaves out a last line that is still being written."""
    return [json.loads(line) for line in path.read_bytes().split(b"\n")[:-1]] if path.exists() else []


def read_scores(run: Path) -> dict[str, dict[str, float]]:
    """Returns {model: {metric: value}} of an evaluation's folder, or of a run that was not trained further since."""
    path = run / "results.json"
    if (run / "result.json").exists():
        last_step = max((line["step"] for line in read_lines(run / "metrics.jsonl")), default=0)
        is_current = json.loads((run / "result.json").read_bytes())["step"] >= last_step
        path = run / "eval/results.json" if is_current else path
    models = json.loads(path.read_bytes())["models"] if path.exists() else []
    return {model["name"]: {name: metric["value"] for name, metric in model["metrics"].items()} for model in models}
