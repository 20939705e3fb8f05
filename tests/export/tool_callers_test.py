"""A stand-in that is fine-tuned on tool calls makes the same calls in Rhea and in llama.cpp, with its tools as the default."""

import json
import os
import pathlib

import common
import pytest
import stand_ins
from common import require, require_equal, rhea
from server import CHAT, serve
from tiny_base import read_lines, require_error, warnings_of

pytestmark = pytest.mark.scalable

TEMPLATES = ["qwen3", "qwen3_5_nothink", "gemma4_v10", "lfm2_2_5", "llama3_1", "mistral_medium_3_5", "olmo3_instruct"]
MORE_TEMPLATES = ["qwen2_5", "qwen3_coder", "lfm2_2_5_v3", "llama3_2", "gemma4"]
PROPERTIES = {"city": {"type": "string", "description": "Its name"}, "days": {"type": "integer", "description": "How many"}}
PARAMETERS = {"type": "object", "properties": PROPERTIES, "required": ["city", "days"]}
TOOLS = [{"type": "function", "function": {"name": "forecast", "description": "It's #1.", "parameters": PARAMETERS}}]
ARGUMENTS = {"city": "Oslo", "days": 3}
ASKED = common.chat("Weather?", system="Be brief.")
CALL = {"id": "a" * 9, "type": "function", "function": {"name": "forecast", "arguments": ARGUMENTS}}
RECORD = {"messages": [*ASKED, {"role": "assistant", "content": "", "tool_calls": [CALL]}], "tools": TOOLS}


def train(folder, name, records, *settings, steps=80):
    data, run = folder / f"{name}.jsonl", folder / f"{name}-run"
    if not (folder / name).exists():
        stand_ins.write_stand_in(stand_ins.published(name), folder / name)
    data.write_text("".join(json.dumps(record) + "\n" for record in records))
    own = ["adapter.kind=none", "training.seq_len=1536", "checkpoint.enable=false", "result.answers=0"]
    result = common.finetune(folder / name, [], run, f"dataset.path={data}", *own, *settings, steps=steps)
    return run, result


def calls_of(reply):
    message = reply["choices"][0]["message"]
    calls = [(call["function"]["name"], json.loads(call["function"]["arguments"])) for call in message.get("tool_calls") or []]
    return calls or message["content"]


def check_family(folder, name, *settings):
    run, _ = train(folder, name, [RECORD], *settings)
    gguf = run.with_suffix(".gguf")
    exported = common.export(run, gguf)
    has_modelfile = name in ("qwen3", "qwen2_5") or "dataset.chat_template=with_tools" in settings
    require(gguf.with_suffix(".Modelfile").exists() == has_modelfile != bool(warnings_of(exported, "Ollama")), exported.stderr)
    request = {"messages": ASKED, "temperature": 0, "max_tokens": 120}
    expected = [("forecast", ARGUMENTS)]
    with serve(gguf) as server:
        ours = server.call(CHAT, request | {"tools": TOOLS})
        by_default = server.call(CHAT, request)
    require_equal(calls_of(ours), expected, f"{name} in Rhea")
    require_equal((calls_of(by_default), by_default["usage"]["prompt_tokens"]), (expected, ours["usage"]["prompt_tokens"]), name)

    def ask(url):
        prompts = [common.post(url + "/apply-template", messages=ASKED, **tools)["prompt"] for tools in ({}, {"tools": TOOLS})]
        return common.post(url + CHAT, **request, tools=TOOLS), prompts

    theirs, prompts = stand_ins.ask_llama_cpp(gguf, ask, context=2048)
    if name.startswith("olmo3"):  # docs/limits.md says that llama.cpp misreads these calls
        require("Oslo" not in json.dumps(theirs["choices"][0]["message"].get("tool_calls")), f"{name}: llama.cpp now reads it")
    else:
        require_equal(calls_of(theirs), expected, f"{name} in llama.cpp")
    require_equal(theirs["usage"]["prompt_tokens"], ours["usage"]["prompt_tokens"], f"{name}: llama.cpp's prompt")
    require_equal(prompts[0], prompts[1], f"{name}: the default tools in llama.cpp")


def same_calls(folder):
    for name in TEMPLATES + (MORE_TEMPLATES if os.environ.get("RHEA_LONG") else []):
        check_family(pathlib.Path(folder), name)


def check_later_turn(run, template):
    """Clients send a call's arguments as a string, in any spacing."""
    sent = CALL | {"function": {"name": "forecast", "arguments": json.dumps(ARGUMENTS, separators=(",", ":"))}}
    result = {"role": "tool", "tool_call_id": CALL["id"], "content": "Rain"}
    trained, asked = ([*ASKED, {"role": "assistant", "content": "", "tool_calls": [call]}, result] for call in (CALL, sent))
    expected = stand_ins.jinja_text(template, trained)
    with serve(run, "serve.with_base=false") as server:
        ours = server.call(CHAT, {"messages": asked, "max_tokens": 1})["usage"]["prompt_tokens"]

    def ask(url):
        prompt = common.post(url + "/apply-template", messages=asked, tools=TOOLS)["prompt"]
        return prompt, common.post(url + CHAT, messages=asked, tools=TOOLS, max_tokens=1)["usage"]["prompt_tokens"]

    prompt, theirs = stand_ins.ask_llama_cpp(run.with_suffix(".gguf"), ask, context=2048)
    assert expected.endswith(prompt) and "Rain" in prompt  # llama.cpp adds the first token later
    assert ours == theirs


@pytest.mark.parametrize("template", ["with_tools", "own.jinja"])
def test_a_result_need_not_be_text(tmp_path, template):
    stand_ins.write_stand_in(stand_ins.published("gemma3"), tmp_path / "base")
    (tmp_path / "own.jinja").write_text(
        "{% for m in messages %}<start_of_turn>{{ m.role }}\\n{{ m.content if m.content is string }}"
        "{{ m.tool_calls | tojson if m.tool_calls }}<end_of_turn>{% endfor %}"
        "{% if add_generation_prompt %}<start_of_turn>assistant\\n{% endif %}"
    )
    for result in {"sky": "grey"}, ["grey"], [{"sky": "grey"}], [{"type": "text", "text": "grey"}], 4711:
        later = [{"role": "tool", "content": result}, {"role": "assistant", "content": "Dull."}]
        (tmp_path / "a.jsonl").write_text(json.dumps({"messages": RECORD["messages"] + later}) + "\n")
        settings = [f"dataset.chat_template={template}", "validation.enable=false"]
        shown = rhea("data", "inspect", "finetune", "base", "a.jsonl", *settings, cwd=tmp_path).stdout
        assert "grey" in shown or "4711" in shown, result


@pytest.mark.parametrize("name", ["gemma3", "phi3_5", "llama3"] if os.environ.get("RHEA_LONG") else ["gemma3"])
def test_a_template_without_tools_gets_them(tmp_path, name):
    check_family(tmp_path, name, "dataset.chat_template=with_tools")
    template = (tmp_path / f"{name}-run/model/chat_template.jinja").read_text()
    plain = stand_ins.jinja_text(stand_ins.published(name), ASKED)
    assert stand_ins.jinja_text(template, ASKED, tools=[]) == plain

    bare = [tool["function"] for tool in TOOLS]  # as in ShareGPT and xLAM, which clients do not send
    assert stand_ins.jinja_text(template, ASKED, tools=bare) == stand_ins.jinja_text(template, ASKED, tools=TOOLS)

    results = [{"role": "tool", "content": "Rain"}, {"role": "ipython", "content": "Snow"}]
    turn = {"role": "assistant", "content": "One moment.", "tool_calls": [CALL, CALL]}
    call = '<tool_call>\n{"name": "forecast", "arguments": {"city": "Oslo", "days": 3}}\n</tool_call>'
    as_text = [
        {"role": "assistant", "content": f"One moment.\n{call}\n{call}"},
        {"role": "user", "content": "<tool_response>\nRain\n</tool_response>\n<tool_response>\nSnow\n</tool_response>"},
    ]
    expected = stand_ins.jinja_text(stand_ins.published(name), [*ASKED, *as_text])
    assert stand_ins.jinja_text(template, [*ASKED, turn, *results], tools=[]) == expected

    more = {"role": "user", "content": "And now?"}
    as_text[-1]["content"] += "\nAnd now?"
    expected = stand_ins.jinja_text(stand_ins.published(name), [*ASKED, *as_text])
    assert stand_ins.jinja_text(template, [*ASKED, turn, *results, more], tools=[]) == expected

    check_later_turn(tmp_path / f"{name}-run", template)

    again = tmp_path / "again"
    settings = [f"model.path={tmp_path}/{name}-run", f"job.dump_folder={again}", "dataset.chat_template=with_tools"]
    train(tmp_path, name, [RECORD], *settings, steps=1)
    assert (again / "model/chat_template.jinja").read_text() == template


@pytest.mark.parametrize("name", ["mistral_v2", "mistral_v3"])
def test_mistral_v0_2_gets_tools(tmp_path, name):
    """The first template mentions calls but writes none, and the second has no system role."""
    stand_ins.write_stand_in(stand_ins.published(name), tmp_path / "base")
    later = [{"role": "tool", "content": "Rain"}, {"role": "assistant", "content": "Dull."}]
    (tmp_path / "a.jsonl").write_text(json.dumps(RECORD | {"messages": RECORD["messages"] + later}) + "\n")
    command = ["data", "inspect", "finetune", "base", "a.jsonl", "validation.enable=false"]
    shown = rhea(*command, cwd=tmp_path).stdout
    assert "You have these tools" in shown and "Oslo" in shown and "Dull." in shown


def test_a_template_without_plain_text_is_rejected(tmp_path):
    stand_ins.write_stand_in(stand_ins.published("smolvlm"), tmp_path / "base")
    (tmp_path / "a.jsonl").write_text(json.dumps(RECORD) + "\n")
    said = rhea("finetune", "base", "a.jsonl", "dataset.chat_template=with_tools", cwd=tmp_path, check=False)
    require_error(said, "cannot add tools")


def test_a_template_with_tools_keeps_its_own(tmp_path):
    run, _ = train(tmp_path, "qwen2_5", [RECORD], "dataset.chat_template=with_tools", steps=1)
    template = (run / "model/chat_template.jinja").read_text()
    assert stand_ins.jinja_text(template, ASKED) == stand_ins.jinja_text(stand_ins.published("qwen2_5"), ASKED, tools=TOOLS)


def default_tools(folder):
    folder = pathlib.Path(folder)
    bare = {"messages": RECORD["messages"]}
    run, _ = train(folder, "qwen3", [RECORD, bare], f"dataset.tools={json.dumps(TOOLS)}")
    template = (run / "model/chat_template.jinja").read_text()
    published = stand_ins.published("qwen3")
    for given, seen in ((None, TOOLS), ([], None)):
        expected = stand_ins.jinja_text(published, ASKED, tools=seen, enable_thinking=False)
        require_equal(stand_ins.jinja_text(template, ASKED, tools=given), expected, "the prompt in transformers")

    with serve(run, "serve.with_base=false") as server:
        require_equal(server.call("/v1/models")["data"][0]["tools"], TOOLS, "/v1/models")
        options = [{}, {"tool_choice": "required"}, {"tools": []}, {"tool_choice": "none"}]
        replies = [server.call(CHAT, {"messages": ASKED, "temperature": 0, "max_tokens": 99, **each}) for each in options]
        as_json = {"tool_choice": "auto", "response_format": {"type": "json_object"}, "max_tokens": 1}
        with_format = server.call(CHAT, {"messages": ASKED, **as_json})["usage"]["prompt_tokens"]
        without = server.call("/v1/responses", {"input": ASKED, "tools": [], "max_output_tokens": 16})["usage"]["input_tokens"]
    require_equal([calls_of(reply) for reply in replies[:2]], [[("forecast", ARGUMENTS)]] * 2, "calls of the default tools")
    lengths = [reply["usage"]["prompt_tokens"] for reply in replies]
    require(lengths[0] == lengths[1] == with_format > lengths[2] == lengths[3] == without, f"prompt lengths: {lengths}")

    (folder / "test.jsonl").write_text(json.dumps(bare) + "\n")
    rhea("eval", run, "dataset.path=test.jsonl", "eval.with_base=false", "eval.output=scores", cwd=folder)
    first = next(iter(json.loads((folder / "scores/results.json").read_text())["models"][0]["metrics"].values()))
    require_equal(first["value"], 1, "the score on a file without tools")
    (folder / "rows.jsonl").write_text(json.dumps({"messages": ASKED}) + "\n")
    rhea("predict", run, "dataset.path=rows.jsonl", "--output", "out.jsonl", cwd=folder)
    predicted = json.loads(read_lines(folder / "out.jsonl")[0]["response"])
    require_equal(predicted, [{"name": "forecast", "arguments": ARGUMENTS}], "rhea predict")

    unenforceable = {"name": "pick", "strict": True, "parameters": {"type": "object", "uniqueItems": True}}
    train(folder, "qwen3", [RECORD | {"tools": [unenforceable]}], f"job.dump_folder={folder}/strict", steps=1)
    with serve(folder / "strict", "serve.with_base=false") as server:
        server.call(CHAT, {"messages": ASKED, "max_tokens": 1})

    train(folder, "qwen3", [RECORD, bare], f"job.dump_folder={folder}/mixed", steps=1)
    require("forecast" not in (folder / "mixed/model/rhea.json").read_text(), "tools that only some examples have are a default")
    wrong = ["model.path=qwen3", "dataset.path=test.jsonl", "dataset.tools=forecast"]
    require_error(rhea("finetune", *wrong, cwd=folder, check=False), "JSON array")
