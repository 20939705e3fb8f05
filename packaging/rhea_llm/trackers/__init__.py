"""Sends a run's files to experiment trackers, in a process of its own (rhea/metrics/tracker_process.h).

Each module to_NAME has a class Tracker, which continues the tracked run with the lineage's id, or creates it. Its send() adds
what the tracker lacks; unless `is_complete`, the last step may still get its validation. After an exception, a new one is made.
The module's tracked_steps(id) returns the metrics that the lineage compares, if the tracker can be asked for them.
"""
import hashlib
import json
from collections.abc import Collection
from pathlib import Path
from typing import Any, TypeAlias

from rhea_llm import run_files

Steps: TypeAlias = dict[int, dict[str, float]]


def holds_text(value: object) -> bool:
    return any(map(holds_text, value)) if isinstance(value, list) else isinstance(value, str)


def shared_config(folder: Path, text_keys: Collection[str]) -> dict[str, dict[str, Any]]:
    """Leaves out free text, such as paths, prompts and commands. A local base model keeps the last part of its path."""
    config = run_files.read_config(folder)
    shared = {
        section: {key: value for key, value in keys.items() if not holds_text(value) or f"{section}.{key}" in text_keys}
        for section, keys in config.items()
    }
    if base := config.get("model", {}).get("path"):
        shared["model"]["path"] = Path(base).name if Path(base).is_absolute() else base
    return shared


class Source:
    def __init__(self, folder: Path, text_keys: Collection[str] = ()) -> None:
        self.folder = folder
        self.config = shared_config(folder, text_keys)
        self.steps: Steps = {}
        self.origin = ""
        self.file = open(folder / "metrics.jsonl", "rb")  # a resumed run replaces the file; this stays the old one
        self.unfinished = b""

    def read(self) -> None:
        *lines, self.unfinished = (self.unfinished + self.file.read()).split(b"\n")
        for line in lines:
            # The first line has timings, so it differs between runs. It survives a resume, and a move of the folder.
            self.origin = self.origin or hashlib.sha256(line).hexdigest()[:16]
            record = json.loads(line)
            prefix = "validation_" if "validation_loss" in record else ""
            values = self.steps.setdefault(record.pop("step"), {})
            values |= {prefix + name.removeprefix(prefix): value for name, value in record.items() if value is not None}

    def scores(self) -> dict[str, float]:
        models = run_files.read_scores(self.folder).items()
        return {f"eval/{model}/{name}": value for model, scores in models for name, value in scores.items() if value is not None}
