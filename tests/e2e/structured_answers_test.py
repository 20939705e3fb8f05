"""JSON answers and tool calls get strict metrics as their headline, and the report marks the fields that differ."""

import json

from program import require, rhea
from tiny_base import finetune, prepare, read_lines, require_error

LEARN = [
    "adapter.kind=none",
    "optimizer.lr=1e-2",
    "optimizer.beta2=0.95",
    "training.steps=150",
    "training.seq_len=256",
    "checkpoint.interval=1000",
]


def write_answers(path, answers):
    path.write_text("".join(json.dumps({"prompt": f"Q{i}", "completion": answer}) + "\n" for i, answer in enumerate(answers)))


def train_parrot(folder, answer, references, metric):
    """Returns the results of a model that always gives `answer`."""
    root = prepare(folder)
    write_answers(root / "chats.jsonl", [answer] * 10)
    write_answers(root / "test.jsonl", references)
    selection = [f"eval.metric={metric}", "eval.keep_best=true", "eval.freq=150"]
    finetune(root, *LEARN, f"validation.path={root}/test.jsonl", *selection)
    responses = {example["outputs"][-1]["text"] for example in read_lines(root / "run/eval/examples.jsonl")}
    require(responses == {answer}, f"the model was to learn one answer: {responses}")
    results = json.loads((root / "run/eval/results.json").read_text())
    require(results["primary"] == metric, f"the headline is {results['primary']}")
    return root, {name: metric["value"] for name, metric in results["models"][-1]["metrics"].items()}


def json_answers_are_scored_as_values(folder):
    references = ['{"a": 1, "b": "<x>"}', '{"b":"<x>","a":1.0}', '{"a": 2, "b": "<x>", "c": 3}', '{"a": 1}']
    root, scores = train_parrot(folder, references[0], references, "json_match")
    expected = {"json_match": 2 / 4, "exact_match": 1 / 4, "valid_json": 1, "field_precision": 6 / 8, "field_recall": 6 / 8}
    require(expected.items() <= scores.items(), f"{scores} instead of {expected}")
    write_answers(root / "labels.jsonl", ['{"b":"<x>","a":1}', '{"a": 2}'] * 3)
    data = [f"dataset.path={root}/labels.jsonl", f"dataset.cache_folder={root}/cache", "eval.kind=labels"]
    rhea("eval", root / "run", *data, f"eval.output={root}/out")
    labels = json.loads((root / "out/results.json").read_text())
    values = [labels["models"][-1]["metrics"][name]["value"] for name in ("json_match", "accuracy")]
    require(labels["task"] == "labels" and values == [0.5, 0.5], f"JSON labels are compared as texts: {labels}")
    rhea("report", root / "run", "--output", root / "run/report.html")
    page = (root / "run/report.html").read_text()
    for mark in ("<mark>a</mark> is 1, not 2", "<mark>c</mark> is missing: 3", "<mark>b</mark> is not expected"):
        require(mark in page, f"the report lacks {mark}")
    require('id="fields"' in page and "<x>" not in page, "the report lacks the table of fields, or does not escape a value")
    other = ["eval.metric=tool_call_match", "eval.keep_best=true", "eval.freq=2", f"job.dump_folder={root}/other"]
    require_error(finetune(root, "eval.kind=generation", *other, check=False), "json_match")


def tool_calls_are_scored_by_tool_and_arguments(folder):
    def call(name, **arguments):
        return f"<tool_call>{json.dumps({'name': name, 'arguments': arguments})}</tool_call>"

    references = [call("f", x=1), call("f", x=2), call("g", x=1), "Hello."]
    _, scores = train_parrot(folder, references[0], references, "tool_call_match")
    expected = {"tool_call_match": 1 / 4, "right_tool": 2 / 4, "argument_precision": 1 / 4, "argument_recall": 1 / 3}
    require(expected.items() <= scores.items(), f"{scores} instead of {expected}")
