"""Real Ollama gives an exported model the prompts of its training: with tools, and as long as they were."""

import json

import pytest
import stand_ins
import tiny_base
from common import chat, post, rhea
from modelfile_test import create, model_with
from tiny_models import trl
from transformers import AutoTokenizer

# With sorted names, in the order in which Ollama writes the members of a schema.
SCHEMA = {"city": {"type": "string", "description": 'A "city", <b> & c: \\ é'}, "days": {"type": "integer", "enum": [1, 7]}}
PARAMETERS = {"type": "object", "properties": SCHEMA, "required": ["city"]}
TOOLS = [
    {"type": "function", "function": {"name": "weather", "description": "Forecast, in °C", "parameters": PARAMETERS}},
    {"type": "function", "function": {"name": "now"}},
]


def calling(*calls, content=""):
    entries = [{"type": "function", "function": {"name": name, "arguments": arguments}} for name, arguments in calls]
    return {"role": "assistant", "content": content, "tool_calls": entries}


def result(text):
    return {"role": "tool", "content": text}


WEATHER = ("weather", {"city": "a<b, c:\n", "days": [1, {"x": None}]})
CHATS = [
    chat("Hello"),
    chat("Hello", "Hi", "And now?", system="Be brief."),
    [*chat("Hello"), calling(WEATHER, ("now", {})), result("rain"), result('{"hour": 3}')],
    [*chat("Hello"), calling(WEATHER, content="One moment."), result("rain"), *chat("", "It rains.", "Thanks")[1:]],
]


def rendered(ollama, messages, **request):
    reply = post(ollama.url + "/api/chat", model="model", messages=messages, stream=False, _debug_render_only=True, **request)
    return reply["_debug_info"]["rendered_template"]


@pytest.mark.parametrize("name", ["qwen2_5", "qwen3"])
def test_qwen_has_its_tool_prompts(tmp_path, ollama, name):
    model_with(trl(name), tmp_path)
    create(tmp_path / "base", ollama)
    assert rendered(ollama, CHATS[-1]) == stand_ins.jinja_text(trl(name), CHATS[-1])
    for messages in CHATS:
        assert rendered(ollama, messages, tools=TOOLS) == stand_ins.jinja_text(trl(name), messages, tools=TOOLS)


def test_added_tools_and_long_prompts(tmp_path, ollama):
    tiny_base.make_base(tmp_path / "base", context=8192)
    long = {"messages": chat("word " * 1000, "Yes."), "tools": TOOLS}
    (tmp_path / "chats.jsonl").write_text(json.dumps(long) + "\n")
    step = [
        "training.steps=1",
        "training.seq_len=6144",
        "training.local_batch_size=1",
        "validation.enable=false",
        "adapter.replay=0",
    ]
    tiny_base.finetune(tmp_path, "dataset.chat_template=with_tools", *step)
    create(tmp_path / "run", ollama)
    rhea("export", tmp_path / "run", tmp_path / "folder")
    template = (tmp_path / "folder/chat_template.jinja").read_text()
    for messages in CHATS:
        assert rendered(ollama, messages, tools=TOOLS) == stand_ins.jinja_text(template, messages, tools=TOOLS)
    assert ollama.answer("model", long["messages"][:1], num_predict=1)[1] > 5000


@pytest.mark.parametrize(
    ("template", "expected"),
    [("Q: {{ question }} A: ", "Q: Hi A: Yes.<|endoftext|>Q: Now? A:"), (" {{ question }}\n", " Hi\nYes.<|endoftext|> Now?\n")],
)
def test_a_prompt_template_becomes_the_chat_template(tmp_path, ollama, template, expected):
    tiny_base.make_base(tmp_path / "base")
    (tmp_path / "chats.jsonl").write_text((json.dumps({"question": "Hi", "output": "Yes."}) + "\n") * 8)
    tiny_base.finetune(tmp_path, f"dataset.prompt_template={template}", "dataset.add_bos=false", "validation.enable=false")
    create(tmp_path / "run", ollama)
    messages = chat("Hi", "Yes.", "Now?")
    assert rendered(ollama, messages) == expected
    in_llama_cpp = stand_ins.ask_llama_cpp(
        tmp_path / "my model.gguf", lambda url: post(url + "/apply-template", messages=messages)
    )
    assert in_llama_cpp["prompt"] == expected
    assert AutoTokenizer.from_pretrained(tmp_path / "run/adapter").apply_chat_template(messages, tokenize=False) == expected
