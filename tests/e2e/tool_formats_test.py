"""Calls are read in whatever format the chat template writes. A template that loses their arguments is rejected by name."""

import json

import pytest
from episode_setup import TEMPLATE
from grpo_setup import write_records
from program import rhea
from server import CHAT, serve
from tiny_base import make_base

HERMES = TEMPLATE[TEMPLATE.index("<tool_call>") : TEMPLATE.index("</tool_call>") + len("</tool_call>")]
OWN = "<use>{{ c.function.name }}<with>{{ c.function.arguments | tojson }}</use>"
LOSSY = "<use>{{ c.function.name }} {{ c.function.arguments | list }}{{ c.function.arguments.values() | join }}</use>"
TOOLS = [{"type": "function", "function": {"name": "light", "parameters": {"type": "object"}}}]
ASKED = [{"role": "user", "content": "On!"}]


def base_with(call, folder):
    base = make_base(folder / "base")
    (base / "chat_template.jinja").write_text(TEMPLATE.replace(HERMES, call))
    return base


@pytest.mark.core
def test_marks_of_no_known_model_are_served_as_a_call(tmp_path):
    with serve(base_with(OWN, tmp_path)) as server:
        body = {"messages": ASKED, "tools": TOOLS, "guided_choice": ['<use>light<with>{"state": "on"}</use>']}
        (call,) = server.call(CHAT, body)["choices"][0]["message"]["tool_calls"]
    assert (call["function"]["name"], json.loads(call["function"]["arguments"])) == ("light", {"state": "on"})


def test_a_lossy_template_is_rejected(tmp_path):
    base = base_with(LOSSY, tmp_path)
    call = {"type": "function", "function": {"name": "light", "arguments": {"state": "on"}}}
    write_records(tmp_path / "calls.jsonl", [{"messages": [*ASKED, {"role": "assistant", "tool_calls": [call]}]}])
    data = [f"dataset.path={tmp_path}/calls.jsonl", f"dataset.cache_folder={tmp_path}/cache", "validation.enable=false"]
    shown = rhea("data", "inspect", f"model.path={base}", *data, check=False)
    assert shown.returncode != 0 and "chat_template.jinja: Rhea cannot parse" in shown.stderr, shown.stderr
    with serve(base) as server:
        assert "cannot parse" in server.error(400, CHAT, {"messages": ASKED, "tools": TOOLS})
