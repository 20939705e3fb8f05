"""Rewards and metrics agree on what is right, and scores come with what a reader needs to judge them."""

import functools
import json
import os
import pathlib
import shutil

import numpy as np
from scipy import stats
from sklearn.metrics import f1_score
from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

import grpo_setup
from browser import screenshot
from grpo_setup import write_records
from program import metrics, require, rhea, tiny
from tiny_base import make_base, read_lines, require_error, warnings_of

RESPONSES = {"a": "-$8", "b": "1/2", "c": "7{,}500", "d": "#### 4\n9", "e": "Bern", "f": "e\u0301"}


@functools.cache
def parrot():
    """Returns a run of 150 steps that has learned RESPONSES by heart."""
    root = pathlib.Path(os.environ["RHEA_TEST_SESSION"], "parrot")
    make_base(root / "base", tied=False)
    write_records(root / "train.jsonl", [{"prompt": key * 3, "response": text} for key, text in RESPONSES.items()] * 4)
    rhea("finetune", "model.path=base", "dataset.path=train.jsonl", "validation.path=train.jsonl", "dataset.cache_folder=cache",
         "job.dump_folder=run", "adapter.kind=none", "optimizer.lr=1e-2", "optimizer.beta2=0.95", "training.steps=150",
         "dataset.epochs=0", "training.seq_len=64", "training.mixed_precision_param=float32", "result.answers=0", cwd=root)
    shutil.copytree(root / "run/model", root / "alone")  # which does not know its training data, so all of that is scored
    return root / "run"


def write_answers(folder, pairs):
    path = pathlib.Path(folder, "answers.jsonl")
    write_records(path, [{"prompt": key * 3, "answer": answer} for key, answer in pairs])
    return path


def evaluate(folder, pairs, *overrides):
    output = rhea("eval", parrot().parent / "alone", f"dataset.path={write_answers(folder, pairs)}", "dataset.cache_folder=cache",
                  "eval.output=out", "eval.max_new_tokens=12", *overrides, cwd=folder).stdout
    examples = read_lines(f"{folder}/out/examples.jsonl")
    return json.loads(pathlib.Path(folder, "out/results.json").read_text()), [x["outputs"][0] for x in examples], output


def grpo(folder, pairs, reward, *overrides, **options):
    data = write_answers(folder, pairs)
    return grpo_setup.grpo(folder, f"model.path={parrot()}/model", f"dataset.path={data}", f"validation.path={data}",
                           "validation.enable=true", f"grpo.rewards={reward}", "training.steps=1", "optimizer.lr=0",
                           "grpo.max_new_tokens=12", "eval.kind=generation", *overrides, **options)


def rewards_and_metrics_agree(folder):
    numbers = [("a", "-8"), ("a", "8"), ("b", "0.5"), ("b", "2"), ("c", "7500"), ("c", "500"), ("d", "2 + 2\n#### 4"), ("d", "9")]
    texts = [("e", ["Berne", "Bern"]), ("e", ["Berne", "Chur"]), ("f", "\u00e9"), ("f", "e")]
    for pairs, reward, metric in ((numbers, "number", "number_match"), (texts, "exact_match", "exact_match")):
        expected = [1, 0] * (len(pairs) // 2)
        grpo(folder, pairs, reward, run=reward)
        rewards = [x["outputs"][-1]["scores"]["reward"] for x in read_lines(f"{folder}/{reward}/eval/examples.jsonl")]
        outputs = evaluate(folder, pairs, "eval.kind=generation")[1]
        require(rewards == expected, f"{reward}: {rewards} for {outputs}")
        require([x["scores"][metric] for x in outputs] == [x["correct"] for x in outputs] == expected, outputs)
    grpo(folder, [("e", ["Berne", "Bern"])] * 4, "exact_match", run="lists")
    require(grpo_setup.curve(f"{folder}/lists", "validation_mean_reward") == [1], "a list in the file does not mean any of them")
    scores = evaluate(folder, numbers[:2] * 2, "eval.kind=labels")[0]["models"][0]["metrics"]
    require((scores["accuracy"]["count"], scores["number_match"]["count"]) == (0, 2), f"numbers that are labels: {scores}")
    results = evaluate(folder, numbers + texts)[0]
    require("number_match" not in results["models"][0]["metrics"], "some references are not numbers")


def doubtful_references_get_a_message(folder):
    ambiguous = [("a", "3,5"), ("b", "1.125")]
    require_error(grpo(folder, ambiguous, "number", check=False), 'example 2 has the answer "1.125", but that is ambiguous')
    require('example 2 has the answer "1.125"' in evaluate(folder, ambiguous)[2], "rhea eval does not mention it")
    solutions = [(key, "2 + 2 = 4\n#### 4") for key in RESPONSES]
    result = grpo(folder, solutions, "exact_match", "validation.path=", "validation.share=0.3")
    require(len(warnings_of(result, "grpo.rewards=number")) == 1, result.stderr)


def labels_get_intervals_macro_f1_and_a_baseline(folder, page):
    pairs = [("e", "Bern")] * 15 + [("e", "1/2")] * 2 + [("b", "1/2")] * 2 + [("b", "Bern"), ("a", "Bern"), ("e", "Chur")]
    results, outputs, table = evaluate(folder, pairs, "eval.kind=labels")
    scores = results["models"][0]["metrics"]
    references, labels = [answer for _, answer in pairs], ["Bern", "1/2", "Chur"]
    effective = 22**2 / (15**2 + 2 * 2**2 + 3)  # the pairs repeat
    z = stats.norm.ppf(0.975) ** 2 / effective
    wilson = sorted(np.roots([1 + z, -2 * 17 / 22 - z, (17 / 22) ** 2]))
    require(scores["accuracy"]["count"] == 17 and np.allclose(scores["accuracy"]["interval"], wilson), scores)
    macro = f1_score(references, [x["text"] for x in outputs], labels=labels, average="macro")
    low, high = scores["macro_f1"]["interval"]
    require(np.isclose(scores["macro_f1"]["value"], macro) and 0 < low < macro - 0.1 and macro + 0.1 < high < 1, scores)
    constant = f1_score(references, ["Bern"] * 22, average="macro")
    require(np.isclose(results["majority_baseline"]["macro_f1"], constant), results)
    require("only 6 distinct inputs" in table and "always the commonest answer   accuracy   77.3 %" in table, table)
    rhea("report", "out", cwd=folder)
    page.goto(pathlib.Path(folder, "report.html").as_uri())
    require(f"macro_f1 {100 * constant:.1f}%" in page.locator(".majority").text_content(), "the report has no baseline")


def test_labels_that_all_differ_have_no_commonest_one(tmp_path):
    _, _, table = evaluate(tmp_path, [("e", "Bern"), ("b", "1/2"), ("a", "Chur")], "eval.kind=labels")
    require("always the same answer" in table and "commonest answer" not in table, table)
    rhea("report", "out", cwd=tmp_path)
    require("Majority baseline" not in pathlib.Path(tmp_path, "report.html").read_text(), "the report finds a majority")


def the_report_shows_what_the_terminal_does(folder, page):
    rhea("report", parrot(), cwd=folder)
    page.goto(pathlib.Path(folder, "report.html").as_uri())
    screenshot(page, "honest_numbers")
    low = 100 * stats.binomtest(6, 6).proportion_ci(method="wilson").low  # of the distinct inputs
    main = page.locator("#scores tbody tr").first.text_content()
    require(f"(24/24) [{low:.1f}, 100.0]" in main and "± 0.0" not in main, main)
    # Bonett and Price: 7 wins and one loss in 8 pairs.
    lowest = 6 / 8 - 1.959964 * ((1 - (6 / 8) ** 2) / 8) ** 0.5
    require(f"+100.0 points [{100 * lowest:.1f}, 100.0]" in main, main)
    cut_off = json.loads((parrot() / "eval/results.json").read_text())["models"][0]["cut_off_responses"]
    require(f"base: {cut_off} of 24 responses were cut off" in page.locator(".caveat").text_content(), "no caveat")
    require(page.locator("article .badge", has_text="cut off").count() == cut_off, "the examples are not marked")
    chart = page.locator(".chart").first
    points = [len(line.get_attribute("points").split()) for line in chart.locator("polyline").all()]
    require(points[0] == 150 and points[1] >= 3, f"the loss chart has lines of {points} points")
    require(chart.locator(".key span").all_text_contents() == ["training", "held-out"], "the key")
    page.set_viewport_size({"width": 390, "height": 800})
    screenshot(page, "honest_numbers_narrow")
    require(page.locator("#scores .table").evaluate("box => box.scrollWidth <= box.clientWidth"), "the scores need scrolling")
    page.set_viewport_size({"width": 1200, "height": 900})


def only_short_runs_record_every_step(folder):
    for steps, recorded in ((12, list(range(1, 13))), (201, [1, *range(10, 201, 10), 201])):
        run = f"{folder}/run{steps}"
        log = rhea("pretrain", *tiny(folder, training__steps=steps, metrics__log_freq=10, job__dump_folder=run)).stderr
        require([line["step"] for line in metrics(run) if "loss" in line] == recorded, metrics(run))
        require(log.count("grad_norm:") == 2 + steps // 10, log)


def tensorboard_gets_the_recipes_metrics(folder):
    grpo(folder, [("a", "-8"), ("b", "2")] * 2, "number", "metrics.enable_tensorboard=true")
    events = EventAccumulator(str(next(pathlib.Path(folder, "run/tb").iterdir()))).Reload()
    step, validation = metrics(f"{folder}/run")
    for tag, value in (("train_metrics/reward", step["train_reward"]), ("train_metrics/length", step["train_length"]),
                       ("validation_metrics/mean_reward", validation["validation_mean_reward"])):
        require(np.isclose(events.Scalars(tag)[0].value, value), f"{tag}: {events.Scalars(tag)}, not {value}")
