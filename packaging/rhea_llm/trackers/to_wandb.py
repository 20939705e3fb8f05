"""Weights & Biases, whose history only grows by whole steps. Offline, each start of a run gets a folder in RUN/wandb."""
import os
import shutil
from pathlib import Path
from typing import Any

import wandb

from rhea_llm.trackers import Source, Steps
from rhea_llm.trackers.lineage import Lineage

EXIT_CODES = {"finished": 0, "stopped": 255}  # the client itself reports 255 after Ctrl-C
MARKER = "rhea_next_step"  # written into an offline folder once that is complete


def next_offline_step(root: Path, run_id: str) -> int:
    """Removes the folders of a killed client, which lack an unknown number of steps. These are sent again."""
    steps = [0]
    for folder in root.glob(f"wandb/offline-run-*-{run_id}"):
        if (folder / MARKER).exists():
            steps.append(int((folder / MARKER).read_text() or 0))
        else:
            shutil.rmtree(folder)
    return max(steps)


def tracked_steps(run_id: str) -> Steps:
    return {}  # the client may be offline


class Tracker:
    def __init__(self, source: Source, lineage: Lineage) -> None:
        root = Path(os.environ.get("WANDB_DIR", source.folder))
        next_offline = next_offline_step(root, lineage.id)
        # The console and the command line would be those of this process.
        settings = wandb.Settings(console="off", silent=True, init_timeout=30, disable_git=True, x_disable_meta=True)
        self.run: Any = wandb.init(
            id=lineage.id,
            resume=None if os.environ.get("WANDB_MODE") == "offline" else "allow",
            dir=root,
            entity=os.environ.get("WANDB_TEAM"),  # this and WANDB_RUN_NAME are torchtitan's names
            project=os.environ.get("WANDB_PROJECT", "rhea"),
            name=os.environ.get("WANDB_RUN_NAME") or os.environ.get("WANDB_NAME") or source.folder.name,
            settings=settings,
        )
        parent = {"rhea_parent": lineage.parent} if lineage.parent else {}
        self.run.config.update(source.config | parent, allow_val_change=True)
        self.next_step = next_offline if self.run.offline else self.run.step

    def send(self, steps: Steps, is_complete: bool) -> None:
        new = sorted(step for step in steps if step >= self.next_step)
        for step in new if is_complete else new[:-1]:
            self.run.log(steps[step], step=step, commit=True)
            self.next_step = step + 1

    def finish(self, scores: dict[str, float], outcome: str) -> None:
        folder, is_offline = Path(self.run.dir).parent, self.run.offline
        self.run.summary.update(scores)
        self.run.finish(exit_code=EXIT_CODES.get(outcome, 1))
        wandb.teardown()
        if is_offline and folder.exists():
            (folder / MARKER).write_text(str(self.next_step))
