"""Reasoning is trained wherever a record has it, and the pieces of a chat stay one chat."""

import contextlib
import re
import shutil

import pytest
from grpo_setup import write_records
from hosted_mock import completion
from program import ROOT, losses, rhea
from record_files import assistant, user
from tiny_base import make_base, read_lines, require_error


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        use_template("qwen3")
        yield


def use_template(name):
    shutil.copy(ROOT / f".venv/templates/trl/chat_templates/{name}.jinja", "base/chat_template.jinja")


def inspect(records, *settings, recipe="finetune", check=True):
    write_records("data.jsonl", records)
    shown = ["--rows", 2000, "--tokens", 10**4, "validation.enable=false"]
    return rhea("data", "inspect", recipe, "base", "data.jsonl", *shown, *settings, check=check)


def thinking(text, thought):
    return assistant(text) | {"reasoning_content": thought}


def chat(name, turns):
    return {"messages": [each for i in range(turns) for each in (user(f"{name} q{i}"), thinking(f"a{i}", f"THOUGHT{i}"))]}


def test_a_column_of_reasoning():
    record = {"question": "Tea?", "reasoning": "THOUGHT", "why": "OTHER", "answer": "Yes."}
    assert "<think>\nTHOUGHT\n</think>" in inspect([record]).stdout
    assert "<think>\nOTHER\n</think>" in inspect([record], "dataset.column_map=reasoning=why").stdout
    assert "THOUGHT" not in inspect([record], "dataset.column_map=prompt=question,response=answer").stdout


def test_gemma_4_names_results_without_ids_and_does_not_think_beside_a_call():
    use_template("gemma4_v5")
    calls = [{"type": "function", "function": {"name": name, "arguments": {}}} for name in ("tide", "wind")]
    results = [{"role": "tool", "name": name, "content": "high"} for name in ("tide", "wind")]
    record = {"messages": [user("Q"), assistant("Let me look.") | {"tool_calls": calls}, *results, assistant("A")]}
    shown = inspect([record], "dataset.thinking=false")
    assert re.findall(r"response:(\w+)", shown.stdout)[-2:] == ["tide", "wind"]
    assert "Let me look" not in shown.stdout and "text beside a tool call" in shown.stderr


def test_a_run_records_that_it_reasons_where_the_template_has_no_switch():
    use_template("qwen2_5")
    write_records("data.jsonl", [chat("tea", 1)])
    assert "thinking is on" in rhea("finetune", "base", "data.jsonl", "training.steps=1", "validation.enable=false").stderr


def test_reasoning_may_begin_late():
    plain = [{"prompt": f"{i}?", "response": "Yes."} for i in range(600)]
    assert "THOUGHT0" in inspect([*plain, chat("late", 1)]).stdout


def test_a_logged_request_has_its_own_effort():
    use_template("gptoss")
    request = {"model": "m", "reasoning_effort": "high", "messages": [user("Tea?")]}
    assert "Reasoning: high" in inspect([{"request": request, "response": completion("Yes.")}]).stdout


def test_only_the_piece_that_does_not_fit_is_lost():
    record = chat("long", 8)
    record["messages"][3]["reasoning_content"] = "x" * 300
    assert sorted(re.findall(r"THOUGHT(\d)", inspect([record], "training.seq_len=128").stdout)) == list("0234567")


def test_a_long_chat_takes_one_step_whatever_its_pieces():
    write_records("data.jsonl", [chat(f"CHAT{i}", 11) for i in range(3)])
    plain = ["validation.enable=false", "dataset.epochs=1", "result.answers=0", "metrics.log_freq=1"]
    rhea("finetune", "base", "data.jsonl", *plain, "job.dump_folder=run")
    assert list(losses("run")) == [1, 2, 3]


def test_a_chat_stays_on_one_side_of_the_split():
    write_records("data.jsonl", [chat(f"CHAT{i}", 10) for i in range(8)])
    rhea("finetune", "base", "data.jsonl", "training.steps=1", "eval.max_new_tokens=1", "job.dump_folder=run")
    scored = {re.findall(r"CHAT\d", line["prompt"])[-1] for line in read_lines("run/eval/examples.jsonl")}
    trained = rhea("data", "inspect", "finetune", "base", "data.jsonl", "--rows", 200, "--tokens", 10**4).stdout
    assert scored and not scored & set(re.findall(r"CHAT\d", trained))


def test_a_pair_is_not_scored_without_its_reasoning():
    sides = {side: [user("Tea?"), thinking(side, "Hm."), user("Sure?"), assistant("Yes.")] for side in ("chosen", "rejected")}
    require_error(inspect([sides], recipe="dpo", check=False), "drops the reasoning of message 2")
    assert "Hm." not in inspect([sides], "dataset.thinking=false", recipe="dpo").stdout
