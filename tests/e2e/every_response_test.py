"""Chats and pairs with several responses are scored on all of them."""

import contextlib
import json
import pathlib

import pytest
from grpo_setup import write_records
from hosted_mock import hosted_mock
from program import rhea
from tiny_base import finetune, prepare, read_lines, settings

BRIEF = "eval.max_new_tokens=2"


@pytest.fixture
def root(tmp_path):
    with contextlib.chdir(tmp_path):
        yield prepare(tmp_path)


def chat(*turns: str) -> list[dict]:
    return [{"role": ["user", "assistant"][n % 2], "content": text} for n, text in enumerate(turns)]


def write_orders() -> None:
    closings = [("Ta", "Welcome"), ("Bye", "Goodbye")]
    write_records("chats.jsonl", [{"messages": chat("Hi", "Yo", f"o{i}", "abc"[i % 3], *closings[i % 2])} for i in range(30)])


def results(folder: str) -> dict:
    return json.loads(pathlib.Path(folder, "results.json").read_text())


def scored(folder: str) -> list[tuple[str, str]]:
    return [(line["prompt"], line["reference"]) for line in read_lines(f"{folder}/examples.jsonl")]


def evaluate(*arguments: str) -> dict:
    rhea("eval", *arguments, "dataset.cache_folder=cache", "eval.output=out")
    return results("out")


@pytest.mark.core
def test_a_closing_line_is_not_the_score(root):
    write_orders()
    finetune(root, "validation.share=0.3", BRIEF)
    own, examples = results("run/eval"), scored("run/eval")
    assert own["primary"] != "accuracy" and own["examples"] == 2 * own["distinct_inputs"]
    assert all(prompt.startswith("o") for prompt, _ in examples[::2])  # the greeting was trained on
    evaluate("run", BRIEF)
    assert scored("out") == examples


def test_a_run_resumes_on_the_responses_that_it_began_with(root):
    write_orders()
    for steps in (2, 4):
        finetune(root, "validation.share=0.3", BRIEF, f"training.steps={steps}")
    assert len({entry["examples"] for entry in read_lines("run/eval/history.jsonl")}) == 1


def test_a_hosted_model_gets_the_turns_before_each_response(root):
    messages = chat("When?", '<tool_call>{"name": "tide", "arguments": {}}</tool_call>', "noon", "Hm", "So?", "At noon.")
    messages[3]["weight"] = 0
    messages.insert(0, {"role": "assistant", "content": "Ask me."})
    write_records("calls.jsonl", [{"messages": messages}])
    with hosted_mock() as mock:
        mock.answer = lambda request: messages[len(request["messages"])]["content"]
        scores = evaluate(mock.address, "dataset.path=calls.jsonl")
        assert sorted(len(body["messages"]) for _, _, body in mock.requests) == [2, 6]
        assert scores["models"][0]["metrics"]["tool_call_match"]["value"] == 1
        assert evaluate(mock.address, "dataset.path=calls.jsonl", "eval.max_examples=1")["examples"] == 1


@pytest.mark.parametrize("train_on", ["last", "assistant"])
def test_pairs_have_the_margin_of_validation(root, train_on):
    pairs = [
        {"chosen": chat("Hi", "Yo", f"t{i}", "keep", "ok", "Done"), "rejected": chat("Hi", "Yo", f"t{i}", "cut")}
        for i in range(20)
    ]
    write_records("chats.jsonl", pairs)
    plain = ["dpo.loss=sigmoid", "dpo.beta=1", "optimizer.lr=1e-3", "training.seq_len=256"]
    rhea("dpo", *settings(root, "validation.share=0.3", f"dataset.train_on={train_on}", BRIEF, *plain))
    assert {expected for _, expected in scored("run/eval")} == {"keep"}
    own = results("run/eval")["models"][-1]["metrics"]
    validated = [line for line in read_lines("run/metrics.jsonl") if "validation_loss" in line][-1]
    rounding = 1e-3  # of fp32 sums in another order
    assert own["reward_margin"]["value"] == pytest.approx(validated["validation_mean_reward_margin"], abs=rounding)
    evaluate("run", BRIEF, "eval.dtype=float32")
    first, again = (read_lines(f"{folder}/examples.jsonl")[0]["outputs"][-1] for folder in ("run/eval", "out"))
    assert again["choice_logprobs"] == pytest.approx(first["choice_logprobs"], abs=rounding)
