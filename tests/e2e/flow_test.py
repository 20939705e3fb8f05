"""recipes/flow.cpp, a trainer of examples that are not tokens: in each layout, resumed, and with the guide's edit on replicas."""

import contextlib
import pathlib
import signal
import struct
import subprocess
import zlib

import numpy as np
import pytest
from commands_test import edited_recipe
from finetune_replicas_test import FinetuneJob
from flow_setup import flow_settings, write_images
from grpo_setup import curve
from program import BIN, ROOT, logged_step, losses, metrics, rhea, tensors, wait_until_step
from replica_job import Job
from tiny_base import require_error

pytestmark = pytest.mark.timing

FLOW = BIN / "flow_runner"
FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]


@pytest.fixture(autouse=True)
def here(tmp_path):
    with contextlib.chdir(tmp_path):
        write_images(tmp_path / "images")
        yield tmp_path


def flow(run, *settings, **options):
    return rhea("run", FLOW, *flow_settings(pathlib.Path.cwd()), f"job.dump_folder={run}", *settings, **options)


def pixels_of(png):
    data = pathlib.Path(png).read_bytes()
    width, height = struct.unpack(">2I", data[16:24])
    (size,) = struct.unpack(">I", data[33:37])
    assert struct.unpack(">I", data[41 + size : 45 + size])[0] == zlib.crc32(data[37 : 41 + size])
    return np.frombuffer(zlib.decompress(data[41 : 41 + size]), np.uint8).reshape(height, width + 1)[:, 1:]


def test_the_loss_does_not_depend_on_the_layout():
    """The 90 training images end within step 12, so some microbatches are empty."""
    whole_epoch = ["dataset.epochs=1", "training.steps=99", "validation.max_examples=10"]
    layouts = {
        "whole": ["training.local_batch_size=8"],
        "accumulated": [],
        "ddp": ["--nproc=2"],
        "fsdp": FSDP,
        "recomputed": [*FSDP, "activation_checkpoint.mode=full", "training.accumulate_unsharded=true"],
    }
    for run, settings in layouts.items():
        flow(run, *whole_epoch, *settings)
        for name in "loss", "grad_norm", "validation_loss", "examples":
            assert curve(run, name) and np.allclose(curve(run, name), curve("whole", name), rtol=2e-4), (run, name)
    assert curve("whole", "examples")[-1] + curve("whole", "validation_examples")[-1] == 100


def test_it_learns_and_draws_each_class():
    log = flow(
        "run", "training.steps=150", "training.local_batch_size=8", "validation.freq=50", "flow.samples_per_class=2"
    ).stderr
    brightness = pixels_of("run/samples.png").reshape(10, -1).mean(1)
    assert np.corrcoef(brightness, np.arange(10))[0, 1] > 0.9
    assert not [word for word in ("token", "perplexity", "bits", "tps", "corpus") if word in log + str(metrics("run"))]
    assert not list(pathlib.Path("run").rglob("tokenizer*"))
    require_error(rhea("generate", "run", "Hi", check=False), "not a language model")
    rhea("plot", "run")
    rhea("report", "run")


def test_a_killed_run_resumes_bitwise():
    length = ["lr_scheduler.total_steps=8", "lr_scheduler.min_lr_factor=0.5", "checkpoint.interval=2", *FSDP]
    endless = [
        BIN / "rhea",
        "run",
        FLOW,
        *flow_settings(pathlib.Path.cwd()),
        *length,
        "job.dump_folder=killed",
        "training.steps=99999",
    ]
    with subprocess.Popen(endless, stderr=subprocess.DEVNULL, start_new_session=True) as process:
        wait_until_step(process, "killed", 5)
        subprocess.run(["pkill", f"-{signal.SIGKILL}", "--session", str(process.pid)], check=True)
    steps = logged_step("killed") + 3
    rhea("resume", "killed", f"training.steps={steps}")
    flow("run", *length, f"training.steps={steps}")
    assert tensors(f"run/checkpoint/step-{steps}") == tensors(f"killed/checkpoint/step-{steps}") != {}


def test_the_samples_come_from_the_best_weights():
    """The rate grows until it spoils the model."""
    settings = ["flow.samples_per_class=1", "optimizer.lr=30", "lr_scheduler.warmup_steps=600", "lr_scheduler.total_steps=9999"]
    flow("run", *settings, "training.steps=12", "validation.freq=1")
    best = 1 + int(np.argmin(curve("run", "validation_loss")))
    assert best < 12
    flow("short", *settings, f"training.steps={best}", "validation.freq=1")
    assert np.array_equal(pixels_of("run/samples.png"), pixels_of("short/samples.png"))
    pathlib.Path("run/samples.png").unlink()
    flow("run", *settings, "training.steps=12", "validation.freq=1")
    assert np.array_equal(pixels_of("run/samples.png"), pixels_of("short/samples.png"))


def test_other_images_and_keys_of_text_are_rejected(here):
    flow("run", "training.mixed_precision_param=bfloat16")
    write_images(here / "images", seed=1)
    for steps in 6, 9:
        result = flow("run", "training.mixed_precision_param=bfloat16", f"training.steps={steps}", check=False)
        require_error(result, "the data has changed (the examples)")
    for key in "training.seq_len=4", "dataset.path=texts", "parallelism.tensor_parallel_degree=2":
        require_error(flow("other", key, check=False), "has no key")
    require_error(flow("other", "flow.data=nowhere", check=False), "dataset-fashion-mnist")


class FlowJob(FinetuneJob):
    recipe = "my_flow.cpp"

    def start(self, number, *overrides):
        return Job.start(self, number, f"job.dump_folder={self.folder}", *overrides)


def test_the_guide_makes_a_copy_fault_tolerant(here):
    rhea("cp", "flow", "my_flow.cpp")
    pathlib.Path("my_flow.cpp").write_text(edited_recipe((ROOT / "docs/fault_tolerance.md").read_text(), "flow"))
    rhea("run", "my_flow.cpp", "--help", timeout=900)
    length = ["training.steps=150", "validation.freq=50", "optimizer.lr=1e-4"]
    job = FlowJob(here, "job", [*flow_settings(here), *length], replicas=2)
    job.wait_for_steps()
    job.kill(1)
    job.heal(1)
    job.wait_for_the_end()
    flow("plain", *length)
    expected = losses("plain")
    for found in map(losses, map(job.run, range(2))):
        assert max(found) == 150 and np.allclose(
            [found[step][0] for step in found], [expected[step][0] for step in found], rtol=1e-4
        )
    endless = FlowJob(here, "endless", [*flow_settings(here), "training.steps=99999"], replicas=2)
    endless.wait_for_steps()
    endless.kill(1)
    write_images(here / "others", seed=1)
    for setting, words in ("flow.data=others", "the examples"), ("flow.single_blocks=2", "flow.single_blocks"):
        stranger = endless.start(1, setting, f"job.dump_folder={setting.partition('=')[0]}")
        assert stranger.wait(60) == 2 and words in endless.tail(1), endless.tail(1)
    endless.end()
