"""Runs with exact answers: their confidence, headline, decoding defaults, baselines and mistakes."""

import json
import math
import os
import random
import re
import shutil
import subprocess
import sys

import numpy as np
import pytest
import xxhash
from program import ROOT, rhea
from tiny_base import finetune, make_base, prepare, read_lines, warnings_of

LEARN = ["adapter.kind=none", "optimizer.lr=1e-2", "optimizer.beta2=0.95", "training.steps=200", "checkpoint.interval=1000"]
SAMPLING = {"do_sample": True, "temperature": 0.7, "top_k": 20, "repetition_penalty": 1.1, "pad_token_id": 0}


def write_lines(path, records):
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


def read_json(path):
    return json.loads(path.read_text())


def tickets(first, count):
    """The word decides the answer, except for "ccc" and "ddd", which leave one field to chance."""
    chance = random.Random(first)
    for number in range(first, first + count):
        word = chance.choice(["aaa", "bbb", "ccc", "ddd"])
        answer = {"t": chance.choice("xyz") if word == "ccc" else word[0]}
        if word == "bbb" or (word == "ddd" and chance.random() < 0.35):
            answer["p"] = 1
        prompt = f"{number} {' '.join([word] * chance.randint(2, 3))} k{chance.randrange(30)}"
        yield {"id": number, "expected": "mine", "prompt": prompt, "completion": json.dumps(answer)}


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tmp_path_factory.mktemp("confidence")
    (make_base(folder / "base") / "generation_config.json").write_text(json.dumps(SAMPLING))
    write_lines(folder / "chats.jsonl", tickets(1000, 800))
    write_lines(folder / "held_out.jsonl", [{"id": 0, "prompt": "skipped", "completion": ""}, *tickets(2000, 80)])
    write_lines(folder / "test.jsonl", tickets(3000, 200))
    finetune(folder, *LEARN, f"validation.path={folder}/held_out.jsonl", "training.global_batch_size=8")
    shutil.copytree(folder / "run/model", folder / "copy")
    shutil.copytree(folder / "run/model", folder / "raw")
    provenance = read_json(folder / "raw/rhea.json")
    del provenance["description"]["result.calibration"]
    (folder / "raw/rhea.json").write_text(json.dumps(provenance))
    return folder


def evaluate(root, *arguments):
    result = rhea("eval", *arguments, "dataset.cache_folder=cache", "eval.output=out", "eval.dtype=float32", cwd=root)
    return read_json(root / "out/results.json"), read_lines(root / "out/examples.jsonl"), result


def column(examples, model, name):
    return np.array([example["outputs"][model][name] for example in examples])


def logit(raw):
    bounded = np.clip(raw, 1e-12, 1 - 1e-6)
    return np.log(bounded / (1 - bounded))


def sigmoid(logits):
    return 1 / (1 + np.exp(-logits))


def platt(raw, right):
    """Returns the slope and the intercept, by coordinate descent."""
    targets = np.where(right, (right.sum() + 1) / (right.sum() + 2), 1 / ((~right).sum() + 2))
    x, slope, intercept = logit(raw), 1, 0
    weights = 1 / np.maximum(x**2, 16)
    weights /= weights.mean()
    for _ in range(2000):  # the priors are N(1, 1/4) and Huber's, and each step divides by a bound on the curvature
        slope -= ((sigmoid(slope * x + intercept) - targets) @ (weights * x) + 4 * (slope - 1)) / (weights @ x**2 / 4 + 4)
        slope = max(slope, 0.25)
        pull = np.clip(10 * intercept, -1.5, 1.5)
        intercept -= ((sigmoid(slope * x + intercept) - targets) @ weights + pull) / (len(x) / 4 + 10)
    return [slope, intercept]


@pytest.mark.core
def test_the_stored_curves_are_platts(root):
    results, examples, _ = evaluate(root, "raw", "run", "dataset.path=held_out.jsonl")
    raw, right = column(examples, 0, "confidence"), column(examples, 0, "correct")
    # A reference also has the line end after its end token, which is all but certain.
    assert raw[right] == pytest.approx(np.exp(column(examples, 0, "logprob"))[right], rel=2e-3)
    curves = read_json(root / "run/model/rhea.json")["description"]["result.calibration"]["curves"]
    assert list(curves["response"].values()) == pytest.approx(platt(raw, right), abs=2e-3)  # stored with three decimals
    assert "t" in curves["fields"]
    curves |= curves["fields"]
    fields = {}
    for example in examples:
        expected, predicted = json.loads(example["reference"]), json.loads(example["outputs"][0]["text"])
        for name, value in example["outputs"][0]["field_confidence"].items():
            present = name if name in curves else "present_field"
            kind = present if name in predicted else "absent_field"
            fields.setdefault(kind, []).append((value, expected.get(name) == predicted.get(name)))
    for kind, pairs in fields.items():
        assert list(curves[kind].values()) == pytest.approx(platt(*map(np.array, zip(*pairs, strict=True))), abs=2e-3)

    assert results["models"][1]["confidence"]["cross_fitted"] == len(raw)
    assert results["models"][1]["confidence"]["auroc"] == pytest.approx(results["models"][0]["confidence"]["auroc"])
    in_training = column(read_lines(root / "run/eval/examples.jsonl"), 1, "confidence")
    assert column(examples, 1, "confidence") == pytest.approx(in_training, abs=2e-3)
    slope, intercept = curves["response"].values()
    assert in_training != pytest.approx(sigmoid(slope * logit(raw) + intercept), abs=2e-3)


def test_calibration_is_platt_scaling_and_never_scored_on_its_examples(root):
    results, examples, _ = evaluate(root, "raw", "copy", "run", "dataset.path=held_out.jsonl")
    raw, right = column(examples, 0, "confidence"), column(examples, 0, "correct")
    folds = np.array([xxhash.xxh64_intdigest(f"{each['prompt']}\n{each['reference']}".encode()) % 5 for each in examples])
    slopes, intercepts = np.array([platt(raw[folds != fold], right[folds != fold]) for fold in range(5)])[folds].T
    for reported, model in (examples, 1), (examples, 2), (read_lines(root / "run/eval/examples.jsonl"), 1):
        assert column(reported, model, "confidence") == pytest.approx(sigmoid(slopes * logit(raw) + intercepts), abs=2e-3)
    assert [model["confidence"]["calibration_examples"] for model in results["models"]] == [0, len(raw), len(raw)]


def test_a_table_with_repeated_rows_predicts_by_its_stored_curve(root):
    rows = [{"q": each["prompt"], "t": json.loads(each["completion"])["t"]} for each in tickets(4000, 150)]
    write_lines(root / "table.jsonl", rows + rows[:50])
    columns = ["dataset.inputs=q", "dataset.outputs=t", "validation.share=0.4"]
    finetune(root, *LEARN, *columns, "training.steps=40", f"dataset.path={root}/table.jsonl", f"job.dump_folder={root}/table")

    def confidences(name):
        rhea("predict", "table/model", "dataset.path=table.jsonl", "--output", name, cwd=root)
        return np.array([line["confidence"] for line in read_lines(root / name)])

    calibrated = confidences("calibrated.jsonl")
    provenance = read_json(root / "table/model/rhea.json")
    curve = provenance["description"].pop("result.calibration")["curves"]["response"]
    (root / "table/model/rhea.json").write_text(json.dumps(provenance))
    raw = confidences("raw.jsonl")
    assert calibrated == pytest.approx(sigmoid(curve["slope"] * logit(raw) + curve["intercept"]), abs=0.01)
    assert calibrated != pytest.approx(raw, abs=0.01)


@pytest.mark.long
def test_raw_confidence_is_the_probability_in_transformers(root):
    from transformers import AutoModelForCausalLM, AutoTokenizer  # takes seconds

    model, tokenizer = AutoModelForCausalLM.from_pretrained(root / "raw"), AutoTokenizer.from_pretrained(root / "raw")
    for example in evaluate(root, "raw", "dataset.path=test.jsonl", "eval.max_examples=20")[1]:
        messages = [{"role": "user", "content": example["prompt"]}]
        inputs = tokenizer.apply_chat_template(messages, add_generation_prompt=True, return_tensors="pt", return_dict=True)
        steps = model.generate(**inputs, max_new_tokens=30, output_logits=True, return_dict_in_generate=True).logits
        expected = math.prod(logits.softmax(-1).max().item() for logits in steps)
        assert example["outputs"][-1]["confidence"] == pytest.approx(expected, rel=1e-4)  # fp32


@pytest.mark.core
def test_confident_responses_are_more_often_right(root):
    results, examples, said = evaluate(root, "run", "dataset.path=test.jsonl", "eval.with_base=false", "--nproc", "2")
    confidence, right = column(examples, 0, "confidence"), column(examples, 0, "correct")
    assert (~right[confidence > np.median(confidence)]).mean() < (~right).mean() / 2
    assert confidence.mean() == pytest.approx(right.mean(), abs=0.1)
    reported = results["models"][0]["confidence"]
    assert reported["cross_fitted"] == 0 and len(reported["coverage"]) > 2
    for row in reported["coverage"][1:]:
        kept = right[confidence >= row["threshold"]]
        assert (row["count"], row["correct"]) == (len(kept), kept.sum())
        assert row["mean_confidence"] == pytest.approx(confidence[confidence >= row["threshold"]].mean())
        spread = 1.96**2 / len(kept)
        wilson = sorted(np.roots([1 + spread, -2 * kept.mean() - spread, kept.mean() ** 2]))
        assert row["interval"] == pytest.approx(wilson, abs=1e-4)
        shares = rf"{100 * kept.mean():.1f} % right \[.*\] +{100 * (~kept).sum() / (~right).sum():.0f} % of the wrong rows pass"
        assert re.search(rf"above {row['threshold']}: +\d+ % of the rows +{shares}", said.stdout)
    assert reported["auroc"] == pytest.approx((1 + np.sign(confidence[right, None] - confidence[~right]).mean()) / 2)
    assert "does not separate" not in said.stdout
    for word, sure, unsure in ("ccc", "p", "t"), ("ddd", "t", "p"):
        fields = [example["outputs"][0]["field_confidence"] for example in examples if word in example["prompt"]]
        assert np.mean([each[sure] - each[unsure] for each in fields]) > 0.1


def test_a_confidence_that_does_not_separate_is_named(root):
    surely_wrong = [each | {"completion": '{"t": "q"}'} if "aaa" in each["prompt"] else each for each in tickets(5000, 60)]
    write_lines(root / "changed.jsonl", [each for each in surely_wrong if re.search("aaa|ddd", each["prompt"])])
    assert "does not separate" in evaluate(root, "copy", "dataset.path=changed.jsonl")[2].stdout
    rhea("report", "out", cwd=root)
    html = (root / "report.html").read_text()
    assert "does not separate" in html and "wrong rows that pass" in html


@pytest.mark.core
def test_the_length_of_the_references_does_not_lower_the_confidence(root):
    write_lines(root / "short.jsonl", [{"prompt": "4000 bbb bbb k1", "completion": "x"}])
    output = evaluate(root, "copy", "dataset.path=short.jsonl")[1][0]["outputs"][-1]
    assert output["cut_off"] and output["confidence"] > 0.5


@pytest.mark.core
def test_exports_are_greedy_and_quantized_ones_are_raw(root):
    for name in "F16", "Q8_0":
        (root / name).mkdir()
        rhea("export", "run", f"{name}/m.gguf", "--type", name, "--no-eval", cwd=root)
    modelfile = next((root / "F16").glob("*Modelfile")).read_text()
    assert "PARAMETER temperature 0\n" in modelfile and "PARAMETER repeat_penalty 1\n" in modelfile
    generation = read_json(root / "run/model/generation_config.json")
    assert [generation.get(key) for key in SAMPLING] == [False, None, None, 1, 0]
    results, _, _ = evaluate(root, "F16/m.gguf", "Q8_0/m.gguf", "dataset.path=test.jsonl", "eval.max_examples=10")
    assert [model["confidence"]["calibration_examples"] > 0 for model in results["models"]] == [True, False]
    other_prompt = ["dataset.path=test.jsonl", "eval.max_examples=10", "dataset.system_prompt=Hi"]
    assert "confidence of run (raw" in evaluate(root, "run", *other_prompt)[2].stdout


def test_nearest_example_is_that_of_scikit_learn(root):
    from sklearn.feature_extraction.text import TfidfVectorizer  # the core tier lacks it

    training, examples = read_lines(root / "chats.jsonl"), read_lines(root / "run/eval/examples.jsonl")
    vectorizer = TfidfVectorizer(token_pattern=r"\w+")
    vectors = vectorizer.fit_transform(record["prompt"] for record in training)
    similarities = (vectorizer.transform(example["prompt"] for example in examples) @ vectors.T).toarray()
    copies = [training[i]["completion"] for i in similarities.round(9).argmax(1)]
    count = sum(copy == example["reference"] for copy, example in zip(copies, examples, strict=True))
    results, _, said = evaluate(root, "run")
    assert results["nearest_baseline"] == read_json(root / "run/eval/results.json")["nearest_baseline"]
    assert re.search(rf"copying the nearest example +json_match +\S+ % \({count}/", said.stdout)


def errors_of(folder):
    code = "import json, sys, rhea_llm; print(json.dumps(rhea_llm.Run(sys.argv[1]).errors))"
    environment = os.environ | {"PYTHONPATH": str(ROOT / "packaging")}
    return json.loads(subprocess.check_output([sys.executable, "-c", code, folder], env=environment))


@pytest.mark.core
def test_errors_have_the_used_columns_of_their_records(root):
    records = {record["prompt"]: record for record in read_lines(root / "held_out.jsonl")}
    wrong = [example for example in read_lines(root / "run/eval/examples.jsonl") if not example["outputs"][1]["correct"]]
    assert wrong
    for error, example in zip(errors_of(root / "run"), wrong, strict=True):
        output = example["outputs"][1]
        added = {"expected": example["reference"], "predicted": output["text"], "confidence": output["confidence"]}
        used = {name: records[example["prompt"]][name] for name in ("prompt", "completion")}
        assert error == used | added | {"wrong_fields": output["wrong_fields"]}


def test_the_best_of_three_is_tested_against_the_second(root):
    make_base(root / "other", seed=1)
    results, examples, said = evaluate(root, "base", "run", "other", "dataset.path=held_out.jsonl")
    assert re.search(r"Verdict: run is better than base", said.stdout)
    assert math.isclose(results["best"]["difference"], column(examples, 1, "correct").mean())
    assert said.stdout.count("fields with the most errors of") == 3
    warnings = [line.partition(" WARN ")[2] for line in warnings_of(said, "")]
    assert warnings and len(set(warnings)) == len(warnings)
    assert [error["prompt"] for error in errors_of(root / "out")] == [error["prompt"] for error in errors_of(root / "run")]
    assert "copy is not clearly better than run" in evaluate(root, "base", "copy", "run", "eval.max_examples=10")[2].stdout


def test_the_report_leads_with_the_verdict(root, page):
    from browser import screenshot  # the core tier lacks Playwright

    rhea("report", "run", cwd=root)
    page.goto((root / "report.html").as_uri())
    screenshot(page, "exact_answers")
    summary = json.loads((root / "run/eval/results.json").read_text())["summary"]
    assert summary["headline"] in page.locator("nav + .verdict").text_content()
    sections = [section.get_attribute("id") for section in page.locator("section:not(#warnings, #forgetting)").all()]
    assert sections == ["examples", "fields", "confusions", "scores", "confidence", "curves", "settings"]
    assert page.locator(".nearest").count() == 1 and page.locator("article:visible").count() == 5
    assert "accuracy" not in page.locator("#scores td:first-child").all_text_contents()  # it equals json_match
    assert page.locator(".chart", has_text="evaluation: json_match").count() == 0  # it has two points


def sql(i):
    return {"prompt": f"t{i}(a{i}, b): how many have a{i} over {i}?", "completion": f"SELECT COUNT(*) FROM t{i} WHERE a{i}>{i}"}


def prose(i):
    return {"prompt": f"Describe thing {i}.", "completion": "I cannot say." if i % 3 == 0 else f"It is rather novel{i}."}


def thai(i):
    return {"prompt": f"Describe thing {i}.", "completion": "".join(random.Random(i).choices("กขคงจมยรลว", k=8))}


@pytest.mark.core
@pytest.mark.parametrize(("record", "headline"), [(sql, "exact_match"), (prose, "token_f1"), (thai, "token_f1")])
def test_the_answers_decide_headline_and_decoding(tmp_path, record, headline):
    write_lines(prepare(tmp_path) / "chats.jsonl", map(record, range(60)))
    finetune(tmp_path)
    assert read_json(tmp_path / "run/eval/results.json")["primary"] == evaluate(tmp_path, "run")[0]["primary"] == headline
    assert "result.calibration" not in read_json(tmp_path / "run/adapter/rhea.json")["description"]  # too few are held out
    short = [tmp_path / "run", "t1", "generate.max_new_tokens=20"]
    texts = {rhea("generate", *short, f"generate.seed={seed}").stdout for seed in (1, 2)}
    assert len(texts) == (1 if record is sql else 2)
