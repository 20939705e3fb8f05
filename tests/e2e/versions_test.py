#!/usr/bin/env python3
"""Runs written by earlier releases (tests/data/versions) generate, export, and resume to the losses that the release reached."""
import contextlib
import json
import math
import pathlib
import re
import subprocess
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor

from program import BIN, ROOT, losses, require, run_tests

VERSIONS = ROOT / "tests/data/versions"
# Runs record the absolute paths of their inputs. This folder exists on every Debian system and holds no checkout.
MOUNT_POINT = "/var/local"


@contextlib.contextmanager
def lighthouse():
    """Starts a lighthouse for two replicas on loopback, and yields the override that names it."""
    command = [BIN / "rhea", "lighthouse", "--bind=127.0.0.1:0", "--status_port=0", "--min_replicas=2"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            port = next(found[1] for line in process.stderr if (found := re.search(r"listening at \S*:(\d+)", line)))
            yield f"fault_tolerance.lighthouse=http://127.0.0.1:{port}"
        finally:
            process.kill()


class Workspace:
    """A folder that Rhea sees at MOUNT_POINT, in a private mount namespace."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)

    def extract(self, archive):
        with tarfile.open(VERSIONS / archive) as files:
            files.extractall(self.folder)

    def rhea(self, *arguments):
        script = f'mount --bind "$0" {MOUNT_POINT} && cd {MOUNT_POINT} && exec "$@"'
        result = subprocess.run(["unshare", "-rm", "sh", "-c", script, self.folder, BIN / "rhea", *arguments],
                                capture_output=True, text=True, timeout=120)
        require(result.returncode == 0, f"rhea {' '.join(arguments)} exited with {result.returncode}:\n{result.stderr}")
        return result

    def together(self, commands):
        with ThreadPoolExecutor(len(commands)) as pool:
            return list(pool.map(lambda command: self.rhea(*command), commands))

    def generate(self, model):
        options = ["generate.temperature=0", "generate.max_new_tokens=8", "generate.dtype=float32"]
        return self.rhea("generate", model, "the quick", *options).stdout

    def resume(self, run):
        """Resumes from step 4 to step 8, and returns the loss, gradient norm and learning rate of each step."""
        replicas = [f"{run}/{path.name}" for path in sorted((self.folder / run).glob("replica-*"))]
        if replicas:
            with lighthouse() as address:
                results = self.together([["resume", replica, "training.steps=8", address] for replica in replicas])
        else:
            results = [self.rhea("resume", run, "training.steps=8")]
        for result in results:
            require("after step 4" in result.stderr, f"{run} did not resume from its checkpoint:\n{result.stderr}")
        return losses(self.folder / (replicas[0] if replicas else run))


def check_exports(workspace, run, text):
    for exported in ("exported", "exported.gguf"):
        workspace.rhea("export", run, exported, "--type", "F32")
        found = workspace.generate(exported)
        require(found == text, f"{run} as {exported} generates {found!r} instead of {text!r}")


def check_resume(workspace, run, expected):
    found = workspace.resume(run)
    require(sorted(found) == list(range(1, 9)), f"{run} logged steps {sorted(found)}")
    for step, values in found.items():
        # A different CPU may sum in a different order.
        close = all(math.isclose(a, b, rel_tol=1e-4) for a, b in zip(values, expected[str(step)], strict=True))
        require(close, f"{run}, step {step}: {values} instead of {expected[str(step)]}")


def check_b81f442(folder, run, *parts):
    """Checks the run, and the parts of it that open as a model."""
    workspace = Workspace(folder)
    workspace.extract("b81f442/runs.tar.xz")
    expected = json.loads((workspace.folder / "expected.json").read_text())[run]
    for model in (run, *(f"{run}/{part}" for part in parts)):
        found = workspace.generate(model)
        require(found == expected["text"], f"{model} generates {found!r} instead of {expected['text']!r}")
    check_exports(workspace, run, expected["text"])
    check_resume(workspace, run, expected["losses"])


def lora_run_of_b81f442(folder):
    check_b81f442(folder, "lora", "adapter")


def full_finetune_of_b81f442(folder):
    check_b81f442(folder, "full", "model")


def sharded_checkpoint_of_b81f442(folder):
    check_b81f442(folder, "sharded", "checkpoint/step-4")


def replica_checkpoint_of_b81f442(folder):
    check_b81f442(folder, "replicas", "checkpoint/step-4")


def pretraining_run_of_e799f44(folder):
    workspace = Workspace(folder)
    workspace.extract("e799f44/gpt2_sgd.tar.xz")
    check_exports(workspace, "gpt2_sgd", workspace.generate("gpt2_sgd/checkpoint/step-4"))
    check_resume(workspace, "gpt2_sgd", json.loads((workspace.folder / "gpt2_sgd/losses_to_step_8.json").read_text()))


if __name__ == "__main__":
    run_tests([lora_run_of_b81f442, full_finetune_of_b81f442, sharded_checkpoint_of_b81f442, replica_checkpoint_of_b81f442,
               pretraining_run_of_e799f44], sys.argv[1:])
