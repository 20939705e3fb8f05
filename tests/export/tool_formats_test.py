"""The server reads the tool calls that each family's published template writes, and constrains a model to write them."""

import json
import pathlib

import common
import jsonschema
import pytest
import stand_ins
from common import require, require_equal, scratch
from server import CHAT, serve

pytestmark = pytest.mark.named("serve.tool_formats")

TEMPLATES = ("qwen3", "qwen3_5_nothink", "qwen3_coder", "gemma4_v10", "lfm2_2_5", "lfm2_2_5_v3", "llama3_1", "mistral_medium_3_5")
TEMPLATES += ("olmo3_instruct", "glm4_7", "deepseekv4_1_flash")
PROPERTIES = {
    "days": {"type": "integer", "minimum": 1, "maximum": 9},
    "exact": {"type": "boolean"},
    "level": {"$ref": "#/$defs/Level"},
    "note": {"anyOf": [{"type": "string", "pattern": "^[a-z]+$", "maxLength": 3}, {"type": "null"}]},
    "place": {"type": "object", "properties": {"tags": {"type": "array", "items": {"enum": ["a", "b, c"]}, "maxItems": 2}}},
    "zip": {"type": "string", "pattern": "^[0-9]{5}$"},
}
SCHEMA = {"type": "object", "properties": PROPERTIES, "required": ["exact", "zip"], "additionalProperties": False}
SCHEMA["$defs"] = {"Level": {"enum": ["1", "true"]}}
TOOL = {"name": "forecast", "description": "Tells the weather.", "parameters": SCHEMA}
CALLS = [
    {"days": 3, "exact": True, "note": None, "place": {"tags": ["b, c", "a"]}, "zip": "10115"},
    {"exact": False, "level": "1", "note": "7", "zip": 'it\'s "é"'},
]


def written_call(template, arguments):
    """Returns what the template writes for a call, from its first mark to the end of the turn."""
    call = {"id": "a" * 9, "type": "function", "function": {"name": "forecast", "arguments": arguments}}
    messages = [*common.chat("Weather?"), {"role": "assistant", "content": "", "tool_calls": [call]}]
    text = stand_ins.jinja_text(template, messages, add_generation_prompt=False).rsplit("Weather?", 1)[1]
    openings = ("<tool_call>", "<|tool_call", "[TOOL_CALLS]", "<function_calls>", '{"name"', "<\uff5ctool", "<\uff5cDSML")
    start = min(text.index(mark) for mark in openings if mark in text)
    ends = ("<|im_end|>", "<|tool_response>", "<|eot_id|>", "</s>", "<eos>", "<\uff5cend")
    return text[start : min((text.index(mark, start) for mark in ends if mark in text[start:]), default=None)]


def ask(server, name, tool=TOOL, **options):
    tools = [{"type": "function", "function": tool}]
    messages = common.chat("Weather?", system="Be brief.")
    return server.call(CHAT, {"model": name, "messages": messages, "tools": tools, **options})["choices"][0]


def arguments_of(choice):
    return [json.loads(call["function"]["arguments"]) for call in choice["message"].get("tool_calls", [])]


def check_family(server, name):
    for arguments in CALLS:
        text = written_call(stand_ins.published(name), arguments)
        choice = ask(server, name, guided_choice=[text])
        require_equal(arguments_of(choice), [arguments], f"{name}: {choice}")
    marks = server.call("/tokenize", {"model": name, "prompt": "</think>"})["tokens"]
    stops_thinking = {str(marks[-1]): 100} if "</think>" in stand_ins.published(name) else {}  # a random model never would
    for seed in range(4):
        options = {"tool_choice": "required", "parallel_tool_calls": False, "seed": seed, "logit_bias": stops_thinking}
        choice = ask(server, name, TOOL | {"strict": True}, max_tokens=1800, **options)
        require(choice["finish_reason"] == "tool_calls", f"{name} makes no call: {choice}")
        for arguments in arguments_of(choice):
            require(jsonschema.Draft202012Validator(SCHEMA).is_valid(arguments), f"{name} breaks the schema: {arguments}")


def check_gemma(server):
    """Its format cannot bound the length of a string, which only a strict tool needs."""
    bounded = TOOL | {"parameters": {"type": "object", "properties": {"zip": {"type": "string", "maxLength": 5}}}}
    ask(server, "gemma4_v10", bounded, tool_choice="required", max_tokens=3)
    tools = [{"type": "function", "function": bounded | {"strict": True}}]
    message = server.error(400, CHAT, {"model": "gemma4_v10", "messages": common.chat("Hi"), "tools": tools})
    require("maxLength" in message, message)
    text = "<|channel>thought\nIt is easy.<channel|>Sunny."
    message = ask(server, "gemma4_v10", guided_choice=[text], reasoning_effort="low")["message"]
    require_equal((message["reasoning_content"], message["content"]), ("It is easy.", "Sunny."), "Gemma's thought")


@pytest.fixture(scope="module")
def server():
    with scratch() as folder:
        for name in TEMPLATES:
            stand_ins.write_stand_in(stand_ins.published(name), pathlib.Path(folder) / name)
            config = pathlib.Path(folder) / name / "config.json"  # a random model repeats optional arguments up to their limit
            config.write_text(json.dumps(json.loads(config.read_text()) | {"max_position_embeddings": 4096}))
        with serve(*TEMPLATES, cwd=folder) as started:
            yield started


@pytest.mark.parametrize("name", TEMPLATES)
def test_family(server, name):
    check_family(server, name)


def test_required_calls_have_the_order_of_keys_that_the_template_trains(server):
    properties = {"zip": {"const": 1}, "Place": {"const": 2}, "days": {"const": 3}}
    tool = TOOL | {"parameters": {"type": "object", "properties": properties, "required": list(properties)}}
    choice = ask(server, "gemma4_v10", tool, tool_choice="required", parallel_tool_calls=False, max_tokens=200)
    assert [list(arguments) for arguments in arguments_of(choice)] == [["days", "Place", "zip"]]


def test_a_quadratic_grammar_is_rejected(server):
    names = [f"p{i}" for i in range(400)]
    many = TOOL | {"parameters": {"type": "object", "properties": {name: {} for name in names}, "required": names[::2]}}
    body = {"model": "lfm2_2_5", "messages": common.chat("Hi"), "tools": [{"type": "function", "function": many}]}
    assert "optional" in server.error(400, CHAT, body | {"tool_choice": "required"})
