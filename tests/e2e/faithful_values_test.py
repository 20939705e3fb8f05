"""Values reach the model with their meaning: Arrow's and Python's types, lists, tool calls, spreadsheets and folders."""

import dataclasses
import datetime
import enum
import gzip
import json
import re
import shlex
import uuid
import zipfile

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from program import ROOT, rhea
from record_files import assistant, run, scores, user, write
from tiny_base import make_base, read_lines

QWEN = f"dataset.chat_template={ROOT}/.venv/tokenizers/trl/chat_templates/qwen2_5.jinja"
ENTITIES = [{"text": "Oslo", "label": "CITY"}, {"text": "Ada", "label": None}]
PARAMETERS = {"type": "object", "properties": {"port": {"type": "string"}}, "required": ["port"]}
FUNCTION = {"name": "tide", "parameters": PARAMETERS}
TOOLS = [{"type": "function", "function": FUNCTION}]
CALL = {"name": "tide", "arguments": {"port": "Brest"}}
ROUND = [user("Tide?"), {"role": "assistant", "tool_calls": [CALL]}, {"role": "tool", "content": "14:05"}, assistant("Soon.")]


@pytest.fixture
def work(tmp_path):
    make_base(tmp_path / "base")
    config = tmp_path / "base/config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"max_position_embeddings": 2048}))
    return tmp_path


@pytest.fixture
def datasets():
    """The core tier lacks this library, which reads its environment at import."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HF_HUB_OFFLINE", "1")
        import datasets
    return datasets


def inspect(work, data, *settings, check=True):
    path = write(work, "a.jsonl", data) if isinstance(data, list) else f"dataset.path={data}"
    return run(work, "data inspect", path, "training.seq_len=2048", "--tokens", 2048, *settings, check=check)


def shown(result):
    return result.stdout.split("\n-- positions", 1)[1]


def targets(result):
    return sorted(re.findall(r"\u203a(.*?)<\|im_end\|>", shown(result), re.DOTALL))


def as_json(values):
    return sorted(map(json.dumps, values))


@pytest.mark.core
def test_lists_of_data_are_json(work):
    lists = [ENTITIES, [[0, 4, "CITY"]], [], [1, 2], [{"name": "Ada", "role": "CEO"}], [{"text": "Oslo", "type": "CITY"}]]
    lists.append([{"text": "Oslo"}, {"text": "Bergen"}])
    assert targets(inspect(work, [{"prompt": "?", "response": value} for value in lists])) == as_json(lists)
    lists.append(["Oslo", "Bergen"])
    assert targets(inspect(work, [{"messages": [user("?"), assistant(value)]} for value in lists])) == as_json(lists)


@pytest.mark.parametrize(("prompt", "response"), [("prompt", "response"), ("question", "answer"), ("tokens", "ner_tags")])
def test_advice_makes_a_list_of_texts_the_response(work, prompt, response):
    lists = [["Oslo", "Bergen"], []]
    records = [{prompt: ["We", "left"] if prompt == "tokens" else "?", response: value} for value in lists]
    advice = re.search(r"add (\S*column_map\S*|dataset.inputs=\S+ \S+)", inspect(work, records, check=False).stderr)
    settings = shlex.split(advice[1].removesuffix("."))
    assert targets(inspect(work, records, *settings)) == as_json(lists)
    examples = scores(work, "dataset.path=a.jsonl", *settings, "eval.max_new_tokens=1")
    assert sorted(example["reference"] for example in examples) == as_json(lists)


@pytest.mark.parametrize("store_schema", [True, False])
@pytest.mark.core
def test_arrow_types(work, store_schema):
    key = uuid.UUID(int=2**127 + 1)
    members = [pa.array(['{\n"a": [{"b": null}]}'], pa.json_()), pa.array([key.bytes], pa.uuid()), pa.array([ENTITIES])]
    response = pa.StructArray.from_arrays(members, ["json", "key", "entities"])
    pq.write_table(pa.table({"prompt": ["?"], "response": response}), work / "a.parquet", store_schema=store_schema)
    assert targets(inspect(work, "a.parquet")) == as_json([{"json": {"a": [{"b": None}]}, "key": str(key), "entities": ENTITIES}])


def test_a_corrupt_json_cell_is_rejected(work):
    pq.write_table(pa.table({"prompt": ["?"], "response": pa.array(['1, "prompt": "x"'], pa.json_())}), work / "a.parquet")
    assert 'row 1: column "response"' in inspect(work, "a.parquet", check=False).stderr


def test_class_labels_are_names_in_chats_and_numbers_in_tasks(work, datasets):
    label = datasets.ClassLabel(names=["bad", "good"])
    data = datasets.Dataset.from_dict({"prompt": ["a", "b"], "label": [1, -1], "tags": [[1, 0], []]})
    data = data.cast_column("label", label).cast_column("tags", datasets.List(label))
    data.to_parquet(work / "a.parquet")
    data.save_to_disk(work / "saved")
    assert targets(inspect(work, "a.parquet", "dataset.column_map=response=label")) == ["good"]
    assert targets(inspect(work, "saved", "dataset.column_map=response=tags")) == as_json([["good", "bad"], []])
    task = ["task.prompt={{ prompt }}", "task.answer={{ label + 1 }}", "eval.max_new_tokens=1"]
    assert [example["reference"].strip() for example in scores(work, "dataset.path=a.parquet", *task)] == ["2", "0"]


XLAM = {"query": "Tide?", "answers": json.dumps([CALL]), "tools": '[{"name": "tide", "parameters": {"port": {"type": "str"}}}]'}
GLAIVE = {
    "system": f"SYSTEM: Help -\n{json.dumps(FUNCTION, indent=4)}\n\n",
    "chat": """USER: Tide?\n\n\nASSISTANT: <functioncall> {"name": "tide", "arguments": '{"port": "Brest"}'} <|endoftext|>"""
    "\n\n\nFUNCTION RESPONSE: 14:05\n\n\nASSISTANT: Soon. <|endoftext|>\n\n\n",
}
HERMES_SYSTEM = f"<tools>\n{json.dumps(TOOLS)}\n</tools>"
HERMES = [
    {"from": "system", "value": HERMES_SYSTEM},
    {"from": "human", "value": "Tide?"},
    {"from": "gpt", "value": f"<tool_call>\n{json.dumps(CALL)}\n</tool_call>"},
    {"from": "tool", "value": "<tool_response>\n14:05\n</tool_response>"},
    {"from": "gpt", "value": "Soon."},
]


@pytest.mark.parametrize(
    ("record", "openai"),
    [
        (XLAM, {"messages": ROUND[:2], "tools": TOOLS}),
        (GLAIVE, {"system": "Help", "messages": ROUND, "tools": TOOLS}),
        ({"conversations": HERMES, "tools": json.dumps(TOOLS)}, {"system": HERMES_SYSTEM, "messages": ROUND}),
        ({"conversations": HERMES[1:], "tools": json.dumps(TOOLS)}, {"messages": ROUND, "tools": TOOLS}),
        ({"question": [ROUND[:1]], "function": [FUNCTION], "answer": [CALL]}, {"messages": ROUND[:2], "tools": [FUNCTION]}),
        ({"question": "Why?", "history": "A cough", "answer": "Flu"}, {"messages": [user("Why?"), assistant("Flu")]}),
    ],
    ids=["xlam", "glaive", "hermes", "tagged_calls", "bfcl", "prose_history"],
)
def test_a_layout_equals_its_openai_form(work, record, openai):
    assert shown(inspect(work, [record], QWEN)) == shown(inspect(work, [openai], QWEN))


def test_a_tagged_call_is_trained_in_the_models_format(work):
    template = QWEN.replace("qwen2_5", "qwen3_5_nothink")
    assert "<function=tide>" in shown(inspect(work, [{"conversations": HERMES[1:], "tools": TOOLS}], template))


@pytest.mark.core
def test_a_folder_with_stray_files(work):
    line = b'{"prompt": "?", "response": "Yes."}\n'
    files = {"a.jsonl-00000-of-00001.gz": gzip.compress(line), "b.jsonl.zstd": pa.compress(line, "zstd", asbytes=True)}
    (work / "set").mkdir()
    for name, content in (files | {"_SUCCESS": b"", "b.jsonl.sha256": b"01", "get.sh": b"echo"}).items():
        (work / "set" / name).write_bytes(content)
    result = inspect(work, "set")
    assert targets(result) == ["Yes."] * 2
    assert result.stderr.count("b.jsonl.sha256, get.sh") == 1


def test_doubtful_files_are_named(work):
    write(work, "a.data", [{"text": "Tea."}])
    refused = rhea(
        "pretrain", "--config", "llama3/debugmodel", "dataset.path=a.data", "job.dump_folder=out", cwd=work, check=False
    )
    assert refused.returncode == 2 and "seems to hold records" in refused.stderr
    assert '{"text"' in inspect(work, "a.data", "dataset.format=text").stdout
    prompts = write(work, "a.csv", "Tea?\nCoffee?\n")
    result = rhea("predict", "./base", prompts, "--output", "b.csv", "predict.max_new_tokens=1", cwd=work, check=False)
    assert result.returncode == 2 and "may be a prompt or the name of the column" in result.stderr


@pytest.mark.core
def test_weights_as_people_write_them(work):
    chat = {"prompt": "?", "response": "Yes."}
    result = inspect(work, [chat, chat | {"w": "0,5"}, chat | {"w": "0,000"}], "dataset.weight_column=w")
    assert targets(result) == ["Yes."] * 2
    for record, message in (chat, 'no column "w"'), (chat | {"w": "1,500"}, "expected a number"):
        result = inspect(work, [record], "dataset.weight_column=w", check=False)
        assert result.returncode != 0
        assert message in result.stderr


def text_cell(text):
    return f'<c t="str"><v>{text}</v></c>'


def write_workbook(path, rows, merged):
    """Writes a sheet of notes and a table. Style 1 pads numbers with zeros."""
    cells = "".join(f"<row>{row}</row>" for row in rows)
    links = "".join(f'<Relationship Id="{name}" Type="/{name}" Target="{name}.xml"/>' for name in ("notes", "sheet", "styles"))
    parts = {
        "_rels/workbook.xml.rels": f"<Relationships>{links}</Relationships>",
        "workbook.xml": '<workbook><sheets><sheet name="A" r:id="notes"/><sheet name="B" r:id="sheet"/></sheets></workbook>',
        "notes.xml": f"<worksheet><sheetData><row>{text_cell('Read me')}</row></sheetData></worksheet>",
        "styles.xml": '<styleSheet><numFmts><numFmt numFmtId="164" formatCode="00000"/></numFmts>'
        '<cellXfs><xf numFmtId="0"/><xf numFmtId="164"/></cellXfs></styleSheet>',
        "sheet.xml": f'<worksheet><sheetData>{cells}</sheetData><mergeCells><mergeCell ref="{merged}"/></mergeCells></worksheet>',
    }
    with zipfile.ZipFile(path, "w") as archive:
        for name, xml in parts.items():
            archive.writestr(f"xl/{name}", xml)


@pytest.mark.parametrize("corner", ["Order", "prompt"])
def test_a_workbook_with_merged_cells_leading_zeros_group_titles_and_notes(work, corner):
    rows = [text_cell(corner) + "<c/>" + text_cell("Details"), "".join(map(text_cell, ["prompt", "zip", "price", "day"]))]
    rows += [text_cell("a") + '<c s="1"><v>2138</v></c>', text_cell("b"), text_cell("c")]
    write_workbook(work / "a.xlsx", rows, merged="B3:B4")
    assert targets(inspect(work, "a.xlsx", "dataset.column_map=response=zip")) == ["02138"] * 2


def test_python_values(tmp_path, datasets):
    import pydantic
    from rhea_llm.data import paths_of

    order = pydantic.create_model("Order", count=int)(count=2)
    point = dataclasses.make_dataclass("Point", ["x"])(enum.Enum("Size", {"BIG": "big"}).BIG)
    (path,) = paths_of([{"a": [order, point, {"b", "a"}, datetime.date(2024, 3, 1)]}, order], tmp_path)
    assert read_lines(path) == [{"a": [{"count": 2}, {"x": "big"}, ["a", "b"], "2024-03-01"]}, {"count": 2}]
    upper = datasets.Dataset.from_dict({"a": ["x"]}).with_transform(lambda rows: {"a": [text.upper() for text in rows["a"]]})
    assert read_lines(paths_of(upper, tmp_path)[0]) == [{"a": "X"}]
    with pytest.raises(TypeError, match="not JSON serializable"):
        paths_of([{"a": object()}], tmp_path)


def test_the_default_length_fits_the_data(work):
    def log_of(command, *settings, tokens=(1400,)):
        data = write(work, "a.jsonl", [{"prompt": "~" * count, "response": "Yes."} for count in tokens])
        common = ["model.path=./base", data, "validation.enable=false", "result.answers=0", "job.dump_folder=run"]
        return rhea(*command.split(), *common, *settings, cwd=work, check=False).stderr

    assert "training.seq_len = 1536, because" in log_of("data inspect")
    assert "training.seq_len = 2048, because" in log_of("validate", tokens=[1400, 3000])
    for settings in ["training.seq_len=1024"], ["--memory", 0.01]:
        assert "cut at training.seq_len = 1024" in log_of("validate", *settings, tokens=[1, 1400])
    assert "training.seq_len = 1536, because" in log_of("validate", tokens=[1] * 200 + [1400])
    for steps in 1, 2:
        assert "0.00 % of the target tokens" in log_of("finetune", f"training.steps={steps}")
    assert (work / "run/checkpoint/step-2").exists()


def test_the_default_length_fits_a_pair(work):
    config = work / "base/config.json"
    config.write_text(config.read_text().replace("2048", "4096"))
    data = write(work, "a.jsonl", [{"prompt": "~" * 1050, "chosen": "a", "rejected": "b"}])
    short = ["validation.enable=false", "result.answers=0", "training.steps=1", "training.local_batch_size=1"]
    assert "training.seq_len = 2304, because" in rhea("dpo", "model.path=./base", data, *short, cwd=work).stderr


@pytest.mark.core
def test_a_null_is_empty_in_a_prompt_template(work):
    records = [{"a": "Tea", "b": None, "output": "Yes."}]
    assert "Tea():" in shown(inspect(work, records, "dataset.prompt_template={{ a }}({{ b }}):"))
    assert "Tea(-):" in shown(inspect(work, records, "dataset.prompt_template={{ a }}({{ b | default('-') }}):"))
    assert '"c" is undefined' in inspect(work, records, "dataset.prompt_template={{ a }}{{ b }}{{ c }}", check=False).stderr


def test_an_unused_validation_split_gives_a_warning(work):
    data = write(work, "a.jsonl", [{"prompt": "?", "response": "Yes."}])
    assert "validation.split has no effect" in run(work, "validate", data, "validation.split=test").stderr
