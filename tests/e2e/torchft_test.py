"""Replica groups of ours beside those of torchft (PyPI), which are Python programs, in one quorum."""
import array
import atexit
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import pytest
from program import BIN, ROOT, require, tensors, tiny
from replica_job import LONG, start_lighthouse

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

LIMIT = 120
ENDLESS = 10**6


@contextlib.contextmanager
def lighthouse_of(kind, folder):
    """Its address."""
    if kind == "rhea":
        process, port = start_lighthouse(f"{folder}/lighthouse.log", "--min_replicas=1", "--bind=localhost:0", "--join_timeout_ms=1000")
        atexit.register(process.kill)
        yield f"http://localhost:{port}"
        process.terminate()
        process.wait()
        return
    from torchft.coordination import LighthouseServer
    server = LighthouseServer("127.0.0.1:0", min_replicas=1, join_timeout_ms=1000, quorum_tick_ms=10, heartbeat_timeout_ms=2000)
    yield re.sub("//.*:", "//localhost:", server.address())
    server.shutdown()


class Group:
    """One of either kind."""

    def __init__(self, folder, name, command, lighthouse):
        self.name, self.log = name, f"{folder}/{name}.log"
        with open(self.log, "a") as log:
            self.skip()
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=dict(os.environ, TORCHFT_LIGHTHOUSE=lighthouse, OMP_NUM_THREADS="1", RUST_LOG="error"))
        atexit.register(self.process.kill)

    def text(self):
        with open(self.log) as log:
            return log.read()

    def wait_for(self, pattern, count=1):
        deadline = time.time() + LIMIT
        while len(re.findall(pattern, self.text()[self.read :], re.MULTILINE)) < count:
            require(self.process.poll() is None, f"{self.name} ended with {self.process.poll()}:\n{self.text()[-3000:]}")
            require(time.time() < deadline, f"{self.name} did not say {pattern}:\n{self.text()[-3000:]}")
            time.sleep(0.03)
        self.skip()

    def skip(self):
        """Makes wait_for() ignore what the group has written so far."""
        self.read = len(self.text())

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()


def ours(folder, lighthouse, steps, *overrides):
    """Settings as those of torchft_group.py."""
    settings = tiny(folder, fault_tolerance__replica_id=0, training__steps=steps, training__max_norm=0, optimizer__lr=1e-3, lr_scheduler__warmup_steps=0,
                     lr_scheduler__decay_ratio=0, job__dump_folder=f"{folder}/ours", checkpoint__enable="true", checkpoint__interval=10**6)
    return Group(folder, "ours", [BIN / "rhea", "run", "pretrain_torchft", *settings, *overrides], lighthouse)


def theirs(folder, lighthouse, name, log):
    """Returns a paused group, and the file that takes its last step."""
    steps = pathlib.Path(folder) / f"{log}.steps"
    steps.touch()
    return Group(folder, log, [sys.executable, ROOT / "tests/e2e/torchft_group.py", name, steps, f"{folder}/model-python.safetensors"], lighthouse), steps


def largest_difference(folder, steps):
    mine = {name: data for name, data in tensors(f"{folder}/ours/replica-0/checkpoint/step-{steps}").items() if name.startswith("model:")}
    other = tensors(folder)
    require(set(mine) == set(other), f"other tensors: {sorted(mine)}")
    differences = [abs(a - b) for name in mine for a, b in zip(array.array("f", mine[name]), array.array("f", other[name]), strict=True)]
    require(all(difference < float("inf") for difference in differences), "some weights are not finite")
    return max(differences)


def both_train_one_model(folder, kind, name, python_starts):
    """Each is killed, and gets its state from the other."""
    with lighthouse_of(kind, folder) as lighthouse:
        pythons = [theirs(folder, lighthouse, name, f"python-{number}") for number in range(python_starts)]
        for python, _ in pythons:
            python.wait_for("paused")
        native = ours(folder, lighthouse, ENDLESS)
        native.wait_for("parameters")
        for python, last_step in pythons:
            last_step.write_text(str(ENDLESS))
            python.wait_for("^2$", count=5)
            if python is not pythons[-1][0]:
                native.skip()
                python.kill()
                native.wait_for("1 replica group from step")
        native.kill()
        python.wait_for("^1$", count=2)
        last_step.write_text("")
        python.wait_for("paused")
        reached = re.findall(r'"step": ?(\d+)', pathlib.Path(folder, "ours/replica-0/metrics.jsonl").read_text())
        steps = max(map(int, reached)) + (200 if LONG else 30)
        native = ours(folder, lighthouse, steps)
        native.wait_for("parameters")
        last_step.write_text(str(steps))
        for group in (native, python):
            require(group.process.wait(LIMIT) == 0, f"{group.name}:\n{group.text()[-3000:]}")
        require(python.text().split().count("2") >= 10, f"too few steps together:\n{python.text()[-3000:]}")
    difference = largest_difference(folder, steps)
    print(f"  {kind}'s lighthouse: after {steps} steps, weights differ by {difference:.1e}")
    require(difference <= 1e-6, f"the weights differ by {difference}")


def under_our_lighthouse(folder):
    both_train_one_model(folder, "rhea", "python", python_starts=2)


def under_torchfts_lighthouse(folder):
    """The Python group comes first in the quorum, and gives the others their first weights."""
    both_train_one_model(folder, "torchft", "a-python", python_starts=2 if LONG else 1)


def test_a_slow_python_replica_is_not_taken_for_unreachable(folder):
    with lighthouse_of("rhea", folder) as lighthouse:
        python, last_step = theirs(folder, lighthouse, "python", "python")
        python.wait_for("paused")
        native = ours(folder, lighthouse, ENDLESS, "comm.train_timeout_seconds=10")
        last_step.write_text(str(ENDLESS))
        python.wait_for("^2$", count=3)
        last_step.write_text("")
        python.wait_for("paused", count=100)  # 5 s, in which its link is probed
        assert "cannot connect" not in native.text()
        last_step.write_text(str(ENDLESS))
        python.wait_for("^2$", count=3)


def two_of_ours_under_torchfts_lighthouse(folder):
    """With the recipe for groups of ours alone."""
    def start(number):
        settings = tiny(folder, fault_tolerance__replica_id=number, training__steps=ENDLESS, job__dump_folder=f"{folder}/both", checkpoint__enable="true", checkpoint__interval=10**6)
        return Group(folder, f"group-{number}", [BIN / "rhea", "run", "pretrain_fault_tolerant", *settings], lighthouse)

    with lighthouse_of("torchft", folder) as lighthouse:
        groups = [start(0), start(1)]
        for group in groups:
            group.wait_for("loss", count=3)
        for victim in (0, 1) if LONG else (0,):
            groups[1 - victim].skip()
            groups[victim].kill()
            groups[1 - victim].wait_for("1 replica group ")
            groups[victim] = start(victim)
            groups[victim].wait_for("got the state after step")
            groups[victim].wait_for("loss", count=3)
        for group in groups:
            group.process.terminate()
        for group in groups:
            require(group.process.wait(LIMIT) == 75, f"{group.name}:\n{group.text()[-3000:]}")
            require("checksum mismatch" not in group.text(), f"{group.name} says that weights differ:\n{group.text()[-3000:]}")
