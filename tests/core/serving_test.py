"""The options of `rhea serve` and `rhea predict`. Plain PyTorch says what the model writes, or guided_choice dictates it."""

import contextlib
import json
import re

import pytest
import torch
from grpo_setup import write_records
from program import rhea
from server import CHAT, TEXT, edit_json, serve, user
from tiny_base import CHATML, VOCAB, make_base, read_lines
from torch_llama import TorchLlama

pytestmark = pytest.mark.core

RESPONSES = "/v1/responses"
TOLERANCE = 1e-4  # of a log-probability in fp32
TEMPLATE = (
    "{{ reasoning_effort }}{% for t in tools or [] %}{{ t.function.name }}{% endfor %}"
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.reasoning_content }}{{ m.content or '' }}"
    "{% for c in m.tool_calls or [] %}<tool_call>{{ c.function | tojson }}</tool_call>{% endfor %}<|im_end|>\n"
    "{% endfor %}{% if add_generation_prompt %}<|im_start|>assistant\n{{ '<think>' if enable_thinking }}{% endif %}"
)
SUGGESTED = {"temperature": 2, "top_k": 9, "top_p": 0.8, "repetition_penalty": 3}
TOOL = {"name": "tide", "parameters": {"type": "object", "properties": {"x": {"const": 1}}, "required": ["x"]}}
TOOLS = [{"type": "function", "function": TOOL}]
CALL = '<tool_call>{"name": "tide", "arguments": {"x": 1}}</tool_call>'


@pytest.fixture(scope="module", autouse=True)
def llama(tmp_path_factory):
    """All three models have its weights."""
    with contextlib.chdir(tmp_path_factory.mktemp("serving")), torch.no_grad():
        edit_json(make_base("tools", tied=False) / "tokenizer_config.json", chat_template=TEMPLATE)
        (make_base("warm", tied=False) / "generation_config.json").write_text(json.dumps(SUGGESTED | {"do_sample": True}))
        yield TorchLlama(make_base("base", tied=False))


@pytest.fixture(scope="module")
def server():
    with serve("base", "tools", "warm", "serve.dtype=float32") as running:
        yield running


def chat(server, **options):
    return server.call(CHAT, {"messages": user("Hi"), "temperature": 0} | options)


def content(server, **options):
    return chat(server, **options)["choices"][0]["message"]["content"]


def events(server, path, body):
    stream = server.exchange("POST", path, body | {"stream": True})[1]
    return [json.loads(data) for data in re.findall(rb"^data: (\{.*)$", stream, re.MULTILINE)]


def predict(folder, model, rows, *settings):
    write_records(folder / "rows.jsonl", rows)
    rhea(
        "predict",
        model,
        f"dataset.path={folder}/rows.jsonl",
        "--output",
        folder / "out.jsonl",
        "predict.dtype=float32",
        *settings,
    )
    return read_lines(folder / "out.jsonl")


@pytest.mark.parametrize(("presence", "frequency", "repetition"), [(2, 0, 1), (0, 0.7, 1), (0, 0, 1.5), (-1, 1, 2)])
def test_penalties_and_biases_choose_tokens_but_leave_their_logprobs(server, llama, presence, frequency, repetition):
    prompt, favored = [40, 41, 42, 42], range(40, 48)
    output, expected = [], []
    for _ in range(30):
        logits = llama.logits(prompt + output)[-1]
        logprobs, seen = logits.log_softmax(-1), logits[prompt + output]
        logits[prompt + output] = torch.where(seen > 0, seen / repetition, seen * repetition)
        counts = torch.tensor(output, dtype=torch.long).bincount(minlength=VOCAB)
        logits -= presence * (counts > 0) + frequency * counts
        logits[favored] += 20
        output.append(logits.argmax().item())
        expected.append(logprobs[output[-1]].item())
    body = {"prompt": prompt, "max_tokens": 30, "temperature": 0, "logprobs": 0, "logit_bias": dict.fromkeys(favored, 20)}
    body |= {"presence_penalty": presence, "frequency_penalty": frequency, "repetition_penalty": repetition}
    (choice,) = server.call(TEXT, body)["choices"]
    assert choice["text"] == llama.tokenizer.decode(output)
    assert choice["logprobs"]["token_logprobs"] == pytest.approx(expected, abs=TOLERANCE)


def test_an_echo_lists_the_likeliest_tokens_and_its_own_also_when_cached(server, llama):
    tokens = list(range(50, 90))
    rows = llama.logits(tokens[:-1]).log_softmax(-1)
    for _ in range(2):
        (choice,) = server.call(TEXT, {"prompt": tokens, "echo": True, "logprobs": 3, "max_tokens": 0})["choices"]
        for top, row, token in zip(choice["logprobs"]["top_logprobs"][1:], rows, tokens[1:], strict=True):
            expected = {*row.topk(3).values.tolist(), row[token].item()}
            assert sorted(top.values()) == pytest.approx(sorted(expected), abs=TOLERANCE)


def test_only_a_text_completion_scores_its_end_token(server):
    (text,) = server.call(TEXT, {"prompt": "Hi", "guided_choice": ["a"], "logprobs": 0})["choices"]
    assert (text["text"], text["logprobs"]["tokens"]) == ("a", ["a", "<|endoftext|>"])
    (turn,) = chat(server, guided_choice=["a"], logprobs=True)["choices"]
    assert [entry["token"] for entry in turn["logprobs"]["content"]] == ["a"]


@pytest.mark.parametrize(
    ("text", "options", "kept"),
    [("a END", {"stop": " END"}, "a E"), ("abé", {}, "ab\ufffd"), (CALL, {"tools": TOOLS}, "<to"), ("<think>", {}, "<th")],
)
def test_the_length_limit_releases_what_was_held_back(server, text, options, kept):
    (choice,) = chat(server, model="tools", guided_choice=[text], max_tokens=3, **options)["choices"]
    assert (choice["message"]["content"], choice["finish_reason"]) == (kept, "length")


def test_each_streamed_choice_has_one_role_and_one_end(server):
    body = {"messages": user("Hi"), "n": 3, "seed": 5, "temperature": 1, "max_tokens": 20}
    whole = server.call(CHAT, body)
    *chunks, last = events(server, CHAT, body | {"stream_options": {"include_usage": True}})
    for choice in whole["choices"]:
        own = [chunk["choices"][0] for chunk in chunks if chunk["choices"][0]["index"] == choice["index"]]
        others = [None] * (len(own) - 1)
        assert "".join(part["delta"].get("content", "") for part in own) == choice["message"]["content"]
        assert [part["delta"].get("role") for part in own] == ["assistant", *others]
        assert [part["finish_reason"] for part in own] == [*others, choice["finish_reason"]]
    assert last["usage"]["total_tokens"] == whole["usage"]["total_tokens"]
    assert 0 < last["usage"]["prompt_tokens_details"]["cached_tokens"] <= last["usage"]["prompt_tokens"]


def test_the_model_suggests_how_to_sample(server):
    options = {"seed": 3, "max_tokens": 30}
    assert content(server, model="warm", temperature=None, **options) == content(server, **SUGGESTED, **options)
    assert content(server, temperature=50, ignore_eos=True) != content(server, temperature=50, ignore_eos=True)


@pytest.mark.parametrize(
    ("options", "added"),
    [
        ({"reasoning_effort": "none"}, ""),
        ({"reasoning_effort": "low"}, "low<think>"),
        ({"chat_template_kwargs": {"enable_thinking": True}}, "<think>"),
        ({"tools": TOOLS}, "tide"),
        ({"tools": TOOLS, "tool_choice": "none"}, ""),
    ],
)
def test_options_reach_the_chat_template(server, llama, options, added):
    reply = chat(server, model="tools", max_tokens=2, logit_bias={50: 100}, **options)
    assert reply["usage"]["prompt_tokens"] == len(llama.prompt_tokens("Hi")) + len(added)
    assert ("reasoning_content" in reply["choices"][0]["message"]) == ("<think>" in added)


@pytest.mark.parametrize("model", ["base", "tools"])
@pytest.mark.parametrize(
    "options", [{"tool_choice": "required", "parallel_tool_calls": False}, {"tool_choice": {"type": "function", "name": "tide"}}]
)
def test_a_required_call_follows_its_schema(server, model, options):
    body = {"model": model, "input": "Hi", "temperature": 0, "tools": [TOOL | {"type": "function"}]} | options
    response = server.call(RESPONSES, body)
    (call,) = response["output"]
    assert (call["type"], call["name"], json.loads(call["arguments"])) == ("function_call", "tide", {"x": 1})
    assert response.items() >= (options | {"status": "completed"}).items()


def test_reasoning_text_and_calls_are_items_that_come_back_as_one_turn(server):
    body = {"model": "tools", "input": "Hi", "tools": [TOOL | {"type": "function"}]}
    stream = events(server, RESPONSES, body | {"guided_choice": [f"<think>Hm</think>So{CALL}{CALL}"]})
    response = stream[-1]["response"]
    items = response["output"]
    assert [item["type"] for item in items] == ["reasoning", "message", "function_call", "function_call"]
    assert [item["content"][0]["text"] for item in items[:2]] == ["Hm", "So"]
    assert items[2]["call_id"] != items[3]["call_id"]
    assert len("Hm") <= response["usage"]["output_tokens_details"]["reasoning_tokens"] <= len("<think>Hm</think>")
    done = [(event["output_index"], event["item"]) for event in stream if event["type"] == "response.output_item.done"]
    assert done == list(enumerate(items))
    assert all(event["item_id"] == items[event["output_index"]]["id"] for event in stream if "item_id" in event)

    prompt = f"tide_user\nHi_\n_assistant\nHmSo{CALL}{CALL}_\n_user\nGo_\n_assistant\n"  # _ is a special token
    for history in items, [{"id": item["id"]} for item in items]:
        again = server.call(RESPONSES, body | {"input": [*user("Hi"), *history, *user("Go")], "max_output_tokens": 1})
        assert again["usage"]["input_tokens"] == len(prompt)


def test_the_responses_api_passes_on_format_and_effort(server):
    body = {"input": "Hi", "temperature": 0}
    shaped = server.call(RESPONSES, body | {"text": {"format": {"type": "json_schema", "schema": {"const": 7}}}})
    assert json.loads(shaped["output"][0]["content"][0]["text"]) == 7
    thinking = server.call(RESPONSES, body | {"model": "tools", "reasoning": {"effort": "low"}, "max_output_tokens": 5})
    assert (thinking["output"][0]["type"], thinking["status"]) == ("reasoning", "incomplete")


BIT = {"enum": [0, 1]}
NULL = {"type": "null"}


@pytest.mark.parametrize(
    ("schema", "values"),
    [
        ({"type": "integer", "minimum": -1, "exclusiveMaximum": 2}, [-1, 0, 1]),
        ({"type": "integer", "exclusiveMinimum": 8, "maximum": 10}, [9, 10]),
        ({"type": ["boolean", "null"]}, [True, False, None]),
        ({"enum": ['a"b', "é\n", 3]}, ['a"b', "é\n", 3]),
        ({"type": "string", "pattern": "^[a-b]c?$"}, ["a", "b", "ac", "bc"]),
        ({"type": "string", "pattern": r"^(x{2,3}|\.)$"}, ["xx", "xxx", "."]),
        ({"type": "string", "pattern": "^a+$", "minLength": 2, "maxLength": 3}, ["aa", "aaa"]),
        ({"type": "array", "items": NULL, "minItems": 1, "maxItems": 2}, [[None], [None, None]]),
        ({"type": "array", "prefixItems": [BIT, NULL], "minItems": 2, "maxItems": 2}, [[0, None], [1, None]]),
        ({"type": "object", "properties": {"a": NULL, "b": NULL}, "required": ["b"]}, [{"b": None}, {"a": None, "b": None}]),
        ({"anyOf": [{"$ref": "#/$defs/bit"}, NULL], "$defs": {"bit": BIT}}, [0, 1, None]),
        ({"allOf": [BIT]}, [0, 1]),
    ],
)
def test_a_schema_allows_all_of_its_values_and_no_other(server, schema, values):
    shape = {"type": "json_schema", "json_schema": {"schema": schema}}
    choices = chat(server, response_format=shape, n=48, seed=0, temperature=100, top_k=-1, top_p=1)["choices"]
    found = {json.dumps(json.loads(choice["message"]["content"]), sort_keys=True) for choice in choices}
    assert found == set(map(json.dumps, values))


def test_the_tokenizer_has_routes(server, llama):
    tokens = llama.tokenizer.encode("é<|im_end|>").ids
    assert server.call("/tokenize", {"prompt": "é<|im_end|>"}) == {"tokens": tokens, "count": 3}
    assert server.call("/detokenize", {"tokens": tokens}) == {"prompt": "é<|im_end|>"}
    assert server.call("/tokenizer_info?model=tools")["chat_template"] == TEMPLATE
    assert server.call("/v1/models/warm")["id"] == "warm"
    assert "no route" in server.error(404, "/v1/nothing")


def test_the_servers_keys_take_effect():
    settings = ["serve.names=mine", "serve.context=64", "serve.max_new_tokens=3", "serve.allowed_origins=https://app.test"]
    key = {"Authorization": "Bearer key"}
    with serve("base", *settings, env={"RHEA_SERVE_API_KEY": "key"}) as server:
        assert server.call("/health") == {"status": "ok", "requests": 0, "sequences": 0}
        assert server.call("/v1/models/mine", headers=key)["max_model_len"] == 64
        assert server.call(CHAT, {"messages": user("Hi"), "ignore_eos": True}, key)["usage"]["completion_tokens"] == 3
        for path, body in ("/v1/models", None), ("/tokenizer_info", None), ("/tokenize", b""), (CHAT, b""):
            assert "API key" in server.error(401, path, body)
            assert "allowed_origins" in server.error(403, path, body, key | {"Origin": "https://other.test"})
        preflight, _ = server.exchange("OPTIONS", CHAT, headers={"Origin": "https://app.test"})
        assert (preflight.status, preflight.getheader("Access-Control-Allow-Origin")) == (204, "https://app.test")


def test_predict_is_greedy_whatever_the_model_suggests(tmp_path, server, llama):
    (row,) = predict(tmp_path, "warm", [{"prompt": "Hi"}], "predict.max_new_tokens=30")
    assert row["response"] == llama.greedy("Hi", 30)[0].strip(" \t\r\n")
    assert row["response"] != content(server, model="warm", max_tokens=30).strip(" \t\r\n")  # so the penalty would show


def test_predict_samples_each_row_with_its_own_seed(tmp_path, server):
    settings = ["predict.max_new_tokens=20", "predict.temperature=1.5", "predict.seed=7", "predict.batch_size=2"]
    rows = predict(tmp_path, "warm", [{"prompt": "Hi"}] * 3, *settings)
    served = [content(server, model="warm", temperature=1.5, seed=seed, max_tokens=20) for seed in (7, 8, 9)]
    assert [row["response"] for row in rows] == [text.strip(" \t\r\n") for text in served]


def test_a_rows_own_system_message_wins(tmp_path, server):
    own, given = ([{"role": "system", "content": text}, *user("Hi")] for text in ("Mine", "Be brief"))
    settings = ["predict.system=Be brief", "predict.column=said", "predict.max_new_tokens=20"]
    rows = predict(tmp_path, "base", [{"messages": own}, {"messages": user("Hi")}], *settings)
    served = [content(server, messages=messages, max_tokens=20) for messages in (own, given)]
    assert [row["said"] for row in rows] == [text.strip(" \t\r\n") for text in served]


def test_predict_leaves_out_a_thought_that_the_prompt_opens(tmp_path):
    opens_thought = CHATML + "{{ '<think>' if add_generation_prompt and messages[0].content == 'Hi' }}"
    edit_json(make_base(tmp_path / "thinker", tied=False) / "tokenizer_config.json", chat_template=opens_thought)
    write_records(tmp_path / "rows.jsonl", [{"prompt": "Hi"}, {"prompt": "Ho"}])
    settings = ["dataset.path=rows.jsonl", "predict.max_new_tokens=8", "--output", "out.jsonl"]
    done = rhea("predict", "./thinker", *settings, cwd=tmp_path, check=False)
    assert done.returncode == 1 and "1 of 2 rows have no response" in done.stderr
    thought, answered = read_lines(tmp_path / "out.jsonl")
    assert thought["response"] is None and answered["response"] is not None
    assert "cut off before its answer" in thought["prediction_note"] and "predict.max_new_tokens" in thought["prediction_note"]
