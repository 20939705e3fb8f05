"""Which tracked run a folder writes into. A copy, and a run that repeats steps with other results, fork a new one."""
import json
import math
import secrets
from pathlib import Path
from typing import Any

from rhea_llm.trackers import Source, Steps

# The metrics that tell two trainings apart, with relative tolerances. Another device or layout changes the loss a little.
COMPARED = {"loss": 1e-3, "lr": 1e-6}


def read_state(path: Path) -> dict[str, Any]:
    try:
        return dict(json.loads(path.read_bytes()))
    except (OSError, ValueError):
        return {}


class Lineage:
    """Keeps its state in RUN/TRACKER.json. Create it under that tracker's lock, once the source has a step."""

    def __init__(self, source: Source, tracker: str) -> None:
        self.source = source
        self.path = source.folder.resolve() / f"{tracker}.json"
        state = read_state(self.path)
        if state.get("origin") != source.origin:
            state = {}
        self.id: str = state.get("id", source.origin)
        self.parent: str = state.get("parent", "")
        self.finished_step: int | None = state.get("finished_step")
        self.sent: Steps = {int(step): values for step, values in state.get("sent", {}).items()}
        original = Path(state.get("path", self.path))
        if read_state(original).get("origin") == source.origin and not original.samefile(self.path):
            self.fork()

    def fork(self) -> None:
        self.parent = self.id
        self.id = secrets.token_hex(8)
        self.sent = {}

    def has_diverged(self) -> bool:
        for step, values in self.source.steps.items():
            for name, sent in self.sent.get(step, {}).items():
                if not math.isclose(values.get(name, sent), sent, rel_tol=COMPARED[name]):
                    return True
        return False

    def is_repeating_steps(self) -> bool:
        return max(self.source.steps) < max(self.sent, default=0)

    def save(self, outcome: str) -> None:
        steps = self.source.steps
        for step in steps.keys() - self.sent.keys():
            self.sent[step] = {name: steps[step][name] for name in COMPARED if name in steps[step]}
        state = {"origin": self.source.origin, "id": self.id, "parent": self.parent, "path": str(self.path), "sent": self.sent}
        unfinished = self.path.with_suffix(".tmp")
        unfinished.write_text(json.dumps(state | {"finished_step": max(steps) if outcome == "finished" else None}))
        unfinished.replace(self.path)
