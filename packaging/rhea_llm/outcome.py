"""The outcome of a command, which its processes append to a file as JSON lines (rhea/core/process/outcome.h)."""
import contextlib
import dataclasses
import json
from pathlib import Path
from typing import Any

# If processes end differently, the last in this order counts.
ENDINGS = ["unfinished", "finished", "stopped", "peer_lost", "failed", "usage_error"]
# The trackers' process adds its warnings to the caller's file, which the program hides from all else that it starts.
TRACKER_VARIABLE = "RHEA_TRACKER_OUTCOME_FILE"


@dataclasses.dataclass
class Outcome:
    ending: str = "unfinished"
    reason: str = ""
    errors: list[str] = dataclasses.field(default_factory=list)
    warnings: list[dict[str, str]] = dataclasses.field(default_factory=list)
    suggested_settings: dict[str, object] = dataclasses.field(default_factory=dict)

    def add(self, event: dict[str, Any]) -> None:
        match event:
            case {"event": "warning", "kind": kind, "text": text} if {"kind": kind, "text": text} not in self.warnings:
                self.warnings.append({"kind": kind, "text": text})
            case {"event": "error", "text": text} if text not in self.errors:
                self.errors.append(text)
            case {"event": "suggestion", "settings": settings}:
                self.suggested_settings = settings
            case {"event": "end", "ending": ending, "reason": reason}:
                ending = ending if ending in ENDINGS else "failed"
                if ENDINGS.index(ending) > ENDINGS.index(self.ending) or (ending == self.ending and not self.reason):
                    self.ending, self.reason = ending, reason


class OutcomeFile:
    """Follows a file that may be missing, or still grow."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.variables = {"RHEA_OUTCOME_FILE": str(path), TRACKER_VARIABLE: str(path)}
        self.outcome = Outcome()
        self.position = 0

    def new_events(self) -> list[dict[str, Any]]:
        if not self.path.exists():
            return []
        with self.path.open("rb") as file:
            file.seek(self.position)
            lines = file.read().split(b"\n")[:-1]
        events = []
        for line in lines:
            self.position += len(line) + 1
            with contextlib.suppress(ValueError):  # a full disk has cut it short
                events.append(json.loads(line))
        return events

    def read(self) -> Outcome:
        """Returns the outcome so far, of the last command that wrote to the file."""
        for event in self.new_events():
            if event == {"event": "start"}:
                self.outcome = Outcome()
            self.outcome.add(event)
        return self.outcome


def append_warning(path: Path, kind: str, text: str) -> None:
    with contextlib.suppress(OSError), path.open("a", encoding="utf-8") as file:
        file.write(json.dumps({"event": "warning", "kind": kind, "text": text}) + "\n")
