"""A run on indexed examples ends on its best weights, draws new noise in each step, and never trains on wrong gradients."""

import pathlib
import re
import shutil

import pytest
from grpo_setup import curve
from program import BIN, rhea
from replica_job import start_lighthouse
from tiny_base import require_error, warnings_of

SETTINGS = """dataset.cache_folder=cache job.dump_folder=run training.local_batch_size=20 training.steps=60 optimizer.lr=0.05
    lr_scheduler.warmup_steps=1 lr_scheduler.total_steps=9999 validation.enable=true validation.share=0.1 validation.freq=10
    metrics.final_plot=false""".split()
FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def train(*settings, **options):
    return rhea("run", BIN / "indexed_runner", *SETTINGS, *settings, **options)


def restored_weights(result):
    found = re.search(r"lowest validation loss, from (\S+)", result.stderr)
    return found and found[1]


def test_a_negative_loss_can_be_the_lowest():
    result = train("test.offset=-1", "test.wrong_from=30")
    losses = curve("run", "validation_loss")
    assert min(losses) < 0 < losses[-1] and not warnings_of(result, "has changed")
    assert restored_weights(result) == f"run/best/step-{10 * (1 + losses.index(min(losses)))}"


@pytest.mark.parametrize("change", [["test.slope=-9", "checkpoint.exclude_from_loading=data"], ["test.offset=9"]])
def test_a_loss_on_other_examples_or_of_another_objective_does_not_compete(change):
    train()
    result = rhea("resume", "run", "training.steps=70", *change)
    assert warnings_of(result, "chosen anew") and not restored_weights(result)


def test_a_replica_gets_the_best_weights_of_steps_that_it_missed():
    lighthouse, port = start_lighthouse("lighthouse.log", "--min_replicas=1", "--bind=127.0.0.1:0", "--join_timeout_ms=100")
    job = [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2", "test.wrong_from=30"]
    try:
        first = train(*job, "fault_tolerance.replica_id=0", env={"AS_REPLICA": "1"})
        second = train(*job, "fault_tolerance.replica_id=1", "training.steps=80", env={"AS_REPLICA": "1"})
    finally:
        lighthouse.kill()
        lighthouse.wait()
    assert "replica-0/best" in restored_weights(first) and restored_weights(second) == restored_weights(first)


def test_noise_outside_the_objective_is_new_in_each_step():
    log = train("validation.share=0", "training.local_batch_size=200", "training.steps=3").stderr
    assert len({round(float(noise), 2) for noise in re.findall(r"outside the objective: (\S+)", log)}) == 3


def test_a_second_module_is_rejected_if_a_resume_would_reset_it():
    require_error(train("test.misuse=twin", "training.steps=2", check=False), "a run saves one model")
    for harmless in ("idle_twin", "registered_twin"):
        result = train(f"test.misuse={harmless}", "training.steps=2", f"job.dump_folder={harmless}")
        assert "a run saves one model" not in result.stderr


def test_fsdp_rejects_a_matrix_outside_its_layer():
    require_error(train(*FSDP, "test.misuse=last", check=False), "after the last layer")
    require_error(train(*FSDP, "test.misuse=next", check=False), "only its own matrices")


@pytest.mark.parametrize("kind", ["chained", "probed"])
def test_fsdp_has_the_gradients_of_all_passes(kind):
    steps = [f"test.input={kind}", "validation.share=0", "training.global_batch_size=80", "training.steps=3"]
    train(*steps)
    train(*steps, *FSDP, "job.dump_folder=sharded")
    assert curve("sharded", "grad_norm") == pytest.approx(curve("run", "grad_norm"), rel=1e-4)


def test_gradients_that_would_be_wrong_are_rejected():
    for words, *settings in (
        ("no second derivative", "test.input=second_order"),
        ("activation_checkpoint.mode=none", "test.input=probed", "activation_checkpoint.mode=full"),
    ):
        result = train("validation.share=0", *settings, check=False)
        assert result.returncode != 0 and words in result.stderr


def test_a_rollback_leaves_the_later_best_weights():
    settings = ["test.wrong_from=30", "checkpoint.interval=20", "checkpoint.keep_latest_k=5"]
    assert restored_weights(train(*settings)) == "run/best/step-30"
    train(*settings, "checkpoint.load_step=20", "optimizer.lr=0.2")
    assert pathlib.Path("run/checkpoint/left-1/best/step-30").exists()


def test_another_run_starts_from_the_best_weights():
    best = restored_weights(train("test.wrong_from=30"))
    assert f"started from {best}" in train("checkpoint.initial_load_path=run", "job.dump_folder=child").stderr


def test_a_run_that_kept_only_its_weights_is_not_trained_again():
    settings = ["checkpoint.last_save_model_only=true", "checkpoint.interval=50"]
    train(*settings)
    assert "nothing was trained now" in train(*settings).stderr


def test_a_loss_on_fewer_held_out_examples_does_not_compete():
    train("validation.steps=1", "validation.local_batch_size=1")
    assert not restored_weights(train("validation.steps=1", "validation.local_batch_size=8", "training.steps=70"))


@pytest.mark.parametrize("change", ["test.slope=-9", "validation.share=0"])
def test_another_run_does_not_start_from_the_best_weights_of_an_earlier_round(change):
    train("test.wrong_from=30")
    train(change, "training.steps=70", "checkpoint.exclude_from_loading=data")
    assert "started from run/checkpoint/step-70" in train("checkpoint.initial_load_path=run", "job.dump_folder=child").stderr


def test_the_best_weights_of_replicas_reach_a_child_and_do_not_outlast_a_rollback():
    lighthouse, port = start_lighthouse("lighthouse.log", "--min_replicas=1", "--bind=127.0.0.1:0", "--join_timeout_ms=100")
    job = [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2", "test.wrong_from=30"]
    job.append("checkpoint.interval=20")
    rollback = ["fault_tolerance.replica_id=0", "checkpoint.load_step=20", "optimizer.lr=0.001"]
    try:
        best = restored_weights(train(*job, "fault_tolerance.replica_id=1", env={"AS_REPLICA": "1"}))
        child = train("checkpoint.initial_load_path=run", "job.dump_folder=child")
        again = train(*job, *rollback, env={"AS_REPLICA": "1"})
    finally:
        lighthouse.kill()
        lighthouse.wait()
    assert f"started from {best}" in child.stderr
    assert "replica-1" not in (restored_weights(again) or "")


def test_other_examples_with_the_same_indices_are_validated():
    train("validation.share=0")
    child = train("checkpoint.initial_load_path=run", "job.dump_folder=child", "test.slope=-3", "test.wrong_from=30")
    assert len(curve("child", "validation_loss")) == 6 and restored_weights(child)


def test_a_stop_in_the_last_validation_does_not_lose_the_last_steps():
    train("training.steps=10")
    shutil.copytree("run/best", "earlier")
    train("training.steps=20")
    expected = curve("run", "validation_loss")
    shutil.rmtree("run/best")
    shutil.move("earlier", "run/best")
    metrics = pathlib.Path("run/metrics.jsonl")
    metrics.write_text("".join(metrics.read_text().splitlines(keepends=True)[:-1]))
    assert not restored_weights(train("training.steps=20"))
    assert curve("run", "validation_loss") == expected
