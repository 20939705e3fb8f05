"""Stages of pre-training, spikes, and groups of seeds."""

import collections
import json
import pathlib
import random
import re
import shutil
import statistics

import changed_llama
import program
import pytest
import tiny_base
import tokenizers
import torch
import transformers
from changed_llama import train
from tiny_base import require_error

DDP = ["--nproc", 2]
FSDP = [*DDP, "parallelism.data_parallel_shard_degree=2"]
LISTED = "change.habit=list"


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program.write_texts(".")


def write(path, texts):
    pathlib.Path(path).write_text("".join(json.dumps({"text": text}) + "\n" for text in texts))


def pretrain(run, *settings, check=True):
    return program.rhea("pretrain", *program.tiny(".", job__dump_folder=run), *settings, check=check)


def resume(run, *settings, check=True):
    return program.rhea("resume", run, *settings, check=check, env={"OMP_NUM_THREADS": "1"})


def numbered_datasets():
    """Writes three datasets in which each word is a token that occurs once. Returns the tokens of each."""
    base = tiny_base.make_base("base")
    tokenizer = tokenizers.Tokenizer.from_file(f"{base}/tokenizer.json")
    tokens = {}
    for name in "abc":
        words = [f"<{name}{number}>" for number in range(400)]
        tokenizer.add_tokens(words)
        tokens[name] = {tokenizer.token_to_id(word) for word in words}
        write(f"{name}.jsonl", ["".join(words[first : first + 20]) for first in range(0, 400, 20)])
    tokenizer.save(f"{base}/tokenizer.json")
    return tokens


NUMBERED = [
    LISTED,
    "tokenizer.path=base",
    "model.vocab_size=2048",
    "dataset.add_bos=true",
    "dataset.epochs=1",
    "training.seq_len=8",
]
BATCH = ["training.global_batch_size=2", "training.local_batch_size=1"]


def times_trained(*runs):
    return collections.Counter(token for run in runs for _, targets in changed_llama.rows(run) for token in targets)


@pytest.mark.parametrize("ranks", [[], DDP])
def test_no_token_is_repeated_or_lost_between_stages(ranks):
    tokens = numbered_datasets()
    train("run", *NUMBERED, *BATCH, "dataset.path=a.jsonl,b.jsonl", "dataset.weights=0.9,0.1", "training.steps=5", *ranks)
    resume("run", "dataset.weights=0.3,0.7", "training.steps=10")
    resume("run", "dataset.path=c.jsonl,a.jsonl,b.jsonl", "dataset.weights=2,1,1", "training.seq_len=13", "training.steps=16")
    for steps, name, share in [(range(1, 6), "a", 9), (range(6, 11), "a", 3), (range(11, 17), "c", 6)]:
        sequences = [targets for step, targets in changed_llama.rows("run") if step in steps]
        assert abs(sum(bool(tokens[name] & set(targets)) for targets in sequences) - share) <= 1
    for name in "abc":
        resume("run", f"dataset.path={name}.jsonl", "dataset.weights=[]", "training.steps=999")
    times = times_trained("run")
    assert {times[token] for token in set.union(*tokens.values())} == {1}


@pytest.mark.scalable
@pytest.mark.parametrize("seed", range(program.repeats(1, 20)))
def test_a_random_history_of_stages_trains_each_token_once(seed):
    draw, tokens = random.Random(seed), numbered_datasets()
    train("run", *NUMBERED, *BATCH, "dataset.path=a.jsonl", "training.steps=2")
    for steps in (4, 6, 8):
        names = draw.sample("abc", draw.randint(2, 3))
        paths = ",".join(f"{name}.jsonl" for name in names)
        weights = ",".join(str(draw.randint(1, 4)) for _ in names)
        length = f"training.seq_len={draw.randint(5, 16)}"
        resume("run", f"dataset.path={paths}", f"dataset.weights={weights}", length, f"training.steps={steps}")
    for name in "abc":
        resume("run", f"dataset.path={name}.jsonl", "dataset.weights=[]", "training.steps=999")
    times = times_trained("run")
    assert {times[token] for token in set.union(*tokens.values())} == {1}


def test_a_new_run_goes_on_in_the_data_of_its_weights():
    tokens = numbered_datasets()
    train("first", *NUMBERED, "dataset.path=a.jsonl")
    train("second", *NUMBERED, "dataset.path=a.jsonl", "checkpoint.initial_load_path=first", "debug.seed=2", "training.steps=999")
    times = times_trained("first", "second")
    assert {times[token] for token in tokens["a"]} == {1}


@pytest.mark.parametrize("streaming", ["false", "true"])
def test_a_stage_resumes_bitwise(streaming):
    numbered_datasets()
    data = [
        "dataset.path=a.jsonl,b.jsonl",
        "dataset.weights=1,1",
        f"dataset.streaming={streaming}",
        "lr_scheduler.total_steps=12",
    ]
    train("whole", *NUMBERED, *data, "training.steps=4", "checkpoint.interval=2")
    stage = ["dataset.weights=1,3", "training.seq_len=12", "training.steps=12"]
    assert resume("whole", *stage).stderr.count("continues where it was") == 2
    assert max(count for token, count in times_trained("whole").items() if token > 300) == 1
    expected = program.tensors("whole/checkpoint/step-12")
    for last_saved in (8, 4):  # what a kill leaves within the stage, and before its first checkpoint
        pathlib.Path("whole/outcome.jsonl").unlink(missing_ok=True)
        for step in range(last_saved + 2, 13, 2):
            shutil.rmtree(f"whole/checkpoint/step-{step}")
        resume("whole")
        assert program.tensors("whole/checkpoint/step-12") == expected


def test_a_dataset_keeps_its_held_out_documents():
    program.write_texts(".", documents=600)
    write("more.jsonl", [f"other words {number}" for number in range(150)])
    held_out = ["validation.enable=true", "validation.share=0.2", "validation.max_examples=40"]
    both = ["dataset.path=texts.jsonl,more.jsonl", "dataset.weights=1,1"]
    pretrain("run", *held_out, "training.steps=2")
    for child, validation in [("child", held_out), ("unscored", [])]:
        assert "texts.jsonl continues" in pretrain(child, *validation, *both, "checkpoint.initial_load_path=run").stderr
    assert "texts.jsonl continues" in resume("run", *both, "training.steps=4").stderr
    assert "stay held out" in resume("run", "validation.path=more.jsonl", "training.steps=6").stderr
    assert "sequence 1" in program.rhea("data", "inspect", "run", "--step", 6).stdout


def test_a_rollback_can_be_repeated_and_stays_in_its_stage():
    pretrain("run", "training.steps=6", "checkpoint.interval=2", "checkpoint.keep_latest_k=0", "lr_scheduler.total_steps=8")
    require_error(resume("run", "dataset.skip_steps=3", "training.steps=8", check=False), "Go back with checkpoint.load_step")
    resume("run", "checkpoint.load_step=2", "dataset.skip_steps=3")
    assert resume("run", "checkpoint.load_step=2", "dataset.skip_steps=3,4").stderr.count("skip_steps lists this step") == 2
    assert "after step 6" in resume("run", "training.seq_len=48", "training.steps=8").stderr
    require_error(resume("run", "checkpoint.load_step=4", check=False), "add training.seq_len=32")
    resume("run", "checkpoint.load_step=6", "dataset.skip_steps=3,4,7")
    resume("run", "checkpoint.load_step=4", "training.seq_len=32")


def test_the_files_of_a_folder_are_not_new():
    pathlib.Path("folder").mkdir()
    for name in "ab":
        write(f"folder/{name}.jsonl", [f"{name} word {number}" for number in range(200)])
    pretrain("run", "dataset.path=folder", "training.steps=2")
    files = ["dataset.path=folder/a.jsonl,folder/b.jsonl", "dataset.weights=1,2", "training.steps=4"]
    require_error(resume("run", *files, check=False), "with other files")


def test_a_resume_never_repeats_data_unasked():
    write("more.jsonl", ["other words entirely"] * 50)
    pretrain("run", "training.steps=4")
    require_error(resume("run", "dataset.path=texts.jsonl,more.jsonl", "training.steps=8", check=False), "dataset.weights")
    require_error(pretrain("run", "training.seq_len=64", "training.steps=8", check=False), "rhea resume")
    require_error(pretrain("run", "dataset.path=more.jsonl", "training.steps=8", check=False), "changed")


def test_a_new_run_never_repeats_data_unasked():
    write("more.jsonl", ["other words entirely"] * 50)
    pretrain("begun", "training.steps=2")
    pretrain("through", "dataset.epochs=1", "training.steps=999")
    both = "dataset.path=texts.jsonl,more.jsonl"
    require_error(pretrain("child", both, "checkpoint.initial_load_path=begun", check=False), "exclude_from_loading=data")
    pretrain("child", both, "checkpoint.initial_load_path=begun", "checkpoint.exclude_from_loading=data")
    assert "starts a new epoch" in pretrain("later", both, "checkpoint.initial_load_path=through").stderr


def test_a_new_run_cuts_a_text_as_its_weights_knew_it():
    pathlib.Path("book.txt").write_text("".join(f"line {number} of a book\n" for number in range(400)))
    pretrain("run", "dataset.path=book.txt", "validation.enable=true", "validation.share=0.2", "training.steps=2")
    assert "book.txt continues" in pretrain("child", "dataset.path=book.txt", "checkpoint.initial_load_path=run").stderr


def transformers_loss(folder, texts):
    model, tokenizer = (
        transformers.AutoModelForCausalLM.from_pretrained(folder),
        transformers.AutoTokenizer.from_pretrained(folder),
    )
    total = count = 0
    for text in texts:
        ids = torch.tensor([[*tokenizer(text).input_ids, tokenizer.eos_token_id]])
        total += model(ids, labels=ids).loss.item() * (ids.numel() - 1)
        count += ids.numel() - 1
    return total / count


@pytest.mark.parametrize("layout", [[], FSDP])
def test_pre_training_starts_from_a_hugging_face_folder_and_validates_each_dataset(layout):
    tiny_base.make_base("base")
    sets = {
        "train": ["one two", "three four"],
        "wiki": ["some prose here", "and more of it"],
        "math": ["1 + 1 = 2", "6 / 3 = 2", "7"],
    }
    for name, texts in sets.items():
        write(f"{name}.jsonl", texts)
    data = ["dataset.path=train.jsonl", "dataset.epochs=1", "validation.enable=true", "validation.path=wiki.jsonl,math.jsonl"]
    run = ["job.dump_folder=run", "dataset.cache_folder=cache", "optimizer.lr=0", "training.mixed_precision_param=float32"]
    program.rhea(
        "pretrain",
        "checkpoint.initial_load_path=base",
        "training.seq_len=64",
        "lr_scheduler.warmup_steps=0",
        *data,
        *run,
        *layout,
    )
    step, validation = program.metrics("run")
    assert step["loss"] == pytest.approx(transformers_loss("base", sets["train"]), abs=1e-4)
    for name in ("wiki", "math"):
        assert validation[f"validation_loss/{name}"] == pytest.approx(transformers_loss("base", sets[name]), abs=1e-4)
    assert validation["validation_loss"] == pytest.approx(transformers_loss("base", sets["wiki"] + sets["math"]), abs=1e-4)
    assert "validation loss on math" in program.rhea("plot", "run").stdout
    program.rhea("export", "run", "exported", "--type", "F32")
    assert transformers_loss("exported", sets["math"]) == pytest.approx(transformers_loss("base", sets["math"]), abs=1e-4)


def write_junk():
    """Returns settings for a run of 260 steps, of which about the 200th has a document of junk."""
    draw = random.Random(0)
    texts = [" ".join(draw.choices(program.WORDS[:4], k=12)) for _ in range(1500)]
    texts[900] = "".join(chr(draw.randrange(0x4E00, 0x9FFF)) for _ in range(12))
    write("texts.jsonl", texts)
    return ["dataset.shuffle=false", "training.steps=260", "checkpoint.interval=50", "optimizer.lr=0.01"]


def test_logged_lines_carry_the_maxima_and_the_guard_works_after_a_rollback():
    settings = write_junk()
    pretrain("every", *settings)
    pretrain("run", *settings, "metrics.log_freq=40", "checkpoint.keep_latest_k=0")
    resume("run", "checkpoint.load_step=50")
    every, before = program.losses("every"), 0
    for line in program.metrics("run"):
        for index, name in enumerate(["peak_loss", "peak_grad_norm"]):
            step = max(range(before + 1, line["step"] + 1), key=lambda step, index=index: every[step][index])
            assert (line[name], line[f"{name}_step"]) == (every[step][index], step)
        assert line["flops"] > 6 * 0.5 * line["parameters"] * line["tokens"]
        before = line["step"]
    spike = max(range(130, 261), key=lambda step: every[step][0])
    assert spike > 150
    log = resume("run", f"checkpoint.load_step={(spike - 1) // 50 * 50}", "optimizer.skip_loss_zscore=6").stderr
    assert f"step {spike}: update skipped" in log


def test_inspect_shows_the_steps_of_a_marked_document():
    write("marked.jsonl", ["plain words"] * 2 + ["M A R K"] + ["plain words"] * 3)
    data = [
        "dataset.path=texts.jsonl,marked.jsonl",
        "dataset.weights=1,1",
        "dataset.packing=greedy",
        "checkpoint.keep_latest_k=1",
    ]
    train("run", LISTED, *data, *BATCH, "training.steps=5", *DDP)
    resume("run", "dataset.weights=1,4", "training.steps=9")
    mark = tokenizers.Tokenizer.from_file("run/tokenizer/tokenizer.json").token_to_id("K")
    seen = {step for step, targets in changed_llama.rows("run") if mark in targets}
    shown = {step: program.rhea("data", "inspect", "run", "--step", step).stdout for step in range(1, 10)}
    assert seen == {step for step, text in shown.items() if "M A R K" in text} and 1 < len(seen) < 9
    assert re.search(r"documents?( \d+)* 3( \d+)* of \S*marked.jsonl", shown[min(seen)])


def test_a_listed_step_trains_nothing_and_moves_no_other_data():
    constant = ["lr_scheduler.warmup_steps=0", "lr_scheduler.decay_ratio=0"]
    assert "dataset.skip_steps lists this step" in train("skipped", "dataset.skip_steps=3", *constant).stderr
    train("dropped", "change.habit=drop", "change.step=3", "training.steps=5", *constant)
    assert program.tensors("skipped/checkpoint/step-6") == program.tensors("dropped/checkpoint/step-5")
    require_error(program.rhea("data", "inspect", "dropped", "--step", 4, check=False), "one batch in each step")
    require_error(pretrain("run", "dataset.skip_steps=2.5", check=False), "integers")


@pytest.mark.parametrize("layout", [[], FSDP])
def test_a_loss_that_is_not_finite_names_its_layer(layout):
    result = train("run", "change.habit=infinity", "change.step=3", *layout, check=False)
    require_error(result, "is that of layer 1. To see this step's data: rhea data inspect run --step 3")
    assert "sequence 1: document" in program.rhea("data", "inspect", "run", "--step", 3).stdout


def test_limited_validation_covers_each_dataset_of_a_mixture():
    write("digits.jsonl", [f"{number} {number**7}" for number in range(200)])
    settings = ["dataset.weights=1,1", "validation.enable=true", "validation.share=0.3", "validation.steps=1"]
    scores = []
    for run, paths in {"ab": "texts.jsonl,digits.jsonl", "ba": "digits.jsonl,texts.jsonl"}.items():
        pretrain(run, f"dataset.path={paths}", *settings, "training.steps=2", "optimizer.lr=0")
        scores.append(program.metrics(run)[-1])
    for name in ("loss/texts", "loss/digits", "loss", "bits_per_byte"):
        assert scores[0][f"validation_{name}"] == pytest.approx(scores[1][f"validation_{name}"], rel=1e-4)


def test_the_report_compares_only_like_with_like():
    program.write_texts(".", documents=600)
    held_out = ["validation.enable=true", "validation.share=0.2", "training.steps=2"]
    for seed in (1, 2):
        settings = [*held_out, f"debug.seed={seed}"]
        for length in (16, 64):
            pretrain(f"cut-{length}-{seed}", *settings, f"training.seq_len={length}", "validation.steps=1")
        pretrain(f"later-{seed}", *settings, f"checkpoint.initial_load_path=cut-16-{seed}")
        for block in ("plain", "conv"):
            train(f"block-{block}-{seed}", *settings, f"change.block={block}")
        pretrain(f"third-{seed}", *held_out, f"checkpoint.initial_load_path=later-{seed}")
        pretrain(f"way-flat-{seed}", *settings, "training.steps=4")
        pretrain(f"way-staged-{seed}", *settings, "training.seq_len=16")
        resume(f"way-staged-{seed}", "training.seq_len=32", "training.steps=4")
    answers = {"cut-*": "different data", "block-*": "held padding", "way-*": "the stages of way-staged-1"}
    for pattern, words in (answers | dict.fromkeys(["later-*", "third-*"], "only in their seed")).items():
        assert words in program.rhea("report", *sorted(pathlib.Path().glob(pattern))).stdout


def test_the_report_tells_versions_of_a_file_apart():
    settings = ["dataset.path=own.jsonl", "validation.enable=true", "validation.share=0.2", "training.steps=2"]
    for run, seed, first in (("old-1", 1, 100), ("old-2", 2, 100), ("again", 2, 100), ("new-1", 1, 101)):
        write("own.jsonl", [f"the number {first + number}" for number in range(100)])
        pretrain(run, *settings, f"debug.seed={seed}")
    text = program.rhea("report", "old-1", "old-2", "again", "new-1").stdout
    assert "the data of old-1 (old-1, old-2)" in text and "the data of new-1 (new-1)" in text
    assert "scored on different data" in text and "repeats of a seed: again." in text


def test_the_report_groups_by_the_batch_of_all_ranks():
    program.write_texts(".", documents=600)
    settings = ["validation.enable=true", "validation.share=0.2", "training.steps=2"]
    pretrain("one", *settings, "training.local_batch_size=2", "training.global_batch_size=-1", "debug.seed=1")
    pretrain("halves", *settings, "training.local_batch_size=1", "training.global_batch_size=2", "debug.seed=2")
    pretrain("two", *settings, "training.local_batch_size=2", "training.global_batch_size=-1", "debug.seed=3", *DDP)
    text = program.rhea("report", "one", "halves", "two").stdout
    assert "training.global_batch_size=2 (one, halves)" in text and "training.global_batch_size=4 (two)" in text


def test_seeds_that_change_nothing_measure_no_noise():
    program.write_texts(".", documents=600)
    settings = ["validation.enable=true", "validation.share=0.2", "training.steps=2", "dataset.packing=greedy"]
    pretrain("parent", *settings)
    runs = {f"run-{lr}-{seed}": [f"optimizer.lr={lr}", f"debug.seed={seed}"] for lr in (0.01, 0.02) for seed in (1, 2)}
    for run, own in runs.items():
        pretrain(run, *settings, *own, "checkpoint.initial_load_path=parent")
    assert "The seed changed nothing" in program.rhea("report", *runs).stdout


def test_the_report_tells_settings_from_seeds():
    program.write_texts(".", documents=600)
    runs = {(lr, seed): f"run-{lr}-{seed}" for lr in (0.01, 0.0101, 0.0001) for seed in (1, 2)}
    for (lr, seed), run in runs.items():
        pretrain(run, f"optimizer.lr={lr}", f"debug.seed={seed}", "validation.enable=true", "validation.share=0.2")
    scores = [program.metrics(runs[0.0001, seed])[-1]["validation_bits_per_byte"] for seed in (1, 2)]
    text = program.rhea("report", *runs.values()).stdout
    assert f"{statistics.mean(scores):.4f} ± {statistics.stdev(scores):.4f}  optimizer.lr=0.0001 " in text
    assert text.count("beyond noise") == text.count("within noise") == 1
    assert "within the seeds&#39; noise" in pathlib.Path("report.html").read_text().replace("'", "&#39;")
    clear = program.rhea("report", *(run for (lr, _), run in runs.items() if lr != 0.0101)).stdout
    assert "optimizer.lr=0.01 is best, by more than the seeds' noise" in clear
    program.rhea("eval", runs[0.0001, 1], runs[0.0001, 2], "eval.output=scores")
    summary = json.loads(pathlib.Path("scores/results.json").read_text())["summary"]
    assert summary["standing"] != "better" and "differ only in debug.seed" in str(summary["findings"])
