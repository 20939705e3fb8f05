"""Reads the files of a run folder."""
import json
import tomllib
from pathlib import Path
from typing import Any


def read_lines(path: Path) -> list[dict[str, Any]]:
    """Leaves out a last line that is still being written."""
    return [json.loads(line) for line in path.read_bytes().split(b"\n")[:-1]] if path.exists() else []


def scores_folder(run: Path) -> Path:
    """Returns an evaluation's folder itself, or where a run that was not trained further since has its own scores."""
    if not (run / "result.json").exists():
        return run
    last_step = max((line["step"] for line in read_lines(run / "metrics.jsonl")), default=0)
    if json.loads((run / "result.json").read_bytes())["step"] < last_step:
        return run
    latest = run / "eval/results.json"
    was_replaced = (run / "eval/own").exists() and latest.exists() and "step" not in json.loads(latest.read_bytes())
    return run / "eval/own" if was_replaced else run / "eval"


def read_results(run: Path) -> dict[str, Any]:
    """Returns results.json of that folder. It is empty if there is none."""
    path = scores_folder(run) / "results.json"
    return dict(json.loads(path.read_bytes())) if path.exists() else {}


def read_scores(run: Path) -> dict[str, dict[str, float]]:
    """Returns {model: {metric: value}}."""
    models = read_results(run).get("models", [])
    return {model["name"]: {name: metric["value"] for name, metric in model["metrics"].items()} for model in models}


def read_config(run: Path) -> dict[str, dict[str, Any]]:
    path = run / "config.toml"
    return tomllib.loads(path.read_text(encoding="utf-8")) if path.exists() else {}


def checkpoints(run: Path) -> dict[int, Path]:
    """Returns the index.json of each complete checkpoint, by step."""
    folder = run / read_config(run).get("checkpoint", {}).get("folder", "checkpoint")
    found = {path.parent.name.removeprefix("step-"): path for path in folder.glob("step-*/index.json")}
    return {int(step): path for step, path in found.items() if step.isdigit()}


def is_finished(run: Path) -> bool:
    """Tells whether a fine-tune has the results of its last step, or pre-training has reached a limit."""
    config = read_config(run)
    saved = checkpoints(run)
    last = next((line for line in reversed(read_lines(run / "metrics.jsonl")) if "loss" in line), {"step": 0})
    if "result" in config:
        step: int = json.loads((run / "result.json").read_bytes())["step"] if (run / "result.json").exists() else -1
        return step >= last["step"] and step == max(saved, default=step)
    progress = last | {"seconds": last.get("time", 0)}
    if saved and max(saved) >= last["step"]:
        values = json.loads(saved[max(saved)].read_bytes())["values"]
        progress = values["progress"] | {"epoch": values.get("data", {}).get("epoch", 0)}
    training = config["training"]
    limits = {name: training.get(f"max_{name}", 0) for name in ("tokens", "seconds", "flops")}
    limits |= {"step": training["steps"], "epoch": config["dataset"].get("epochs", 0)}
    has_reached_loss = 0 < (progress.get("loss") or 0) <= training.get("target_loss", 0)
    return has_reached_loss or any(0 < limit <= progress.get(name, 0) for name, limit in limits.items())
