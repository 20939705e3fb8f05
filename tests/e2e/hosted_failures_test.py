"""The hosted client against servers that reject parts of a request, limit the rate or run out of credit."""

import contextlib
import json
import os
import pathlib
import threading
import time

import pytest
import rhea_llm
from grpo_setup import write_records
from hosted_mock import KEY, completion, hosted_mock
from program import rhea, rhea_predict
from tiny_base import CHATML, finetune, make_base, prepare, read_lines, require_error

SCHEMA = {"type": "object", "properties": {"team": {"enum": ["pay", "tech"]}}, "required": ["team"]}
RIGHT = '{"team": "pay"}'
PROMPTS = [f"row {i}" for i in range(40)]
REJECTED = 400, {"error": {"message": "Not so."}}


@pytest.fixture
def mock(tmp_path):
    with hosted_mock() as server, contextlib.chdir(tmp_path):
        write_records("in.jsonl", [{"prompt": prompt, "answer": f"Re: {prompt}"} for prompt in PROMPTS])
        yield server


def predict(model, *settings, **options):
    return rhea_predict(model, "dataset.path=in.jsonl", "--output", "out.jsonl", *settings, **options)


def responses():
    return [row["response"] for row in read_lines("out.jsonl")]


def failing_on(prompts, status=403):
    return lambda request: (status, REJECTED[1]) if request["messages"][-1]["content"] in prompts else "fine"


def test_only_what_is_rejected_is_dropped_and_only_once(mock):
    mock.answer = lambda request: REJECTED if {"seed", "max_tokens"} & request.keys() else "fine"
    said = predict(mock.address, "predict.temperature=0.5", 'predict.extra_body={"reasoning_effort": "low"}').stderr
    assert responses() == ["fine"] * 40 and {mock.asked[prompt] for prompt in PROMPTS[1:]} == {1}
    assert mock.requests[-1][2].keys() == {"messages", "model", "temperature", "max_completion_tokens", "reasoning_effort"}
    assert said.count("rejects the seed") == said.count("rejects max_tokens") == 1


def test_a_rejected_member_of_the_user_stops_the_command(mock):
    mock.answer = lambda request: REJECTED if "effort" in request else "fine"
    for body, words in [('{"effort": 1}', "Not so"), ("low", "JSON object"), ('{"stream": true}', "cannot be changed")]:
        require_error(rhea("eval", mock.address, "dataset.path=in.jsonl", f"eval.extra_body={body}", check=False), words)
    assert len(mock.requests) < 20


def test_an_ignored_schema_goes_into_the_prompt_and_replies_are_checked(mock):
    def answer(request):
        if "tech" not in request["messages"][0]["content"]:
            return "How can I help?"
        return '{"team": "law"}' if request["messages"][-1]["content"] == "row 39" else f"Here:\n```json\n{RIGHT}\n```"

    mock.answer = answer
    assert "ignores the schema" in predict(mock.address, f"predict.schema={json.dumps(SCHEMA)}").stderr
    assert responses() == [RIGHT] * 39 + [None] and len(mock.requests) == 41


def test_workers_share_a_rate_limit(mock):
    admitted, lock = set(), threading.Lock()

    def answer(_):
        with lock:
            slot = int(time.monotonic() * 20)
            if slot in admitted:
                return 429, {}, ("retry-after-ms", "50")
            admitted.add(slot)
        return "fine"

    mock.answer = answer
    predict(mock.address)
    assert responses() == ["fine"] * 40 and len(mock.requests) < 5 * 40


def test_an_empty_account_stops_the_command_and_nothing_is_paid_twice(mock):
    mock.answer = lambda _: "early" if len(mock.requests) <= 10 else REJECTED
    require_error(predict(mock.address, "predict.batch_size=1", check=False), "Not so")
    mock.answer = lambda _: "late"
    predict(mock.address)
    assert responses() == ["early"] * 10 + ["late"] * 30


def test_the_same_command_completes_an_output_that_nobody_has_edited(mock):
    mock.answer = failing_on(PROMPTS[:20])
    predict(mock.address)
    assert responses() == [None] * 20 + ["fine"] * 20
    output = pathlib.Path("out.jsonl")
    written = output.read_text()
    output.write_text(written.replace("fine", "good"))
    require_error(predict(mock.address, check=False), "exists already")
    output.write_text(written)
    mock.answer = lambda _: "late"
    predict(mock.address)
    assert responses() == ["late"] * 20 + ["fine"] * 20 and not os.path.exists("out.jsonl.unfinished")


def test_python_asks_again_only_for_failed_rows(mock, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    mock.answer = failing_on(["b"])
    assert rhea_llm.predict(mock.address, ["a", "b"], extra_body={"temperature": None}) == ["fine", None]
    mock.answer = lambda request: str(request.get("temperature"))
    assert rhea_llm.predict(mock.address, ["a", "b"], extra_body={"temperature": None}) == ["fine", "None"]
    assert not list(tmp_path.glob("home/rhea/replies/*"))


def stop_at_an_outage(mock, *command):
    overloaded = (429, {}, ("Retry-After", "3600"))
    mock.answer = lambda request: overloaded if request["messages"][-1]["content"] == PROMPTS[-1] else "fine"
    result = rhea(*command, "eval.batch_size=1", check=False)
    require_error(result, "1 of 40 requests")
    return result.stderr


def test_a_finished_evaluation_keeps_no_replies_even_if_one_has_failed(mock):
    command = ["eval", mock.address, "dataset.path=in.jsonl", "dataset.cache_folder=cache", "eval.output=scores"]
    mock.answer = lambda request: "" if request["messages"][-1]["content"] == "row 7" else "earlier version"
    rhea(*command)
    mock.answer = lambda _: "later version"
    rhea(*command)
    assert "earlier version" not in pathlib.Path("scores/examples.jsonl").read_text() and mock.asked["row 0"] == 2


def test_a_stopped_evaluation_keeps_its_replies_for_a_week(mock):
    command = ["eval", mock.address, "dataset.path=in.jsonl", "dataset.cache_folder=cache"]
    stop_at_an_outage(mock, *command)
    assert "out of date if" in stop_at_an_outage(mock, *command) and mock.asked["row 0"] == 1
    os.utime(next(pathlib.Path("cache").glob("replies-*.jsonl")), (0, 0))
    stop_at_an_outage(mock, *command)
    assert mock.asked["row 0"] == 2


def test_a_versioned_address_gets_its_key_and_answers_keep_that_word(mock):
    mock.answer = lambda _: KEY
    predict(mock.address.replace("#", "?api-version=2024-10-21#"), env={"RHEA_API_KEY": KEY})
    assert (mock.requests[0][0], mock.last_headers["api-key"]) == ("/v1/chat/completions?api-version=2024-10-21", KEY)
    assert responses()[0] == KEY


def test_a_key_for_any_loopback_address_bypasses_the_proxy(mock):
    with hosted_mock(host="127.0.0.2") as server:
        proxy = {"http_proxy": f"http://127.0.0.1:{mock.server_port}", "no_proxy": "", "NO_PROXY": ""}
        predict(server.address, env={"RHEA_API_KEY": KEY} | proxy)
    assert server.requests[0][1] == f"Bearer {KEY}"
    assert not mock.requests


def test_text_beside_a_call_is_trained_with_it(mock):
    tools = [{"type": "function", "function": {"name": "stock", "parameters": {"type": "object", "properties": {}}}}]
    write_records("in.jsonl", [{"messages": [{"role": "user", "content": "Hi"}], "tools": tools}])
    call = {"id": "c", "type": "function", "function": {"name": "stock", "arguments": "{}"}}
    mock.answer = lambda _: (200, completion("One moment.", "tool_calls", tool_calls=[call]))
    predict(mock.address)
    calls = "{% for call in m.tool_calls or [] %}<tool_call>{{ call.function | tojson }}</tool_call>{% endfor %}<|im_end|>"
    pathlib.Path("calls.jinja").write_text("{{ tools[0].function.name if tools }}" + CHATML.replace("<|im_end|>", calls))
    settings = ["dataset.path=out.jsonl", "dataset.chat_template=calls.jinja", "validation.enable=false"]
    shown = rhea("data", "inspect", f"model.path={make_base('base')}", *settings).stdout
    assert 'One moment.<tool_call>{"name": "stock"' in shown


def logged_call(number):
    form = {"type": "json_schema", "json_schema": {"name": "n", "schema": {"const": number}}}
    request = {"model": "m", "messages": [{"role": "user", "content": f"Q{number}"}], "response_format": form}
    return request | {"response": completion(str(number))}


def test_each_logged_request_keeps_its_own_schema(mock):
    write_records("in.jsonl", map(logged_call, range(4)))
    mock.answer = lambda request: str(request["response_format"]["json_schema"]["schema"]["const"])
    models = [make_base("base"), mock.address]
    rhea("eval", *models, "dataset.path=in.jsonl", "eval.output=scores")
    assert [output["correct"] for line in read_lines("scores/examples.jsonl") for output in line["outputs"]] == [True] * 8
    for model in models:
        predict(model, "predict.column=again")
        assert [row["again"] for row in read_lines("out.jsonl")] == list("0123")
        os.remove("out.jsonl")


def test_a_run_scores_under_logged_schemas_too(mock):
    write_records("in.jsonl", map(logged_call, range(24)))
    finetune(prepare("."), "dataset.path=in.jsonl", "validation.share=0.3")
    assert {output["correct"] for line in read_lines("run/eval/examples.jsonl") for output in line["outputs"]} == {True}


def test_an_error_with_empty_members_is_none(mock):
    write_records("in.jsonl", [{"prompt": "Hi"}])
    mock.answer = lambda _: (200, completion("fine") | {"error": {"message": "", "type": "", "param": "", "code": None}})
    predict(mock.address)
    assert responses() == ["fine"] and len(mock.requests) == 1


def test_an_evaluation_with_other_settings_leaves_the_replies_of_an_unfinished_one(mock):
    command = ["eval", mock.address, "dataset.path=in.jsonl", "dataset.cache_folder=cache"]
    stop_at_an_outage(mock, *command, "eval.system=A")
    mock.answer = lambda _: "fine"
    rhea(*command, "eval.system=B")
    rhea(*command, "eval.system=A")
    assert mock.asked["row 0"] == 2 and not list(pathlib.Path("cache").glob("*replies-*"))


def test_a_python_call_with_other_settings_leaves_the_replies_of_an_unfinished_one(mock, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    mock.answer = failing_on(["b"])
    rhea_llm.predict(mock.address, ["a", "b"], system="A")
    mock.answer = lambda _: "late"
    rhea_llm.predict(mock.address, ["a", "b"], system="B")
    assert rhea_llm.predict(mock.address, ["a", "b"], system="A", batch_size=1) == ["fine", "late"]


def test_rows_keep_their_replies_when_the_failed_one_is_removed(mock):
    def answer(request):
        prompt = request["messages"][-1]["content"]
        return REJECTED if prompt == "row 2" else f"Re: {prompt}"

    mock.answer = answer
    predict(mock.address)
    kept = [prompt for prompt in PROMPTS if prompt != "row 2"]
    write_records("in.jsonl", [{"prompt": prompt} for prompt in kept])
    os.remove("out.jsonl")
    predict(mock.address)
    assert responses() == [f"Re: {prompt}" for prompt in kept] and {mock.asked[prompt] for prompt in kept} == {1}


def test_samples_without_a_seed_do_not_share_a_reply(mock):
    write_records("in.jsonl", [{"prompt": "a"}, {"prompt": "a"}])
    settings = ["predict.temperature=1", 'predict.extra_body={"seed": null}']
    answers = iter(["first", (403, REJECTED[1]), "second"])
    mock.answer = lambda _: next(answers)
    predict(mock.address, *settings, check=False)
    predict(mock.address, *settings)
    assert responses() == ["first", "second"]
