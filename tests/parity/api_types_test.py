"""Random conversations with tools and reasoning, written through the types of the openai and anthropic packages, give the same
tokens and mask in every form."""

import functools
import json
import random

import anthropic.types as claude
import pytest
from openai.types import chat, responses
from program import ROOT, repeats, rhea
from pydantic import TypeAdapter
from tiny_base import make_base

pytestmark = pytest.mark.scalable

TEMPLATE = next(ROOT.glob(".venv/lib/*/site-packages/trl/chat_templates/qwen3.jinja"))
SCHEMA = {"type": "object", "properties": {"item": {"type": "string"}}}
WORDS = ["rope", "绳子", "café", 'a "b"', "x\\y", "{z}", "1\n2", "🙂"]

adapter_of = functools.cache(TypeAdapter)  # building one for a union of an API's types takes up to a second


def conversation(seed):
    """Returns the system prompt and the turns. A response has a thought only at the end, where templates keep it."""
    rng = random.Random(seed)

    def text():
        return " ".join(rng.choices(WORDS, k=rng.randint(1, 3))) + "."

    def response(calls):
        said = text() if not calls or rng.random() < 0.5 else ""
        return {"text": said, "calls": [(f"call_{rng.randrange(10**6)}", {"item": text()}, text()) for _ in range(calls)]}

    turns = []
    for _ in range(rng.randint(1, 3)):
        turns += [text(), *(response(rng.randint(1, 2)) for _ in range(rng.randint(0, 2))), response(0)]
    return text(), turns[:-1], response(rng.randint(0, 2)) | {"thought": text()}


def checked(param_type, items):
    """The types of requests are TypedDicts, which check nothing by themselves."""
    for item in items:
        adapter_of(param_type).validate_python(item)
    return items


def chat_message(turn, **more):
    function = chat.chat_completion_message_function_tool_call.Function
    calls = [
        chat.ChatCompletionMessageFunctionToolCall(
            id=id, type="function", function=function(name="stock", arguments=json.dumps(item))
        )
        for id, item, _ in turn["calls"]
    ]
    return chat.ChatCompletionMessage(role="assistant", content=turn["text"] or None, tool_calls=calls or None, **more)


def as_chat_completion(system, history, last):
    messages = [{"role": "system", "content": system}]
    for turn in history:
        if isinstance(turn, str):
            messages.append({"role": "user", "content": turn})
        else:
            messages.append(chat_message(turn).model_dump(exclude_none=True))
            messages += [{"role": "tool", "tool_call_id": id, "content": result} for id, _, result in turn["calls"]]
    tools = checked(chat.ChatCompletionToolParam, [{"type": "function", "function": {"name": "stock", "parameters": SCHEMA}}])
    message = chat_message(last, reasoning_content=last["thought"])
    choice = chat.chat_completion.Choice(index=0, finish_reason="tool_calls" if last["calls"] else "stop", message=message)
    response = chat.ChatCompletion(id="c", created=0, model="m", object="chat.completion", choices=[choice])
    return {"model": "m", "messages": checked(chat.ChatCompletionMessageParam, messages), "tools": tools}, response


def output_items(turn):
    text = responses.ResponseOutputText(type="output_text", text=turn["text"], annotations=[])
    said = responses.ResponseOutputMessage(id="m", type="message", role="assistant", status="completed", content=[text])
    return ([said] if turn["text"] else []) + [
        responses.ResponseFunctionToolCall(type="function_call", call_id=id, name="stock", arguments=json.dumps(item))
        for id, item, _ in turn["calls"]
    ]


def as_response(system, history, last):
    items = []
    for turn in history:
        if isinstance(turn, str):
            items.append({"role": "user", "content": [{"type": "input_text", "text": turn}]})
        else:
            items += [item.model_dump(exclude_none=True) for item in output_items(turn)]
            items += [{"type": "function_call_output", "call_id": id, "output": result} for id, _, result in turn["calls"]]
    tools = [responses.FunctionTool(type="function", name="stock", parameters=SCHEMA)]
    thought = responses.response_reasoning_item.Content(type="reasoning_text", text=last["thought"])
    output = [responses.ResponseReasoningItem(id="r", type="reasoning", summary=[], content=[thought]), *output_items(last)]
    fixed = {"id": "r", "created_at": 0, "model": "m", "object": "response", "parallel_tool_calls": True, "tool_choice": "auto"}
    request = {"model": "m", "instructions": system, "input": checked(responses.ResponseInputItemParam, items)}
    return request | {"tools": [tools[0].model_dump()]}, responses.Response(
        output=output, tools=tools, status="completed", **fixed
    )


def blocks(turn):
    calls = [claude.ToolUseBlock(type="tool_use", id=id, name="stock", input=item) for id, item, _ in turn["calls"]]
    return ([claude.TextBlock(type="text", text=turn["text"])] if turn["text"] else []) + calls


def as_anthropic_message(system, history, last):
    messages = []
    for turn in history:
        if isinstance(turn, str):
            messages.append({"role": "user", "content": turn})
            continue
        messages.append({"role": "assistant", "content": [block.model_dump(exclude_none=True) for block in blocks(turn)]})
        if turn["calls"]:
            results = [{"type": "tool_result", "tool_use_id": id, "content": result} for id, _, result in turn["calls"]]
            messages.append({"role": "user", "content": checked(claude.ToolResultBlockParam, results)})
    thoughts = [
        claude.RedactedThinkingBlock(type="redacted_thinking", data="x"),
        claude.ThinkingBlock(type="thinking", thinking=last["thought"], signature="s"),
    ]
    usage = claude.Usage(input_tokens=1, output_tokens=1)
    reason = "tool_use" if last["calls"] else "end_turn"
    content = thoughts + blocks(last)
    response = claude.Message(
        id="m", type="message", role="assistant", model="m", content=content, stop_reason=reason, usage=usage
    )
    tools = checked(claude.ToolParam, [{"name": "stock", "input_schema": SCHEMA}])
    request = {"model": "m", "max_tokens": 99, "system": [{"type": "text", "text": system}], "tools": tools}
    return request | {"messages": checked(claude.MessageParam, messages)}, response


def plain_messages(system, history, last):
    request, _ = as_chat_completion(system, history, last)
    reply = chat_message(last, reasoning_content=last["thought"]).model_dump(exclude_none=True)
    messages = [message | {"weight": 0} for message in request["messages"]]
    return {"messages": [*messages, reply], "tools": request["tools"]}


def test_every_form_gives_the_same_tokens_and_mask(tmp_path):
    base = make_base(tmp_path / "base")
    config = json.loads((base / "config.json").read_text())
    (base / "config.json").write_text(json.dumps(config | {"max_position_embeddings": 4096}))
    chats = [conversation(seed) for seed in range(repeats(8, 300))]

    def shown(name, records):
        (tmp_path / name).write_text("".join(json.dumps(record) + "\n" for record in records))
        data = [f"dataset.path={tmp_path / name}", f"dataset.cache_folder={tmp_path}/cache", f"dataset.chat_template={TEMPLATE}"]
        layout = ["validation.enable=false", "dataset.shuffle=false", "dataset.packing=none", "training.seq_len=4096"]
        text = rhea("data", "inspect", f"model.path={base}", *data, *layout, "--rows", str(len(chats)), "--tokens", "4096").stdout
        return text[text.index("<|im_start|>system") :]

    expected = shown("plain.jsonl", [plain_messages(*each) for each in chats])
    assert expected.count("<think>") >= len(chats) and "绳子" in expected and "\\u" not in expected
    for form in as_chat_completion, as_response, as_anthropic_message:
        logged = [form(*each) for each in chats]
        objects = [{"request": ask, "response": reply.model_dump()} for ask, reply in logged]
        assert shown("objects.jsonl", objects) == expected, form
        cells = [{"input": json.dumps(ask), "output": reply.model_dump_json(exclude_none=True)} for ask, reply in logged]
        assert shown("cells.jsonl", cells) == expected, form
