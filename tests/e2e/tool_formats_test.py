"""A run warns before it trains tool calls that nothing would read back."""

import pytest
from episode_setup import TEMPLATE
from grpo_setup import write_records
from program import rhea
from tiny_base import make_base

HERMES = TEMPLATE[TEMPLATE.index("<tool_call>") : TEMPLATE.index("</tool_call>") + len("</tool_call>")]
ARGUMENTS = "{% for k, v in c.function.arguments.items() %}{{ k }}:<escape>{{ v }}<escape>{% endfor %}"
FUNCTION_GEMMA = "<start_function_call>call:{{ c.function.name }}{{ '{' }}" + ARGUMENTS + "}<end_function_call>"
UNKNOWN = '<function name="{{ c.function.name }}">' + ARGUMENTS + "</function>"


@pytest.mark.parametrize(
    ("call", "warns"), [(HERMES, False), (FUNCTION_GEMMA, False), (UNKNOWN, True)], ids=["hermes", "gemma", "own"]
)
def test_an_unknown_format_gets_a_warning(tmp_path, call, warns):
    (tmp_path / "chat.jinja").write_text(TEMPLATE.replace(HERMES, call))
    response = {
        "role": "assistant",
        "tool_calls": [{"type": "function", "function": {"name": "light", "arguments": {"state": "on"}}}],
    }
    write_records(tmp_path / "calls.jsonl", [{"messages": [{"role": "user", "content": "On!"}, response]}])
    data = [
        f"dataset.path={tmp_path}/calls.jsonl",
        f"dataset.chat_template={tmp_path}/chat.jinja",
        f"dataset.cache_folder={tmp_path}/cache",
    ]
    shown = rhea("data", "inspect", f"model.path={make_base(tmp_path / 'base')}", *data, "validation.enable=false")
    assert "light" in shown.stdout and ("cannot parse" in shown.stderr) == warns
