"""A killed run resumes to the result of an uninterrupted one, and only with the inputs that it began with."""

import contextlib
import pathlib
import re
import signal

import pytest
from program import BIN, losses, metrics, rhea, signal_after_step, tensors, tiny, write_texts
from tiny_base import finetune, make_base, prepare, read_lines, require_error, settings, write_chats

pytestmark = pytest.mark.core

STEPS = "training.steps=60 training.global_batch_size=2 checkpoint.interval=5 checkpoint.keep_latest_k=2".split()
# Training makes the held-out response less likely, so the best weights are from before the kill.
SELECTION = "validation.path=held_out.jsonl eval.freq=4 eval.metric=loss eval.keep_best=true eval.max_new_tokens=2".split()


@pytest.fixture(autouse=True)
def inputs(tmp_path):
    with contextlib.chdir(prepare(tmp_path)):
        write_chats("held_out.jsonl", count=4, question="And {}?", answer="Q" * 40)
        write_texts(".", documents=4)
        yield


def outcome(run):
    names = ["step", "loss", "grad_norm", "lr", "tokens", "validation_loss"]
    return {
        "metrics": [[line.get(name) for name in names] for line in metrics(run)],
        "checkpoints": {path.name: tensors(path) for path in pathlib.Path(run, "checkpoint").iterdir()},
        "best": {path.name: tensors(path) for path in pathlib.Path(run).glob("best/*")},
        "adapter": tensors(f"{run}/adapter"),
    }


def check_resume(number, status, *command):
    """Returns the outcome that both runs have."""
    rhea(*command, "job.dump_folder=whole")
    assert signal_after_step([BIN / "rhea", *command], 17, number) == status
    resumed_after = int(re.search(r"after step (\d+)", rhea("resume", "run").stderr)[1])
    assert (17 if status == 0 else 10) <= resumed_after < 60
    found = outcome("run")
    assert found == outcome("whole")
    assert sorted(found["checkpoints"]) == ["step-55", "step-60"]
    return found


def test_a_killed_finetune():
    command = ["finetune", *settings(".", *STEPS, *SELECTION, "adapter.dropout=0.1", "optimizer.lr=0.003")]
    found = check_resume(signal.SIGKILL, -signal.SIGKILL, *command)
    history = read_lines("run/eval/history.jsonl")
    assert [line["step"] for line in history] == list(range(0, 61, 4))
    best = min(history[1:], key=lambda line: line["metrics"]["loss"]["value"])["step"]
    assert best < 10 and list(found["best"]) == [f"step-{best}"]
    assert set(found["adapter"].values()) & set(found["best"][f"step-{best}"].values())


def test_a_stopped_pretraining():
    check_resume(signal.SIGTERM, 75, "pretrain", *tiny(".", checkpoint__enable="true"), *STEPS)


def test_a_corrupt_checkpoint_is_skipped():
    finetune(".")
    expected = tensors("run/checkpoint/step-4")
    (state,) = pathlib.Path("run/checkpoint/step-4").glob("optimizer*.safetensors")
    state.write_bytes(state.read_bytes()[:-4] + b"\x01" * 4)
    assert "after step 2" in rhea("resume", "run").stderr
    assert tensors("run/checkpoint/step-4") == expected


def test_changed_inputs_are_rejected():
    finetune(".")
    before = losses("run")
    longer = ["resume", "run", "training.steps=6"]
    require_error(rhea("resume", "run", "optimizer.lr=0.5", check=False), "optimizer.lr")
    require_error(rhea(*longer, "adapter.alpha=3", check=False), "adapter.alpha")
    require_error(rhea(*longer, f"model.path={make_base('other', seed=1)}", check=False), "another model")
    write_chats("chats.jsonl", answer="Yep.")
    require_error(rhea(*longer, check=False), "checkpoint.exclude_from_loading=data")
    assert losses("run") == before
    rhea(*longer, "checkpoint.exclude_from_loading=data")
    assert list(losses("run")) == [1, 2, 3, 4, 5, 6]
