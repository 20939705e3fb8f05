"""rhea predict with an OpenAI-compatible address: against a mock on loopback that fails in each way, and against rhea serve."""

import contextlib
import os
import pathlib
import subprocess

import pytest
import rhea_llm
from grpo_setup import write_records
from hosted_mock import KEY, hosted_mock
from program import BIN, rhea, wait_until
from server import serve
from tiny_base import CHATML, make_base, read_lines, require_error


@pytest.fixture
def mock(tmp_path):
    with hosted_mock() as server, contextlib.chdir(tmp_path):
        yield server


def command(mock, prompts, *settings):
    if not os.path.exists("in.jsonl"):
        write_records("in.jsonl", [{"prompt": prompt} for prompt in prompts])
    return ["predict", mock.address, "dataset.path=in.jsonl", "--output", "out.jsonl", *settings]


def inspect(path, *settings):
    return rhea(
        "data", "inspect", f"model.path={make_base('base')}", f"dataset.path={path}", "validation.enable=false", *settings
    )


def test_every_row_is_answered_once_or_marked(mock, tmp_path):
    notes = {"fine": None, "429": None, "500": None, "400": "no good", "redirect": "redirect", "refuse": "refused: No."}
    notes |= {"empty": "empty", "long": "cut off", "odd": "no chat completion", "stall": "silent"}
    result = rhea(*command(mock, notes, "predict.timeout_seconds=2"), env={"RHEA_API_KEY": KEY}, check=False)
    said = result.stderr
    assert result.returncode == 1
    for row, (prompt, note) in zip(read_lines(tmp_path / "out.jsonl"), notes.items(), strict=True):
        assert note in row["prediction_note"] if note else (row["response"], row["prediction_note"]) == (f"Re: {prompt}", None)
    assert mock.asked == dict.fromkeys(notes, 1) | {"429": 3, "500": 3, "stall": 2}
    assert {(path, key, body["model"]) for path, key, body in mock.requests} == {
        ("/v1/chat/completions", f"Bearer {KEY}", "teacher")
    }
    assert KEY not in said + (tmp_path / "out.jsonl").read_text() and "18 prompt tokens and 12 completion tokens" in said
    trained = rhea(
        "data", "inspect", f"model.path={make_base('base')}", "dataset.path=out.jsonl", "validation.enable=false", "--rows", "9"
    )
    assert trained.stdout.count("Re: ") == 3 and "So<" not in trained.stdout


def test_a_killed_command_never_asks_again_for_an_answer(mock, tmp_path):
    prompts = [f"late {i}" if i in (13, 14) else f"row {i}" for i in range(20)]
    arguments = command(mock, prompts, "predict.batch_size=2")
    with subprocess.Popen(
        [BIN / "rhea", *arguments], stderr=subprocess.DEVNULL, env=os.environ | {"RHEA_API_KEY": KEY}
    ) as process:
        wait_until(lambda: mock.asked["late 13"] and mock.asked["late 14"])
        process.kill()
    assert not any(KEY.encode() in path.read_bytes() for path in (tmp_path / "out.jsonl.unfinished").iterdir())
    mock.released.set()
    rhea(*arguments)
    assert [row["response"] for row in read_lines(tmp_path / "out.jsonl")] == [f"Re: {prompt}" for prompt in prompts]
    assert mock.asked == dict.fromkeys(prompts, 1) | {"late 13": 2, "late 14": 2}


def test_a_wrong_key_stops_the_command_and_only_its_own_key_is_sent(mock):
    result = rhea(*command(mock, ["401"]), env={"OPENAI_API_KEY": "sk-of-another-service"}, check=False)
    require_error(result, "RHEA_API_KEY")
    assert [key for _, key, _ in mock.requests] == [None]


def test_a_new_answer_replaces_that_of_a_chat(mock):
    write_records("in.jsonl", [{"messages": [{"role": "user", "content": "Hi"}, {"role": "assistant", "content": "Old"}]}])
    rhea(*command(mock, []))
    result = inspect("out.jsonl")
    assert "Re: Hi" in result.stdout and "Old" not in result.stdout and "earlier answer" in result.stderr


def test_predicted_calls_train_as_calls(mock):
    tools = [{"type": "function", "function": {"name": "stock", "parameters": {"type": "object", "properties": {}}}}]
    write_records("in.jsonl", [{"messages": [{"role": "user", "content": "Hi"}], "tools": tools}])
    mock.answer = lambda _: [{"id": "c", "type": "function", "function": {"name": "stock", "arguments": ""}}]
    rhea(*command(mock, []))
    calls = "{% for call in m.tool_calls or [] %}<tool_call>{{ call.function | tojson }}</tool_call>{% endfor %}<|im_end|>"
    pathlib.Path("calls.jinja").write_text("{{ tools[0].function.name if tools }}" + CHATML.replace("<|im_end|>", calls))
    assert '<tool_call>{"name": "stock", "arguments": {}}' in inspect("out.jsonl", "dataset.chat_template=calls.jinja").stdout


@pytest.mark.parametrize("columns", [[], ["dataset.inputs=ticket", "dataset.outputs=response"]])
def test_a_predicted_sheet_trains_without_its_guards_and_cut_off_rows(mock, columns):
    pathlib.Path("in.csv").write_text("ticket\nfirst one\nlong\n")
    mock.answer = lambda _: "- one\n- two"
    rhea("predict", mock.address, "dataset.path=in.csv", "--output", "out.csv")
    shown = inspect("out.csv", *columns).stdout
    assert "- one" in shown and "'- one" not in shown and "So<" not in shown


def test_copied_prompts_train_without_their_guards(mock):
    pathlib.Path("in.txt").write_text("- two ropes\n")
    rhea("predict", mock.address, "dataset.path=in.txt", "--output", "out.csv")
    assert "'- two" in pathlib.Path("out.csv").read_text() and "'- two" not in inspect("out.csv").stdout


def test_a_served_model_answers_as_the_local_one(tmp_path):
    base, prompts = make_base(tmp_path / "base", tied=False), ["Tea?", "Coffee?"]
    with serve(base) as server:
        hosted = rhea_llm.predict(f"{server.url}/v1", prompts, max_new_tokens=6)
    assert all(hosted) and hosted == [text.strip() for text in rhea_llm.predict(base, prompts, max_new_tokens=6)]
