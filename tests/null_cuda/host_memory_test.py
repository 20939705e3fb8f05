"""What a full fine-tune on a GPU holds in the host's memory, against its plan."""

import pathlib
import re
import shlex
import time

import pytest
from null_runtime import GIB, Process
from program import tensors
from workloads import finetuning

pytestmark = [pytest.mark.named("null_cuda.host_memory"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

FULL = ["adapter.kind=none", "checkpoint.enable=true", "checkpoint.interval=2", "checkpoint.keep_latest_k=1", "training.steps=3"]


def planned_and_held(run):
    """Waits for its end. RssAnon leaves out mapped files and the null runtime's device memory."""
    held = 0
    while run.process.poll() is None:
        found = re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{run.process.pid}/status").read_text())
        held = max(held, int(found[1]) * 1024 if found else 0)
        time.sleep(0.002)
    planned = float(re.search(r"planned host memory.* ([\d.]+) GiB in all", run.finish().output())[1]) * GIB
    print(f"  {planned / GIB:.2f} GiB planned, {held / GIB:.2f} held", flush=True)
    return planned, held


@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["checkpoint.async_mode=disabled"],
        ["training.dtype=bfloat16", "optimizer.name=AdamW8bit", "checkpoint.async_mode=async"],
    ],
)
def test_the_plan_bounds_what_is_held(folder, settings):
    planned, held = planned_and_held(Process(folder, finetuning(folder, "135M", *FULL, *settings)))
    assert held <= planned <= 1.2 * held


def test_it_saves_under_a_cap_below_the_plan(folder):
    """With its copy of the checkpoint, the run is planned to hold 1.8 GiB."""
    command = shlex.join(map(str, finetuning(folder, "135M", *FULL, f"job.dump_folder={folder}/run")))
    run = Process(folder, ["sh", "-c", f"ulimit -d {1300 * 1024} && exec {command}"])
    planned, held = planned_and_held(run)
    assert "checkpoints are written piece by piece" in run.output() and held <= planned <= 1.2 * held
    assert sum(map(len, tensors(f"{folder}/run/checkpoint/step-3").values())) > 1.5 * GIB
