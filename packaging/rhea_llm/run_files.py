"""Reads the files of a run folder."""
import json
from pathlib import Path
from typing import Any


def read_lines(path: Path) -> list[dict[str, Any]]:
    """Leaves out a last line that is still being written."""
    return [json.loads(line) for line in path.read_bytes().split(b"\n")[:-1]] if path.exists() else []


def read_scores(run: Path) -> dict[str, dict[str, float]]:
    """Returns {model: {metric: value}} of a run or of an evaluation's folder."""
    for path in run / "eval/results.json", run / "results.json":
        if path.exists():
            models = json.loads(path.read_bytes())["models"]
            return {model["name"]: {name: metric["value"] for name, metric in model["metrics"].items()} for model in models}
    return {}
