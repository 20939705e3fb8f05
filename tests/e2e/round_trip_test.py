"""What `rhea predict` writes, in each format, trains on the tokens of the responses that the model gave."""

import contextlib
import json
import random
import re
from pathlib import Path

import pytest
from hosted_mock import completion, hosted_mock
from program import rhea
from record_files import assistant, user
from tiny_base import make_base, require_error, warnings_of
from tiny_vision import write_rows

FORMATS = ["jsonl", "csv", "tsv", "xlsx"]
TEMPLATE = r"""
{%- if tools %}{{ '<|im_start|>system\n' }}{{ tools | tojson }}{{ '<|im_end|>\n' }}{% endif -%}
{%- for m in messages -%}{{ '<|im_start|>' + m.role + '\n' }}
{%- if m.role == 'assistant' %}{{ '<think>\n' + (m.reasoning_content or '') + '\n</think>\n\n' }}{% endif -%}{{ m.content or '' }}
{%- for c in (m.tool_calls or []) -%}{{ '<tool_call>\n{"name": "' + c.function.name + '", "arguments": ' }}
{{- c.function.arguments | tojson }}{{ '}\n</tool_call>' }}{%- endfor -%}{{ '<|im_end|>\n' }}{%- endfor -%}
{%- if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}
{%- if enable_thinking is false %}{{ '<think>\n\n</think>\n\n' }}{% endif -%}{% endif -%}
""".strip()
TOOLS = [{"type": "function", "function": {"name": "f", "parameters": {"type": "object", "properties": {}}}}]
PIECES = ["=SUM(A1)", "+1", "-2", "@x", "'", "'=", '"', ",", ";", "\t", "\n", "\r\n", "007", "1e5", "1.50", "TRUE", "null", "N/A"]
PIECES += ["2026-01-02", "\u00e9", "\u65e5\u672c", "\U0001f600", "\\", "_x000D_", "<b>", "&amp;", "[", "]", "{", "}", " ", "a"]
COMMON = ["validation.enable=false", "training.seq_len=256", "dataset.cache_folder=cache"]
LEARN = ["adapter.kind=none", "optimizer.lr=4e-3", "training.steps=300", "result.answers=0", "dataset.epochs=0"]


@pytest.fixture(autouse=True)
def workshop(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", dim=64, context=1024)
        Path("t.jinja").write_text(TEMPLATE)
        yield


def random_text(generator):
    text = "".join(generator.choices(PIECES, k=generator.choice([1, 1, 2, 5]))).strip() or "a"
    return re.sub(r"^'+(?=\s*[-+=@])", "", text)  # which has a test of its own


def call(**arguments):
    return {"id": "call_0", "type": "function", "function": {"name": "f", "arguments": arguments}}


def random_response(generator):
    text = random_text(generator)
    value = {"k": text, "n": generator.choice([1, 2.5, None, [1, "x"]])}
    kinds = [{"content": each} for each in (text, text, json.dumps(value), json.dumps([text, "b"]), json.dumps(text))]
    kinds += [{"tool_calls": [call(**value)]}, {"tool_calls": [call(k=text), call()]}, {"content": text, "tool_calls": [call()]}]
    return assistant("") | generator.choice(kinds)


def trained_tokens(model, data, *settings):
    """Returns the text of each sequence with its loss mask. The tokenizer has a token for each byte."""
    shown = ["dataset.packing=none", "dataset.shuffle=false", "--rows", "100", "--tokens", "1024"]
    result = rhea("data", "inspect", f"model.path={model}", f"dataset.path={data}", *COMMON, *settings, *shown)
    assert not warnings_of(result, "skipped") and not warnings_of(result, "as text")
    assert not warnings_of(result, "prediction_reasoning")
    return [row.partition("\n")[2] for row in result.stdout.split("\n-- ")[1:]]


def require_round_trips(teacher, student, questions, reference, *settings, predict=()):
    expected = trained_tokens(student, reference, *settings)
    assert len(expected) > 1
    for source in questions:
        for suffix in FORMATS:
            drafts = f"drafts-{Path(source).suffix[1:]}.{suffix}"
            rhea("predict", teacher, f"dataset.path={source}", "--output", drafts, *predict)
            assert trained_tokens(student, drafts, *settings) == expected, drafts


@pytest.mark.parametrize("seed", range(2))
def test_responses_of_a_hosted_model(seed):
    generator = random.Random(seed)
    responses = {f"Q{i}?": random_response(generator) for i in range(80)}
    chats = [{"messages": [user(prompt), response], "tools": TOOLS} for prompt, response in responses.items()]

    def answer(request):
        response = responses[request["messages"][-1]["content"]]
        calls = [
            call | {"function": {"name": "f", "arguments": json.dumps(call["function"]["arguments"])}}
            for call in response.get("tool_calls", [])
        ]
        return 200, completion(response["content"], "tool_calls" if calls else "stop", tool_calls=calls)

    rows = [{"prompt": prompt, "tools": json.dumps(TOOLS)} for prompt in responses]
    with hosted_mock() as mock:
        mock.answer = answer
        questions = [write_rows("q.jsonl", rows), write_rows("q.csv", rows)]
        settings = ["dataset.chat_template=t.jinja", "training.seq_len=1024"]
        require_round_trips(mock.address, "./base", questions, write_rows("chats.jsonl", chats), *settings)


def test_reasoning_and_the_tools_of_a_fine_tune():
    responses = [{"content": "=1"}, {"tool_calls": [call(k=1)]}, {"content": "Wait.", "tool_calls": [call()]}]
    thoughts = ["-So,\nsum.", 'Call "f".', "Hm."]
    turns = [[user(f"{i}?"), assistant("") | each | {"reasoning_content": thoughts[i]}] for i, each in enumerate(responses)]
    chats = write_rows("chats.jsonl", [{"messages": messages, "tools": TOOLS} for messages in turns])
    template = "dataset.chat_template=t.jinja"
    rhea("finetune", "model.path=base", f"dataset.path={chats}", template, *COMMON, *LEARN, "job.dump_folder=teacher")
    Path("q.txt").write_text("0?\n1?\n2?\n")
    questions = ["q.txt", write_rows("q.csv", [{"prompt": f"{i}?"} for i in range(3)])]
    cells = [{"prompt": f"{i}?", "tools": json.dumps(TOOLS) if i == 1 else ""} for i in range(3)]
    require_round_trips("teacher", "./base", [*questions, write_rows("q.jsonl", cells)], chats, template)
    assert trained_tokens("teacher", "drafts-txt.csv") == trained_tokens("teacher", chats)


def test_an_apostrophe_before_a_formula_is_taken_for_its_guard():
    """rhea/data/README.md states this."""
    data = write_rows("drafts.jsonl", [{"prompt": "Q?", "response": "'=1", "prediction_note": None}])
    assert "\u203a=1" in trained_tokens("./base", data)[0]


@pytest.mark.parametrize(
    "header", ["q,text,checked,prediction_note", "text,q,checked,prediction_note", "checked,q,text,Prediction Note"]
)
def test_a_cut_off_draft_is_named_after_its_columns_have_changed(header):
    cells = {"q": "Q{}?", "text": "A{}", "checked": "y"}
    lines = [
        ",".join([*(cells[name].format(i) for name in header.split(",")[:3]), note]) for i, note in enumerate(["", "cut off"])
    ]
    Path("drafts.csv").write_text("\n".join([header, *lines]))
    table = ["dataset.path=drafts.csv", "dataset.inputs=q", "dataset.outputs=text"]
    done = rhea("data", "inspect", "model.path=base", *table, *COMMON, check=False)
    assert done.returncode == 2 and "says that a draft was cut off" in done.stderr


def test_a_note_names_the_column_that_was_cut_off():
    data = write_rows("own.jsonl", [{"prompt": "Q?", "answer": "Mine."}])
    rhea("predict", "./base", data, "predict.column=guess", "predict.max_new_tokens=1", "--output", "guessed.jsonl")
    assert json.loads(Path("guessed.jsonl").read_text())["prediction_note"] == "cut off: guess"
    assert trained_tokens("./base", "guessed.jsonl") == trained_tokens("./base", data)


@pytest.mark.parametrize("cells", [["[0]", "[1]"], ["{}", "Some text"]])
def test_strings_are_json_only_if_all_are_objects(cells):
    data = write_rows("rows.jsonl", [{"q": f"{i}?", "a": cells[i % 2], "b": "x"} for i in range(6)])
    table = ["dataset.inputs=q", "dataset.outputs=a,b", "dataset.response_form=json"]
    assert f'"a": "{cells[0]}"' in trained_tokens("./base", data, *table)[0]


@pytest.mark.parametrize("slip", ['[{"name": "f", "arguments": {"k": A}}]', '{"name": "f", "arguments": {}}', '[{"name": "f"}]'])
def test_what_is_no_list_of_calls_is_trained_as_text(slip):
    data = write_rows("drafts.jsonl", [{"prompt": "Q?", "response": slip, "tools": TOOLS}])
    inspect = ["data", "inspect", "model.path=base", f"dataset.path={data}", "dataset.chat_template=t.jinja", *COMMON]
    assert slip in rhea(*inspect).stdout


def test_reasoning_without_a_column_gets_a_note():
    data = write_rows("chats.jsonl", [{"prompt": "Q?", "response": "<think>Hm.</think>A"}])
    rhea("finetune", "model.path=base", f"dataset.path={data}", *COMMON, *LEARN, "training.steps=120", "job.dump_folder=run")
    rhea("predict", "run", f"dataset.path={write_rows('q.jsonl', [{'prompt': 'Q?'}])}", "--output", "out.jsonl")
    assert json.loads(Path("out.jsonl").read_text())["prediction_note"] == "its reasoning is left out"


def test_calls_in_pairs_are_trained_as_calls():
    calls = [{"name": "f", "arguments": {}}]
    for chosen in json.dumps(calls), json.dumps([assistant("") | {"tool_calls": calls}]):
        data = write_rows("pairs.jsonl", [{"prompt": "Q?", "chosen": chosen, "rejected": "No.", "tools": [{"name": "f"}]}])
        settings = [f"dataset.path={data}", "dataset.format=preference", "dataset.chat_template=t.jinja", "--tokens", "256"]
        result = rhea("data", "inspect", "job.recipe=dpo", "model.path=base", *COMMON, *settings)
        assert "<tool_call>" in result.stdout and not warnings_of(result, "trained as text")


def test_an_earlier_reasoning_is_not_joined_to_a_new_response():
    data = write_rows("q.csv", [{"prompt": "Q?", "prediction_reasoning": "Hm."}])
    require_error(rhea("predict", "./base", f"dataset.path={data}", "--output", "out.csv", check=False), "Delete that column")


@pytest.mark.parametrize(("outputs", "form"), [("team,note,data", "json"), ("team,note", "lines"), ("data", "json")])
def test_the_cells_of_a_table(outputs, form):
    cells = [("=a", "x: 1\ny", {"k": ["007", 1.5]}), ("007", '"q", r', {"k": "\u00e9"}), ("-b", "1.50", {"k": None})]
    rows = [
        {"q": f"{i}?", "team": team, "note": note, "data": json.dumps(data, ensure_ascii=False)}
        for i, (team, note, data) in enumerate(cells)
    ]
    table = ["dataset.inputs=q", f"dataset.outputs={outputs}", f"dataset.response_form={form}"]
    data = write_rows("rows.jsonl", rows)
    log = rhea("finetune", "model.path=base", f"dataset.path={data}", *table, *COMMON, *LEARN, "job.dump_folder=teacher").stderr
    assert ("data (json" in log) == ("data" in outputs)
    questions = [write_rows(name, [{"q": row["q"]} for row in rows]) for name in ("q.jsonl", "q.csv")]
    require_round_trips("teacher", "./base", questions, data, *table)
