"""What must hold of a run's results, whatever its history."""

import json
import re

import numpy as np
import pytest
from lifecycle_project import NEW_TOKENS, TOO_LONG
from safetensors.numpy import load_file
from server import CHAT, serve, user
from table_paths import check_every_path
from tiny_base import read_lines
from tiny_vision import picture_part

LOSS_TOLERANCE = 1e-4  # all is fp32, but merging an adapter and batching change the order of sums
INT16_LOSS_TOLERANCE = 1e-3  # another order of sums flips some roundings


def has_results(run):
    """A kill while they are written leaves none."""
    if not (run / "result.json").exists():
        return False
    record = json.loads((run / "result.json").read_text())
    return not record.get("being_replaced") and all((run / name).exists() for name in record["files"])


def written_models(run):
    return [run / name for name in ("adapter", "model") if (run / name).exists()]


def scores_in(folder):
    metrics = json.loads((folder / "results.json").read_text())["models"][-1]["metrics"]
    return {name: metric["value"] for name, metric in metrics.items()}


def question_of(line):
    prompt = line["columns"]["messages"][0]["content"] if "<tool_response>" in line["prompt"] else line["prompt"]
    return re.search(r"Is \d+ fine\?", prompt)[0]


def scored_examples(run):
    """Returns (user message, reference, the fine-tune's response) for each scored example that is no tool call."""
    lines = [line for line in read_lines(run / "eval/examples.jsonl") if "<tool_call>" not in line["reference"]]
    return [(question_of(line), line["reference"], line["outputs"][-1]["text"]) for line in lines]


def evaluate(project, model, *settings):
    output = project.new_name("scores")
    common = ["eval.with_base=false", f"eval.max_new_tokens={NEW_TOKENS}", f"eval.output={output}"]
    project.rhea("eval", model, *settings, *common)
    return scores_in(project.folder / output)


def comparable(response):
    """Drops special tokens, which only evaluation shows, and the bytes beyond ASCII, which these may separate."""
    return response and re.sub(r"<\|\w+\|>|[^!-~]", "", response)


def predict(project, model, records, *settings):
    output = project.new_name("responses", ".jsonl")
    common = [f"dataset.path={project.write_file(records)}", "predict.column=said", f"predict.max_new_tokens={NEW_TOKENS}"]
    project.rhea("predict", model, "--output", output, *common, *settings)
    return [comparable(line["said"]) for line in read_lines(project.folder / output)]


def responds_as_scored(project, run, model, records, *settings):
    """In int16, an export may break a near tie the other way. It must then agree with the run in fp32."""
    if predict(project, model, records, *settings) == [comparable(response) for *_, response in scored_examples(run)]:
        return True
    if not project.is_wide or model == run:
        return False
    exact = [*settings, "predict.dtype=float32"]
    return predict(project, model, records, *exact) == predict(project, run, records, *exact)


def check_score(project, run, model):
    """The published scores are those of `model`. The loss also shows any difference in the prompt's tokens."""
    examples = scored_examples(run)
    records = [{"prompt": prompt, "response": reference} | project.picture_field(prompt) for prompt, reference, _ in examples]
    columns = ["dataset.column_map=prompt=prompt,response=response"]
    if project.has_tools:
        records, columns = [project.record(prompt, reference) for prompt, reference, _ in examples], []
    if project.recipe == "grpo":
        assert responds_as_scored(project, run, model, records, *columns), f"{model} lacks the rewarded responses"
        return
    loss = evaluate(project, model, f"dataset.path={project.write_file(records)}", *columns)["loss"]
    published = scores_in(run / "eval")["loss"]
    tolerance = INT16_LOSS_TOLERANCE if project.is_wide and model != run else LOSS_TOLERANCE
    assert loss == pytest.approx(published, rel=tolerance), f"{model} has the loss {loss}, but {published} is published"


def check_prompts(project, run, model):
    """On records with the training data's columns, `model` responds as it did in the run's own evaluation."""
    records = [project.record(prompt, TOO_LONG) for prompt, *_ in scored_examples(run)]
    assert responds_as_scored(project, run, model, records), f"{model} is prompted differently from training"


def check_scores_are_current(project, run):
    """A run that has just ended with status 0 is scored on the present data, by the present reward."""
    examples = scored_examples(run)
    present = project.examples[project.settings.get("validation.path", "train.jsonl")]
    assert all(present.get(prompt) == reference for prompt, reference, _ in examples), "the scores are of replaced examples"
    assert json.loads((run / "eval/comparison.json").read_text())["max_new_tokens"] == NEW_TOKENS
    summary = json.loads((run / "eval/results.json").read_text())["summary"]
    assert summary["scores"][0]["value"] == scores_in(run / "eval")[summary["metric"]], "the verdict is of other scores"
    if project.recipe == "grpo":
        rewards = [bool(re.search(project.settings["grpo.regex"], response)) for *_, response in examples]
        assert scores_in(run / "eval")["reward"] == pytest.approx(np.mean(rewards)), "the scores are of another reward"


def check_same_weights(run, other, tolerance=0):
    weights, expected = (load_file(next(written_models(each)[0].glob("*.safetensors"))) for each in (run, other))
    worst = max(np.abs(weights[name] - expected[name]).max() for name in expected)
    assert worst <= tolerance, f"{run.name} has weights {worst:.1e} from {other.name}, which began in an empty folder"


def request_for(project, prompt):
    if project.has_tools:
        request = project.record(prompt, "")
        request["messages"].pop()
        return request
    pictures = [picture_part(path) for path in project.picture_field(prompt).values()]
    return {"messages": user([*pictures, {"type": "text", "text": prompt}] if pictures else prompt)}


def check_tools_are_prompted(server, request):
    """A tiny model's response hardly depends on the start of a long prompt. A token is a byte."""
    other = {"type": "function", "function": {"name": "g"}}
    requests = request, request | {"tools": [*request["tools"], other]}
    with_one, with_two = (server.call(CHAT, each)["usage"]["prompt_tokens"] for each in requests)
    assert with_two - with_one == len("\n" + json.dumps(other)), "the served prompt lacks the tools"


def check_served_responses(project, run):
    greedy = {"temperature": 0, "max_tokens": NEW_TOKENS}
    with serve(run, cwd=project.folder) as server:
        for prompt, _, response in scored_examples(run):
            served = server.call(CHAT, request_for(project, prompt) | greedy)["choices"][0]["message"]["content"]
            assert comparable(served) == comparable(response), f"{run} is served with another prompt than it was scored with"
        if project.has_tools:
            check_tools_are_prompted(server, request_for(project, "?") | greedy)


def check_rows(project, run, model):
    records = [project.record(prompt, reference) for prompt, reference, _ in scored_examples(run)[:3]]
    check_every_path(model, project.write_file(records), project.folder, project.new_name("paths"))


def check_labels_are_kept(parent, child):
    def labels_of(run):
        description = json.loads((written_models(run)[0] / "rhea.json").read_text())["description"]
        assert "result.table_schema" in description, f"{run.name} has forgotten its table"
        return set(json.loads(description["result.table_schema"])["outputs"][0]["values"])

    assert not labels_of(child) or labels_of(parent) <= labels_of(child), f"{child.name} has lost labels"
