"""A score says what a model does: it may finish, it may use other words, and it is compared only by the same measure."""

import contextlib
import json
import re
import shutil
from pathlib import Path

import pytest
from grpo_setup import write_records
from hosted_mock import hosted_mock
from program import rhea
from ticket_runs import read_json, train
from tiny_base import make_base

FULL = ["adapter.kind=none", "optimizer.lr=5e-3", "optimizer.beta2=0.95", "lr_scheduler.warmup_steps=5"]
UNCHECKED = [*FULL, "validation.enable=false"]


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base")
        yield


def write(path, numbers, response):
    write_records(path, [{"prompt": f"{i} {'xyz'[i % 3] * 3}", "response": response(i)} for i in numbers])
    return path


def evaluate(*arguments):
    rhea("eval", *arguments, "dataset.cache_folder=cache", "eval.output=scores")
    return read_json("scores/results.json")


def is_compared(first, second):
    rhea("report", first, second, "--output", f"{second}.html")
    return "Between runs" in Path(f"{second}.html").read_text()


def objections(results, level):
    return [finding["text"] for finding in results["summary"]["findings"] if finding["level"] == level]


def test_a_wordy_model_may_finish_and_its_loss_is_no_harm():
    bare = write("bare.jsonl", range(100, 220), lambda i: "122"[i % 3])
    wordy = write("wordy.jsonl", range(100, 220), lambda i: f"Well, so it is {i % 3 + 1}")
    test = write("test.jsonl", range(500, 545), lambda i: str(i % 3 + 1))
    train("bare", "base", bare, *UNCHECKED, "training.steps=120")
    train("wordy", "bare", wordy, *UNCHECKED, "training.steps=250")
    numbers = [f"dataset.path={test}", "eval.kind=generation"]

    results = evaluate("wordy", *numbers)
    before, after = (model["metrics"] for model in results["models"])
    assert results["models"][1]["cut_off_responses"] == 0 and after["number_match"]["value"] > 0.9
    assert after["loss"]["value"] > before["loss"]["value"] and not objections(results, "harm")
    assert evaluate("wordy", *numbers, "eval.max_new_tokens=11")["models"][1]["cut_off_responses"] == 45

    Path("reward.sh").write_text("while read -r line; do echo 1; done")
    labels = [f"dataset.path={test}", "eval.kind=labels", "eval.reward_command=sh reward.sh"]
    assert evaluate("wordy", *labels)["models"][1]["cut_off_responses"] == 0

    train("again", "wordy", bare, f"validation.path={test}", "eval.kind=generation")
    assert read_json("again/eval/results.json")["models"][0]["cut_off_responses"] == 0


def test_word_overlap_is_no_harm_before_a_judge():
    def answer(request):
        prompt = request["messages"][-1]["content"]
        i = re.search(r"(\d+) [xyz]{3}", prompt)[1]
        if request["model"] == "teacher":
            first, second = (prompt.split(f"<response_{side}>")[-1].split("</response_")[0] for side in "ab")
            lead = (first.split()[-1] == i) - (second.split()[-1] == i)
            return json.dumps({"reason": "it is right", "winner": {1: "A", -1: "B", 0: "tie"}[lead]})
        return f"Certainly, look along row {i}" if request["model"] == "right" else f"Item {i} is in aisle none"

    data = write("test.jsonl", range(30), lambda i: f"Item {i} is in aisle {i}")
    with hosted_mock() as mock:
        mock.answer = answer
        models = [mock.address.replace("teacher", name) for name in ("wrong", "right")]
        results = evaluate(*models, f"dataset.path={data}", f"eval.judge={mock.address}")
    assert (results["primary"], results["summary"]["model"]) == ("win_rate", 1) and not objections(results, "harm")


def test_each_column_of_free_text_must_beat_the_baselines():
    def answer(request):
        i = request["messages"][-1]["content"].split()[-1]
        return json.dumps({"title": f"a{i} b{i}" if request["model"] == "half" else "none", "reply": "we thank you"})

    Path("test.csv").write_text("body,title,reply\n" + "".join(f"ticket {i},a{i} b{i},we thank c{i}\n" for i in range(30)))
    table = ["dataset.inputs=body", "dataset.outputs=title,reply", "dataset.output_kinds=title=prose,reply=prose"]
    with hosted_mock() as mock:
        mock.answer = answer
        models = [mock.address.replace("teacher", name) for name in ("idle", "half")]
        results = evaluate(*models, "dataset.path=test.csv", *table)
    assert any('word overlap in "reply"' in text for text in objections(results, "doubt"))


def test_a_report_compares_only_runs_with_the_same_reward():
    data = write("test.jsonl", range(12), lambda i: f"reply {i}")
    for folder, reward in {"one": 1, "same": 1, "other": 2}.items():
        Path("reward.sh").write_text(f"while read -r line; do echo {reward}; done")
        rhea("eval", "./base", data, "eval.reward_command=sh reward.sh", "eval.max_new_tokens=1", f"eval.output={folder}")
    assert is_compared("one", "same") and not is_compared("one", "other")
    for run, regex in {"first": "a", "alike": "a", "unlike": "b"}.items():
        shutil.copytree("one", f"{run}/eval")
        Path(run, "eval/results.json").write_text(json.dumps(read_json("one/results.json") | {"scorers": {}}))  # as a run's own
        Path(run, "config.toml").write_text(f'[grpo]\nregex = "{regex}"\n')
    assert is_compared("first", "alike") and not is_compared("first", "unlike")


def test_a_report_compares_only_evaluations_with_the_same_teacher():
    data = write("test.jsonl", range(6), lambda i: f"reply {i}")
    for folder, seed in {"one": 1, "same": 1, "other": 2}.items():
        make_base("teacher", seed=seed)
        rhea("eval", "./base", data, "eval.teacher=./teacher", "eval.max_new_tokens=1", f"eval.output={folder}")
    assert read_json("one/results.json")["primary"] == "kl"
    assert is_compared("one", "same") and not is_compared("one", "other")


def test_a_report_compares_only_evaluations_against_the_same_model():
    for seed, name in enumerate("abc"):
        make_base(name, seed=seed)
    write_records("pairs.jsonl", [{"prompt": f"{i}?", "chosen": "Yes.", "rejected": f"No {i}."} for i in range(6)])
    for folder, models in {"one": "ac", "same": "ab", "other": "bc", "three": "abc"}.items():
        rhea("eval", *(f"./{name}" for name in models), "dataset.path=pairs.jsonl", f"eval.output={folder}")
    assert is_compared("one", "same") and not is_compared("one", "other")
    metrics = json.loads(Path("three/results.json").read_text())["models"][1]["metrics"]
    assert next(iter(metrics)) == "reward_margin" and "reward_accuracy" not in metrics  # which would depend on the first model
