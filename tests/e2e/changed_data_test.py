"""What a fine-tune has found, selected and scored belongs to its data, and to all of it."""

import json
import random
import re
import shutil

import pytest
from finetune_replicas_test import FinetuneJob
from program import losses, metrics, rhea, tensors
from tiny_base import make_base

SETTINGS = """model.path=base dataset.path=data.jsonl dataset.cache_folder=cache training.seq_len=128 training.global_batch_size=2
    optimizer.lr=3e-3 training.mixed_precision_param=float32 result.answers=0 eval.max_new_tokens=1 metrics.log_freq=1""".split()


def write_answers(path, letters, numbers=range(120)):
    rng = random.Random(numbers[0])
    records = [{"prompt": f"Q{i}", "completion": "".join(rng.choices(letters, k=8))} for i in numbers]
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


def train(folder, name, *overrides):
    rhea("finetune", *SETTINGS, "validation.path=held_out.jsonl", f"job.dump_folder={name}", *overrides, cwd=folder)
    return folder / name


@pytest.fixture
def inputs(tmp_path):
    make_base(tmp_path / "base")
    write_answers(tmp_path / "held_out.jsonl", "abcd", range(200, 212))
    write_answers(tmp_path / "data.jsonl", "wxyz")


@pytest.fixture
def run(tmp_path, inputs):
    """A run that has found its length. Its training data has since been replaced."""
    write_answers(tmp_path / "data.jsonl", "abcd")
    run = train(tmp_path, "run", "checkpoint.interval=5", "checkpoint.keep_latest_k=2")
    write_answers(tmp_path / "data.jsonl", "wxyz")
    return run


def remove_results(run):
    shutil.rmtree(run / "adapter")
    for name in ("result.json", "eval/results.json"):
        (run / name).unlink()


def test_a_restarted_run_inherits_no_weights(tmp_path, run):
    remove_results(run)
    shutil.rmtree(run / "checkpoint")  # as after a kill before the first checkpoint
    restarted = tensors(train(tmp_path, "run", "checkpoint.interval=5") / "adapter")
    fresh = tensors(train(tmp_path, "fresh") / "adapter")
    assert [name for name in fresh if restarted[name] != fresh[name]] == []


def result_of(run):
    return json.loads((run / "result.json").read_text())


def rerun(command, folder, *overrides):
    arguments = [*SETTINGS, "validation.path=held_out.jsonl", "job.dump_folder=run", *overrides]
    return rhea(command, *arguments, cwd=folder, check=False)


@pytest.mark.parametrize("was_killed", [False, True])
def test_a_resume_on_other_data_trains_on_it_and_ships_that(tmp_path, run, was_killed):
    old_length = max(losses(run))
    if was_killed:  # late in the decay
        remove_results(run)
        shutil.rmtree(run / f"checkpoint/step-{old_length}")
    rhea("resume", run, "checkpoint.exclude_from_loading=data", "eval.keep_best=true", "eval.freq=5", cwd=tmp_path)
    assert result_of(run)["step"] > old_length + 30
    (best,) = (run / "best").glob("step-*[0-9]")
    last = run / f"checkpoint/step-{result_of(run)['step']}"
    assert (best / "rhea.json").read_text() == (last / "rhea.json").read_text()


def test_a_new_run_does_not_inherit_the_found_length(tmp_path, run):
    start = [f"checkpoint.initial_load_path={run}", "checkpoint.initial_load_model_only=false"]
    new = train(tmp_path, "new", *start, "checkpoint.exclude_from_loading=data,lr_scheduler")
    assert len(losses(new)) > 30


@pytest.mark.parametrize("command", ["finetune", "validate"])
@pytest.mark.parametrize("overrides", [[], ["training.steps=5", "checkpoint.exclude_from_loading=data"]])
def test_a_run_at_its_limit_is_not_done_with_other_data(tmp_path, run, command, overrides):
    result = rerun(command, tmp_path, *overrides)
    assert result.returncode == 2 and "has changed" in result.stderr


@pytest.mark.core
def test_a_finished_run_notices_an_edited_reward_script(tmp_path, inputs):
    command = ["grpo", "model.path=base", "dataset.path=held_out.jsonl", "job.dump_folder=grpo", "training.steps=1"]
    command += ["training.seq_len=64", "grpo.max_new_tokens=2", "grpo.rewards=program", "grpo.reward_command=sh reward.sh"]
    command += ["validation.path=held_out.jsonl"]
    (tmp_path / "reward.sh").write_text("while read -r line; do echo 1; done")
    rhea(*command, cwd=tmp_path)
    (tmp_path / "reward.sh").write_text("while read -r line; do echo 2; done")
    for overrides in ([], ["result.merged_model=true"]):
        result = rhea(*command, *overrides, cwd=tmp_path, check=False)
        assert result.returncode == 2 and "the reward program has changed" in result.stderr


@pytest.mark.parametrize(
    ("name", "program"), [("reward", "./reward"), ("reward.py", "python3 -m reward"), ("reward.py", 'python3 "reward.py"')]
)
def test_a_reward_script_is_recognized_however_it_is_started(tmp_path, inputs, name, program):
    command = ["grpo", "model.path=base", "dataset.path=held_out.jsonl", "job.dump_folder=grpo", "training.steps=1"]
    command += ["training.seq_len=64", "grpo.max_new_tokens=2", "grpo.rewards=program", f"grpo.reward_command={program}"]
    command += ["validation.path=held_out.jsonl"]
    script = tmp_path / name
    script.write_text("#!/usr/bin/env python3\nimport sys\nfor line in sys.stdin: print(1, flush=True)\n")
    script.chmod(0o755)
    rhea(*command, cwd=tmp_path)
    script.write_text(script.read_text().replace("print(1", "print(2"))
    result = rhea(*command, cwd=tmp_path, check=False)
    assert result.returncode == 2 and "the reward program has changed" in result.stderr


def test_the_texts_of_a_mixture_count_for_its_length_and_verdict(tmp_path, run):
    write_answers(tmp_path / "replay.jsonl", "abcd", range(400, 530))
    texts = ({"text": f"the quick brown fox {i} jumps over the lazy dog"} for i in range(300))
    (tmp_path / "texts.jsonl").write_text("".join(json.dumps(text) + "\n" for text in texts))
    mixture = ["model.path=run", "dataset.path=replay.jsonl,texts.jsonl", "optimizer.lr=3e-4", "job.dump_folder=mixed"]
    said = " ".join(rhea("finetune", *SETTINGS, *mixture, cwd=tmp_path).stdout.split())
    rhea("finetune", *SETTINGS, *mixture, "dataset.epochs=6", "job.dump_folder=longest", cwd=tmp_path)
    found, longest = (metrics(tmp_path / name)[-1]["validation_loss"] for name in ("mixed", "longest"))
    assert found < 1.2 * longest
    assert float(re.search(r"On all held-out data.*? to (\d+\.\d+)", said)[1]) == pytest.approx(found, abs=1e-3)


def test_explicit_steps_win_over_the_default_epochs(tmp_path, inputs):
    for steps in (150, 160):
        assert max(losses(train(tmp_path, "steps", "dataset.path=held_out.jsonl", f"training.steps={steps}"))) == steps


def test_qat_from_the_best_weights_has_the_rate_of_qat_from_the_run(tmp_path, run):
    def rate(model):
        plan = rhea("validate", f"model.path={model}", "model.qat=q4_0", "training.seq_len=128", cwd=tmp_path).stdout
        return float(re.search(r"learning rate (\S+)", plan)[1])

    assert rate("run/best") == rate("run") < rate("base")


@pytest.mark.timing
def test_a_finished_replica_writes_results_without_a_lighthouse(tmp_path, inputs, monkeypatch):
    monkeypatch.chdir(tmp_path)
    job = FinetuneJob(tmp_path, "job", [*SETTINGS, "dataset.epochs=1"], replicas=1)
    job.wait_for_the_end()
    rhea("resume", job.run(0), "result.merged_model=true", timeout=120)
    assert (job.run(0) / "model/model.safetensors").exists()


def test_edited_example_weights_are_other_data(tmp_path, inputs):
    def write_weights(good, bad):
        answers = [("abcdabcd", good), ("wxyzwxyz", bad)] * 20
        records = ({"prompt": f"Q{i}", "completion": text, "w": weight} for i, (text, weight) in enumerate(answers))
        (tmp_path / "data.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))

    own = ["dataset.weight_column=w", "eval.keep_best=true", "eval.metric=loss"]
    held_out = ({"prompt": f"Q{i}", "completion": "abcdabcd", "w": 1} for i in range(50, 54))
    (tmp_path / "held_out.jsonl").write_text("".join(json.dumps(record) + "\n" for record in held_out))
    own += ["eval.kind=generation", "dataset.epochs=6", "eval.freq=40"]
    write_weights(9, 0.01)
    before = tensors(train(tmp_path, "weighted", *own) / "adapter")
    write_weights(0.01, 9)
    assert tensors(train(tmp_path, "weighted", *own, "checkpoint.exclude_from_loading=data") / "adapter") != before


def test_the_best_weights_return_with_their_data(tmp_path, run):
    own = ["dataset.epochs=1", "eval.keep_best=true", "eval.freq=5", "eval.metric=loss", "checkpoint.keep_latest_k=0"]
    own.append("model.path=run")  # which the new data makes worse
    worse = train(tmp_path, "worse", *own)
    best, last = tensors(worse / "adapter"), result_of(worse)["step"]
    assert result_of(worse)["best_step"] < last
    other = ["dataset.path=held_out.jsonl", "checkpoint.exclude_from_loading=data"]
    shutil.rmtree(worse / f"checkpoint/step-{result_of(train(tmp_path, 'worse', *own, *other))['step']}")
    assert tensors(train(tmp_path, "worse", *own) / "adapter") == best


@pytest.mark.parametrize("command", ["finetune", "validate"])
def test_a_repeated_restart_of_the_data_is_a_finished_run(tmp_path, run, command):
    restart = ["checkpoint.exclude_from_loading=data", "dataset.epochs=2"]
    train(tmp_path, "run", *restart)
    for change, words in (("optimizer.lr=1e-4", "other settings"), ("dataset.epochs=1", "beyond dataset.epochs")):
        result = rerun(command, tmp_path, *restart, change)
        assert result.returncode == 2 and words in result.stderr


def test_an_adapter_is_scored_on_what_its_run_held_out(tmp_path, run):
    rhea("eval", run / "adapter", "eval.output=scores", cwd=tmp_path)
    assert "Q211" in (tmp_path / "scores/examples.jsonl").read_text()


@pytest.mark.core
def test_a_run_keeps_the_split_of_the_run_that_it_starts_from(tmp_path, inputs):
    own = ["validation.path=", "training.steps=2"]
    train(tmp_path, "parent", *own, "validation.split_by=prompt_text")
    child = train(tmp_path, "child", *own, "model.path=parent/adapter")
    assert 'split_by = "prompt_text"' in (child / "config.toml").read_text()


@pytest.mark.core
def test_pretraining_notices_other_tokens_of_the_same_lengths(tmp_path):
    make_base(tmp_path / "base")
    command = "pretrain model.flavor=debugmodel_tiny tokenizer.path=base dataset.path=text.txt training.seq_len=16".split()
    command.append("dataset.cache_folder=cache")
    (tmp_path / "text.txt").write_text("abcd" * 200)
    rhea(*command, "training.steps=1", cwd=tmp_path)
    (tmp_path / "text.txt").write_text("abxd" * 200)
    result = rhea(*command, "training.steps=2", cwd=tmp_path, check=False)
    assert result.returncode == 2 and "the data has changed" in result.stderr


@pytest.mark.parametrize("name", ["USR1", "TERM"])
@pytest.mark.timing
def test_a_signal_that_reaches_the_reward_program_too_is_a_stop(tmp_path, inputs, name):
    script = f"n=0; while read -r line; do n=$((n + 1)); [ $n != 200 ] || kill -{name} $PPID $$; echo 1; done"
    command = ["grpo", "model.path=base", "dataset.path=held_out.jsonl", "job.dump_folder=grpo", "job.fail_if_unfinished=true"]
    command += ["training.seq_len=64", "grpo.max_new_tokens=2", "grpo.rewards=program", f"grpo.reward_command={script}"]
    result = rhea(*command, "training.steps=99", "validation.enable=false", cwd=tmp_path, check=False)
    assert result.returncode == 75 and list(tmp_path.glob("grpo/checkpoint/step-*")), result.stderr


def test_a_trained_prompt_with_a_new_response_is_not_held_out(tmp_path, inputs):
    def held_out(name, *overrides):
        examples = train(tmp_path, name, "validation.path=", "training.steps=2", *overrides) / "eval/examples.jsonl"
        return set(re.findall(r"Q\d+", examples.read_text()))

    first = held_out("parent")
    write_answers(tmp_path / "edited.jsonl", "mnop")
    assert first and held_out("child", "model.path=parent", "dataset.path=edited.jsonl", "validation.share=0.4") == first
    rhea("eval", "child", "eval.output=scores", cwd=tmp_path)
    assert set(re.findall(r"Q\d+", (tmp_path / "scores/examples.jsonl").read_text())) == first


def test_a_full_finetune_that_found_its_length_takes_its_command_again(tmp_path, inputs):
    own = ["adapter.kind=none", "eval.find_length=true", "job.dump_folder=full"]
    assert rerun("finetune", tmp_path, *own).returncode == 0
    assert "nothing to do" in rerun("finetune", tmp_path, *own).stderr
