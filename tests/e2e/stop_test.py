"""Stopping as people and batch systems do it: a signal to every process of the group, at any moment. The work is saved, the
status is 0, and the run that goes on ends with the bits of one that was never stopped.
"""
import functools
import os
import pathlib
import pty
import random
import signal
import subprocess
import sys
import time

import pytest
from program import BIN, logged_step, losses, repeats, require, rhea, tensors, tiny

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

STEPS_BETWEEN = 12  # two stops, at most
SPARE_STEPS = 40  # the run must still be training when the last stop comes


@pytest.fixture
def moments():
    return repeats(short=3, long=40)


def overrides(folder, run, **more):
    """Short steps, with validations and saves among them."""
    values = dict(training__steps=20, training__seq_len=128, training__global_batch_size=4, checkpoint__interval=7, validation__enable="true",
                  validation__freq=10, validation__share=0.1, job__dump_folder=run)
    return tiny(folder, **{**values, **more})


class Terminal:
    """A command in a session of its own, with a terminal whose keys signal the whole group."""

    def __init__(self, *command, cwd=None):
        self.process, self.keys = pty.fork()
        if self.process == 0:
            if cwd:
                os.chdir(cwd)
            os.execv(command[0], [str(word) for word in command])
        os.set_blocking(self.keys, False)
        self.said = b""

    def read(self):
        try:
            self.said += os.read(self.keys, 1 << 16)
        except OSError:
            pass

    def press_ctrl_c(self):
        os.write(self.keys, b"\x03")

    def wait(self, seconds=60):
        """The exit status, as a shell tells it."""
        deadline = time.time() + seconds
        while time.time() < deadline:
            self.read()
            ended, status = os.waitpid(self.process, os.WNOHANG)
            if ended:
                self.read()
                return os.waitstatus_to_exitcode(status)
            time.sleep(0.005)
        os.killpg(self.process, signal.SIGKILL)
        sys.exit(f"still running {seconds} s after the signal:\n{self.said.decode(errors='replace')}")


def stopped_at(folder, run, ranks, steps, after, stop):
    """Stops the run after this step, or during startup for 0. Returns how long that took, or None if the run had ended by itself."""
    terminal = Terminal(BIN / "rhea", "run", "pretrain", "--nproc", ranks, *overrides(folder, run, training__steps=steps))
    deadline = time.time() + 120
    while logged_step(run) < min(after, steps):
        require(time.time() < deadline, f"step {after} was not reached:\n{terminal.said.decode(errors='replace')}")
        terminal.read()
        time.sleep(0.002)
    time.sleep(random.uniform(0, 0.01) if after else random.uniform(0.15, 0.3))
    before = logged_step(run)
    begin = time.time()
    stop(terminal)
    status = terminal.wait()
    said = terminal.said.decode(errors="replace")
    require(status == 75 or status == 0 and last_step(run) == steps, f"{ranks} ranks, stopped after step {after}: status {status}\n{said}")
    require(last_step(run) >= before, f"step {before} was made, and the last checkpoint is of {last_step(run)}\n{said}")
    return time.time() - begin if last_step(run) < steps else None


def last_step(run):
    """The last step that is saved, or logged while the run goes on."""
    return max([int(path.name[5:]) for path in pathlib.Path(run).glob("checkpoint/step-*") if path.name[5:].isdigit()], default=0)


@functools.cache
def never_stopped(folder, ranks, steps):
    run = pathlib.Path(folder) / f"whole-{ranks}-{steps}"
    rhea("run", "pretrain", "--nproc", ranks, *overrides(folder, run, training__steps=steps))
    return run


def at_any_moment(folder, ranks, moments, stop, name):
    steps, parts = STEPS_BETWEEN * moments + SPARE_STEPS, pathlib.Path(folder) / f"{name}-{ranks}"
    whole = never_stopped(folder, ranks, steps)
    waited = []
    for number in range(moments):
        after = 0 if number % 3 == 1 else logged_step(parts) + random.randint(1, STEPS_BETWEEN)
        waited.append(stopped_at(folder, parts, ranks, steps, after, stop))
    waited = [seconds for seconds in waited if seconds is not None]
    require(len(waited) > moments / 2, f"{name}, {ranks} ranks: only {len(waited)} of {moments} stops came while the run was at work")
    rhea("run", "pretrain", "--nproc", ranks, *overrides(folder, parts, training__steps=steps))
    require(losses(parts) == losses(whole), f"{name}, {ranks} ranks: other losses than those of a run that was never stopped")
    ours, theirs = tensors(parts / f"checkpoint/step-{steps}"), tensors(whole / f"checkpoint/step-{steps}")
    require(ours == theirs, f"{name}, {ranks} ranks: other weights than those of a run that was never stopped")
    print(f"  {name}, {ranks} ranks: {len(waited)} stops, the longest took {max(waited):.1f} s", flush=True)


def on_a_terminal(folder, moments):
    for ranks in (1, 2):
        at_any_moment(folder, ranks, moments, Terminal.press_ctrl_c, "Ctrl-C")


def by_a_batch_system(folder, moments):
    for ranks in (1, 2):
        at_any_moment(folder, ranks, moments, lambda terminal: os.killpg(terminal.process, signal.SIGTERM), "SIGTERM")


def by_a_lost_connection(folder):
    at_any_moment(folder, 2, 1, lambda terminal: os.killpg(terminal.process, signal.SIGHUP), "SIGHUP")


def wait_for_step(run, process):
    deadline = time.time() + 60
    while not os.path.exists(f"{run}/metrics.jsonl") or not losses(run):
        require(time.time() < deadline and process.poll() is None, "no step within a minute")
        time.sleep(0.02)


def with_a_pipeline(folder):
    """Ctrl-C ends `tee` at once: what is written to it afterwards must not end the run."""
    run = f"{folder}/piped"
    words = " ".join(overrides(folder, run, training__steps=100000))
    process = subprocess.Popen(["/bin/bash", "-c", f"set -o pipefail; {BIN}/rhea run pretrain {words} 2>&1 | tee {folder}/log"], start_new_session=True)
    wait_for_step(run, process)
    os.killpg(process.pid, signal.SIGINT)
    process.wait(timeout=60)
    require(last_step(run) >= max(losses(run)), f"the last step is {max(losses(run))}, the last checkpoint of {last_step(run)}")


def by_timeout(folder):
    """timeout(1) signals its child and then the whole group: still one wish."""
    run = f"{folder}/timed"
    result = subprocess.run(["timeout", "--preserve-status", "5", BIN / "rhea", "run", "pretrain", *overrides(folder, run, training__steps=100000)],
                            capture_output=True, text=True, timeout=60)
    require(result.returncode == 75, f"status {result.returncode}:\n{result.stderr}")
    require(last_step(run) >= max(losses(run)), f"the last step is {max(losses(run))}, the last checkpoint of {last_step(run)}")


def a_second_signal_ends_it(folder):
    for ranks in (1, 2):
        run = f"{folder}/twice-{ranks}"
        more = dict(model__flavor="debugmodel_2l", training__steps=100000, training__global_batch_size=32768)  # a step takes minutes
        terminal = Terminal(BIN / "rhea", "run", "pretrain", "--nproc", ranks, *tiny(folder, job__dump_folder=run, **more))
        deadline = time.time() + 60
        while b"device: cpu" not in terminal.said and time.time() < deadline:
            terminal.read()
            time.sleep(0.01)
        time.sleep(1)  # into the step
        terminal.press_ctrl_c()
        time.sleep(1.3)
        require(os.waitpid(terminal.process, os.WNOHANG) == (0, 0), "the first signal ended a long step")
        terminal.press_ctrl_c()
        require(terminal.wait(seconds=20) == 128 + signal.SIGINT, f"{ranks} ranks: the second signal did not end the run")


def while_preparing(folder):
    """Of a large corpus, only what is at hand is finished."""
    path = f"{folder}/large.txt"
    with open(path, "w", encoding="utf-8") as file:
        state = random.Random(1)
        words = ["".join(state.choices("abcdefghijklmnopqrstuvwxyz", k=state.randint(2, 9))) for _ in range(200000)]
        file.writelines([" ".join(state.choices(words, k=20000)) + "\n" for _ in range(30)] * 20)
    terminal = Terminal(BIN / "rhea", "run", "pretrain", *tiny(folder, dataset__path=path, model__vocab_size=30000, job__dump_folder=f"{folder}/prepared"))
    deadline = time.time() + 30
    while b"training a tokenizer" not in terminal.said and time.time() < deadline:
        terminal.read()
        time.sleep(0.01)
    time.sleep(0.5)
    terminal.press_ctrl_c()
    status = terminal.wait(seconds=20)
    said = terminal.said.decode(errors="replace")
    require(status == 75 and "stopped before the first step" in said and "step:" not in said, f"status {status}:\n{said}")
