"""KEYS [--follow] RUN TRACKER...: KEYS lists the settings whose text may be sent, with commas.

With --follow, stdin is a socket that gets "ready" or a problem, and tells how the run ended.
"""
import fcntl
import importlib
import importlib.util
import os
import re
import sys
import threading
import time
from pathlib import Path
from typing import Any

from rhea_llm import run_files
from rhea_llm.outcome import TRACKER_VARIABLE, append_warning
from rhea_llm.trackers import Source
from rhea_llm.trackers.lineage import Lineage

PACKAGES = {"wandb": "wandb", "mlflow": "mlflow-skinny"}
POLL_SECONDS, RETRY_SECONDS, FINAL_SECONDS = 2, 20, 60
# Each failure is retried here, after asking the server what has arrived.
CLIENT_DEFAULTS = {"MLFLOW_HTTP_REQUEST_MAX_RETRIES": "0", "MLFLOW_HTTP_REQUEST_TIMEOUT": "20"}


def log(level: str, message: str) -> None:
    print(f"[rhea] {time.strftime('%Y-%m-%d %H:%M:%S')} {level:5} {message}", file=sys.stderr, flush=True)
    if level == "WARN" and TRACKER_VARIABLE in os.environ:
        append_warning(Path(os.environ[TRACKER_VARIABLE]), "tracker", message)


def find_problem(names: list[str]) -> str:
    for name in names:
        if importlib.util.find_spec(name) is None:
            return f"tracking with {name} needs its client. Run: {sys.executable} -m pip install {PACKAGES[name]}"
    if "mlflow" in names and not os.environ.get("MLFLOW_TRACKING_URI"):
        return "tracking with mlflow needs the server's address in MLFLOW_TRACKING_URI, such as http://127.0.0.1:5000"
    return ""


class Sender(threading.Thread):
    """Sends a run to one tracker until the run has ended."""

    def __init__(self, name: str, source: Source) -> None:
        super().__init__(name=name, daemon=True)
        self.source = source
        self.tracker: Any = None
        self.lineage: Lineage | None = None
        self.outcome = ""
        self.has_ended = threading.Event()
        self.problem = f"no answer within {FINAL_SECONDS} s"

    def send(self, outcome: str) -> None:
        """`outcome` is empty during the run, then finished, stopped, failed or killed; unknown for `rhea track`."""
        module = importlib.import_module(f"rhea_llm.trackers.to_{self.name}")
        if self.lineage is None:
            lineage = Lineage(self.source, self.name)
            lineage.sent |= module.tracked_steps(lineage.id)
            self.lineage = lineage
        if self.tracker is None and self.lineage.has_diverged():
            self.lineage.fork()
        if not outcome and self.lineage.is_repeating_steps():
            return  # it may still fork, and must then leave its parent as it is
        if outcome == "unknown":
            is_finished = self.lineage.finished_step == max(self.source.steps) or run_files.is_finished(self.source.folder)
            outcome = "finished" if is_finished else "stopped"
        self.lineage.save(outcome)
        self.tracker = self.tracker or module.Tracker(self.source, self.lineage)
        self.tracker.send(self.source.steps, is_complete=outcome == "finished")
        if outcome:
            self.tracker.finish(self.source.scores() if outcome == "finished" else {}, outcome)

    def try_sending(self, outcome: str) -> str:
        """Returns the problem, if there is one."""
        try:
            self.source.read()
            if self.source.steps:
                self.send(outcome)
        except Exception as error:
            self.tracker = None
            return re.sub(r"://[^/\s]*@", "://***@", f"{type(error).__name__}: {error}".splitlines()[0])[:300]
        return ""

    def run(self) -> None:
        with open(self.source.folder / f"{self.name}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # the sender of a killed run may not have ended yet
            earlier = ""
            while not self.has_ended.is_set():
                problem = self.try_sending("")
                if problem and not earlier:
                    log("WARN", f"{self.name}: {problem}. Training continues, and its metrics are sent when that works again")
                earlier = problem
                self.has_ended.wait(RETRY_SECONDS if problem else POLL_SECONDS)
            self.problem = self.try_sending(self.outcome)


def main() -> None:
    text_keys = sys.argv.pop(1).split(",")
    follows = sys.argv[1] == "--follow"
    folder, *names = sys.argv[1 + follows :]
    problem = find_problem(names)
    if problem and not follows:
        log("ERROR", problem)
    senders = [] if problem else [Sender(name, Source(Path(folder), text_keys)) for name in names]
    if follows:
        os.write(sys.stdin.fileno(), f"{problem or 'ready'}\n".encode())
    if problem:
        sys.exit(2)
    os.environ.update(CLIENT_DEFAULTS | dict(os.environ))
    for sender in senders:
        sender.start()
    outcome = (sys.stdin.readline().strip() or "killed") if follows else "unknown"
    for sender in senders:
        sender.outcome = outcome
        sender.has_ended.set()
    deadline = time.monotonic() + FINAL_SECONDS
    for sender in senders:
        sender.join(deadline - time.monotonic() if follows else None)
        if sender.problem:
            advice = f". To send the rest later: rhea track {folder} --{sender.name}" if follows else ""
            log("WARN" if follows else "ERROR", f"{sender.name}: {sender.problem}{advice}")
        elif sender.lineage:
            fork = f", a fork of {sender.lineage.parent}," if sender.lineage.parent else ""
            log("INFO", f"{sender.name}: the run {sender.lineage.id}{fork} is up to date")
    os._exit(1 if any(sender.problem for sender in senders) else 0)  # a client's exit handler could wait forever
